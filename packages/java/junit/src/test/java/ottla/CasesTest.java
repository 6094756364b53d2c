package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfEnvironmentVariable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.opentest4j.TestAbortedException;
import ottla.junit.FreshTopic;
import ottla.junit.KafkaTest;

/** Plays the table of cases that the fixtures for Node and Python play too. */
@KafkaTest
class CasesTest {
    private static final Path TABLE = Path.of("../../../test/products/testing/languages/cases.json");
    private static final Map<String, Class<? extends Throwable>> ERRORS = Map.of("assertion", AssertionError.class,
            "timeout", AssertionError.class, "input", IllegalArgumentException.class, "state", IllegalStateException.class,
            "kafka", KafkaErrorException.class);

    static Stream<Map<?, ?>> table() throws IOException {
        return Cluster.objects(Json.read(Files.readString(TABLE)));
    }

    static Stream<Named<Map<?, ?>>> cases(Integer nodes) throws IOException {
        return table().filter(row -> Objects.equals(row.get("nodes"), nodes)).map(row -> Named.of((String) row.get("name"), row));
    }

    static Stream<Named<Map<?, ?>>> oneNode() throws IOException {
        return cases(null);
    }

    static Stream<Named<Map<?, ?>>> threeNodes() throws IOException {
        return cases(3);
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource
    @KafkaTest(timeoutMs = 30_000)
    void oneNode(Map<?, ?> row, TestKafka kafka, @FreshTopic String topic) {
        play(row, kafka, topic);
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource
    @KafkaTest(nodes = 3, timeoutMs = 30_000)
    void threeNodes(Map<?, ?> row, TestKafka kafka, @FreshTopic String topic) {
        play(row, kafka, topic);
    }

    @Test
    void everyCaseIsPlayed() throws IOException {
        assertEquals(table().count(), oneNode().count() + threeNodes().count());
    }

    private static void play(Map<?, ?> row, TestKafka kafka, String topic) {
        Map<Object, Object> saved = new HashMap<>(Map.of("$topic", topic));
        Cluster.objects(row.get("steps")).forEach(written -> {
            Step step = new Step(written, saved, kafka);
            if (written.get("fails") instanceof Map<?, ?> fails) {
                Throwable error = assertThrows(Throwable.class, step::call, written::toString);
                if (error instanceof RealKafkaException real) {
                    throw real;
                }
                assertEquals(ERRORS.get(fails.get("kind")), error.getClass(), error::toString);
                assertTrue(error.getMessage().contains((String) step.filled(fails.get("message"))), error.getMessage());
                return;
            }
            Object result = step.call();
            saved.put("$" + written.get("as"), result);
            if (written.containsKey("returns")) {
                step.assertReturns(result);
            }
        });
    }

    private record Step(Map<?, ?> written, Map<Object, Object> saved, TestKafka fixture) {
        Object call() {
            TestKafka kafka = get("timeoutMs") instanceof Integer ms ? fixture.within(Duration.ofMillis(ms)) : fixture;
            Cluster cluster = kafka.cluster();
            String topic = (String) get("topic");
            String group = (String) get("group");
            Map<String, Supplier<Object>> questions = Map.of(
                    "createTopic", () -> kafka.createTopic(topic()),
                    "send", () -> kafka.send(message()),
                    "next", () -> get("where") instanceof Map<?, ?> where ? nextWhere(kafka, where) : kafka.next(topic),
                    "nextRecord", () -> kafka.nextRecord(topic),
                    "leaderOf", () -> get("not") instanceof Integer former
                            ? cluster.newLeaderOf(topic, number("partition"), former)
                            : cluster.leaderOf(topic, number("partition")),
                    "coordinatorOf", () -> cluster.coordinatorOf(group),
                    "fail", () -> cluster.fail(requests(), (String) get("error")),
                    "consume", () -> Clients.consume(kafka, group, topic, number("count")));
            Map<String, Runnable> actions = Map.of(
                    "settled", () -> kafka.settled(group),
                    "assertRecords", () -> kafka.assertRecords(topic, values()),
                    "assertEachOnce", () -> kafka.assertEachOnce(topic, values(), (String) get("by")),
                    "assertCommitted", () -> assertCommitted(kafka, group, topic),
                    "assertLag", () -> kafka.assertLag(group, number("lag")),
                    "kill", () -> cluster.kill(number("node")),
                    "restart", () -> cluster.restart(number("node")),
                    "heal", cluster::heal);
            if (questions.containsKey(get("call"))) {
                return questions.get(get("call")).get();
            }
            actions.get(get("call")).run();
            return null;
        }

        void assertReturns(Object result) {
            if (result instanceof KafkaRecord found) {
                Map<String, Object> fields = Json.object("topic", found.topic(), "partition", found.partition(),
                        "offset", found.offset(), "timestamp", found.timestamp().toEpochMilli(),
                        "key", hex(found.keyBytes()), "value", comparable(found.value()),
                        "headers", found.headers().stream().map(header -> header.name() + "=" + hex(header.bytes())).toList());
                ((Map<?, ?>) get("returns")).forEach((name, value) -> assertEquals(expected(name, value), fields.get(name)));
            } else {
                assertEquals(comparable(value(get("returns"))), comparable(result));
            }
        }

        Object expected(Object field, Object value) {
            return switch ((String) field) {
                case "offset", "timestamp" -> ((Number) value).longValue();
                case "key" -> hex(Data.bytes(Data.of(value(value), Jackson.OF_CLASS_PATH)));
                case "headers" -> Cluster.objects(value)
                        .map(header -> header.get("name") + "="
                                + hex(Data.bytes(Data.of(value(header.get("value")), Jackson.OF_CLASS_PATH))))
                        .toList();
                default -> comparable(value(filled(value)));
            };
        }

        Object nextWhere(TestKafka kafka, Map<?, ?> where) {
            return kafka.nextRecord((String) get("topic"),
                    found -> found.value() instanceof Map<?, ?> value && value.entrySet().containsAll(where.entrySet())).value();
        }

        void assertCommitted(TestKafka kafka, String group, String topic) {
            if (get("offset") instanceof List<?> offsets) {
                kafka.assertCommitted(group, topic, offsets.stream().map(Number.class::cast).toList());
            } else {
                kafka.assertCommitted(group, topic, number("offset"));
            }
        }

        Topic topic() {
            Topic topic = get("name") instanceof String name ? Topic.named(name) : Topic.fresh();
            given("partitions", count -> topic.partitions((Integer) count));
            given("config", config -> topic.config(((Map<?, ?>) config).entrySet().stream()
                    .collect(Collectors.toMap(entry -> (String) entry.getKey(), entry -> entry.getValue().toString()))));
            return topic;
        }

        Message message() {
            Message message = Message.to((String) get("topic")).key(value(get("key"))).value(value(get("value")));
            given("partition", partition -> message.partition((Integer) partition));
            given("timestamp", ms -> message.timestamp(Instant.ofEpochMilli(((Number) ms).longValue())));
            given("headers", headers -> Cluster.objects(headers)
                    .map(header -> message.header((String) header.get("name"), value(header.get("value"))))
                    .toList());
            return message;
        }

        Requests requests() {
            Requests requests = Requests.of((String) get("api")).topic((String) get("topic"));
            return get("times") instanceof Integer times ? requests.times(times) : requests;
        }

        List<Object> values() {
            return ((List<?>) get("values")).stream().map(Step::value).toList();
        }

        void given(String name, Function<Object, Object> use) {
            if (get(name) != null) {
                use.apply(get(name));
            }
        }

        int number(String name) {
            return get(name) instanceof Integer number ? number : 0;
        }

        Object get(String name) {
            return filled(written.get(name));
        }

        Object filled(Object value) {
            return saved.getOrDefault(value, value);
        }

        static Object value(Object data) {
            return data instanceof Map ? Data.value(data) : data;
        }

        static Object comparable(Object value) {
            return value instanceof byte[] bytes ? List.of("bytes", hex(bytes)) : value;
        }

        static String hex(byte[] bytes) {
            return bytes == null ? null : HexFormat.of().formatHex(bytes);
        }
    }

    /** Plays the table in another JVM, where the variable names a Kafka. Another cluster of Ottla's stands for that Kafka. */
    @KafkaTest(nodes = 3)
    @Nested
    @DisabledIfEnvironmentVariable(named = "OTTLA_TEST_KAFKA", matches = ".+")
    class OnARealKafka {
        @Test
        void casesWithFaultsAreSkippedWithTheReasonAndTheOthersPass(TestKafka kafka) throws Exception {
            ProcessBuilder jvm = Jvm.running(PlayAll.class);
            jvm.environment().put("OTTLA_TEST_KAFKA", kafka.bootstrapServers());
            List<String> errors = jvm.start().inputReader().lines().toList();

            assertEquals(table().filter(row -> row.containsKey("embedded")).count(), errors.size(), errors::toString);
            for (String error : errors) {
                assertTrue(error.startsWith(TestAbortedException.class.getName()) && error.contains("OTTLA_TEST_KAFKA"), error);
            }
        }
    }

    static final class PlayAll {
        public static void main(String[] arguments) {
            Engine.errors(Engine.run(1, CasesTest.class)).forEach(error -> System.out.println(error.toString().replace('\n', ' ')));
        }
    }
}
