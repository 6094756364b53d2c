package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import ottla.junit.KafkaTest;

/** Runs with Jackson 2 and 3, so it names no class of either. */
@KafkaTest(topics = "orders", timeoutMs = 30_000)
class ValuesTest {
    static final UUID ID = new UUID(1, 2);
    static final ZonedDateTime NOON = ZonedDateTime.parse("2026-01-02T12:00:00.000000005+01:00[Europe/Prague]");

    record Order(@JsonProperty("order_id") UUID id, BigDecimal price, OffsetDateTime at, List<Long> items) {
    }

    static Stream<Object> values() {
        return Stream.of(new Order(ID, new BigDecimal("12345678901234567890.10"), NOON.toOffsetDateTime(), List.of(1L)), ID, NOON,
                NOON.toInstant(), NOON.toLocalDate(), Duration.ofMillis(1500), DayOfWeek.MONDAY, new BigDecimal("1.50"), 1L, true, "[1]");
    }

    @ParameterizedTest
    @MethodSource("values")
    void aValueComesBackEqual(Object value, TestKafka kafka) {
        assertEquals(value, kafka.send(Message.to("orders").key(value).value(value)).key(value.getClass()));
        kafka.assertRecords("orders", List.of(value));
        assertEquals(value, kafka.next("orders", value.getClass()));
    }

    @Test
    void timesAndIdsAreStoredAsOtherProgramsReadThem(TestKafka kafka) {
        assertEquals(ID.toString(), kafka.send(Message.to("orders").key(ID).value(Map.of("at", Instant.EPOCH))).key());
        assertEquals("{\"at\":\"1970-01-01T00:00:00Z\"}", kafka.next("orders", String.class));
    }

    @Test
    void aValueOfAnotherClassFailsTheTest(TestKafka kafka) {
        kafka.send("orders", Map.of("order_id", "none"));
        String message = assertThrows(AssertionError.class, () -> kafka.next("orders", Order.class)).getMessage();
        assertTrue(message.startsWith("The value {\"order_id\":\"none\"} is no ottla.ValuesTest$Order"), message);
    }

    @Test
    void theApplicationsMapperCounts(TestKafka kafka) throws ReflectiveOperationException {
        String jackson = getClass().getResource("/tools/jackson") == null ? "com.fasterxml.jackson" : "tools.jackson";
        Object mapper = Class.forName(jackson + ".databind.ObjectMapper").getConstructor().newInstance();
        java.util.Date value = new java.util.Date(0);
        assertEquals(mapper.getClass().getMethod("writeValueAsString", Object.class).invoke(mapper, List.of(value)),
                kafka.withMapper(mapper).send("orders", List.of(value)).value(String.class));
        assertThrows(IllegalArgumentException.class, () -> kafka.withMapper("no mapper"));
    }
}
