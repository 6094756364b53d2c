package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import ottla.junit.KafkaTest;

/** The properties {@code isolation.tests} and {@code isolation.seed} choose the number of tests and their order. */
class IsolationTest {
    private static final int TESTS = Integer.getInteger("isolation.tests", 20);
    private static final long SEED = Long.getLong("isolation.seed", 1);

    @ParameterizedTest(name = "{0} workers")
    @ValueSource(ints = {1, 4})
    @Timeout(900)
    void noTestSeesAnythingOfAnother(int workers) {
        var results = Engine.run(workers, Untidy.class);
        assertEquals(List.of(), Engine.errors(results));
        assertEquals(TESTS, results.testEvents().succeeded().count());
    }

    /** All tests use the same topic and group. A fifth kill a node, or leave a consumer or a transaction open. */
    @KafkaTest(nodes = 3, timeoutMs = 30_000)
    static class Untidy {
        static final Queue<Runnable> LEFT_OPEN = new ConcurrentLinkedQueue<>();

        static IntStream numbers() {
            return new Random(SEED).ints(0, TESTS).distinct().limit(TESTS);
        }

        @ParameterizedTest
        @MethodSource("numbers")
        void findsAnEmptyCluster(int number, TestKafka kafka) throws Exception {
            try (var admin = Clients.admin(kafka)) {
                assertEquals(Set.of(), admin.listTopics().names().get());
                assertEquals(Map.of(), admin.listConsumerGroupOffsets("billing").partitionsToOffsetAndMetadata().get());
                assertEquals(3, admin.describeCluster().nodes().get().size());
            }
            kafka.createTopic(Topic.named("orders"));
            kafka.send("orders", "test " + number);
            assertEquals("test " + number, new String(Clients.consume(kafka, "billing", "orders", 1).getFirst().value()));
            kafka.assertRecords("orders", List.of("test " + number));
            kafka.assertLag("billing", 0);
            switch (number % 15) {
                case 0 -> kafka.cluster().kill(kafka.cluster().leaderOf("orders"));
                case 5 -> leaveConsumer(kafka);
                case 10 -> leaveTransaction(kafka);
                default -> kafka.cluster().check();
            }
        }

        @AfterAll
        static void closeClients() {
            for (Runnable close = LEFT_OPEN.poll(); close != null; close = LEFT_OPEN.poll()) {
                close.run();
            }
        }

        private static void leaveConsumer(TestKafka kafka) {
            var consumer = Clients.consumer(kafka, "billing", "orders");
            Thread polling = new Thread(() -> {
                while (true) {
                    consumer.poll(Duration.ofSeconds(1));
                }
            });
            polling.setDaemon(true);
            // The interrupt at the end of the class ends the thread with an exception.
            polling.setUncaughtExceptionHandler((thread, error) -> {
                Thread.interrupted();
                consumer.close();
            });
            polling.start();
            LEFT_OPEN.add(polling::interrupt);
            kafka.settled("billing");
        }

        private static void leaveTransaction(TestKafka kafka) throws Exception {
            var producer = Clients.producer(kafka, Map.of("transactional.id", "payments"));
            LEFT_OPEN.add(() -> producer.close(Duration.ZERO));
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("orders", new byte[1])).get();
        }
    }
}
