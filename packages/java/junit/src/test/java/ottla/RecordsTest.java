package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import ottla.junit.FreshTopic;
import ottla.junit.KafkaTest;

@KafkaTest(timeoutMs = 30_000)
class RecordsTest {
    static Stream<Arguments> contents() {
        byte[] large = new byte[200_000];
        new Random(1).nextBytes(large);
        Stream<byte[]> texts = Stream.of("", "héllo 😀\0", "{ \"id\" : 9007199254740993 }", "\uFEFF{}", "{broken", "null")
                .map(text -> text.getBytes(UTF_8));
        return Stream.concat(texts, Stream.of(null, new byte[] {(byte) 0xff, 0, (byte) 0xc3}, large))
                .map(bytes -> Arguments.of((Object) bytes));
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource("contents")
    void kafkasConsumerGetsTheBytesThatWereSent(byte[] bytes, TestKafka kafka, @FreshTopic String topic) {
        kafka.send(Message.to(topic).key(bytes).value(bytes).header("h", bytes).header("h", "second"));

        var read = Clients.consume(kafka, "readers", topic, 1).getFirst();
        assertArrayEquals(bytes, read.key());
        assertArrayEquals(bytes, read.value());
        assertArrayEquals(bytes, read.headers().toArray()[0].value());
        assertArrayEquals("second".getBytes(UTF_8), read.headers().toArray()[1].value());
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource("contents")
    void nextRecordHasTheBytesOfKafkasProducer(byte[] bytes, TestKafka kafka, @FreshTopic String topic) {
        try (var producer = Clients.producer(kafka, Map.of())) {
            var sent = new ProducerRecord<>(topic, bytes, bytes);
            sent.headers().add("h", bytes);
            producer.send(sent);
        }

        KafkaRecord read = kafka.nextRecord(topic);
        assertArrayEquals(bytes, read.keyBytes());
        assertArrayEquals(bytes, read.valueBytes());
        assertArrayEquals(bytes, read.headers().getFirst().bytes());
        assertEquals(bytes == null, read.value() == null);
    }

    @Test
    void sendReturnsTheRecordWithItsPlace(TestKafka kafka) {
        String topic = kafka.createTopic(Topic.fresh().partitions(2));
        Instant time = Instant.now().minusSeconds(5).truncatedTo(ChronoUnit.MILLIS);
        kafka.send(Message.to(topic).partition(1));

        KafkaRecord sent = kafka.send(Message.to(topic).partition(1).key("k").value(List.of(1)).timestamp(time).header("h", null));

        assertEquals(List.of(topic, 1, 1L, time, "k", List.of(1)),
                List.of(sent.topic(), sent.partition(), sent.offset(), sent.timestamp(), sent.key(), sent.value()));
        assertNull(sent.headers().getFirst().text());
        assertEquals(Arrays.asList(null, List.of(1)), kafka.records(topic).stream().map(KafkaRecord::value).toList());
    }

    @Test
    void nextChoosesAValueAndLeavesTheOthers(TestKafka kafka, @FreshTopic String topic) {
        kafka.send(topic, "first");
        kafka.send(topic, "second");
        assertEquals(List.of("second", "first"), List.of(kafka.next(topic, "second"::equals), kafka.next(topic)));
    }

    @Test
    void untilAsksAgainAndShowsTheStateWhenItFails(TestKafka kafka, @FreshTopic String topic) {
        kafka.until(() -> kafka.send(topic, "again").offset() == 2);
        assertEquals(3, kafka.records(topic).size());
        String message = assertThrows(AssertionError.class, () -> kafka.within(Duration.ofMillis(50)).until(() -> false)).getMessage();
        assertTrue(message.contains("after 50 ms") && message.contains(topic), message);
    }

    @Test
    void aValueThatIsTooLargeIsNamed(TestKafka kafka, @FreshTopic String topic) {
        String message = assertThrows(RuntimeException.class, () -> kafka.send(topic, new byte[20_000_000])).getMessage();
        assertTrue(message.contains("larger than"), message);
    }

    @Test
    void anErrorOfKafkaHasItsName(TestKafka kafka, @FreshTopic String topic) {
        assertEquals("TOPIC_ALREADY_EXISTS", assertThrows(KafkaErrorException.class, () -> kafka.createTopic(Topic.named(topic))).code());
    }
}
