package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import ottla.junit.FreshTopic;
import ottla.junit.KafkaTest;

class ExtensionTest {
    @Test
    void testsUseOneProcessInTurnAndEachFindsItEmpty() {
        assertPasses(3, 1, InTurn.class);
    }

    @Test
    void whatBeforeAllMadeStaysForNestedClassesAndGoesWithItsClass() {
        assertPasses(5, 1, Application.class);
        assertPasses(3, 1, InTurn.class);
    }

    @Test
    void parallelTestsHaveAClusterEach() {
        assertPasses(2, 2, Parallel.class);
    }

    @Test
    void aTestThatRunsOutOfTimeWhileItWaitsIsCleanedUpAfter() {
        List<Throwable> errors = Engine.errors(Engine.run(1, TooSlow.class));
        assertEquals(1, errors.size(), errors::toString);
        assertInstanceOf(TimeoutException.class, errors.getFirst());
    }

    @Test
    void aConfigWithoutAValueIsNamed() {
        String message = Engine.errors(Engine.run(1, Mistyped.class)).getFirst().getMessage();
        assertTrue(message.contains("key=value, but got \"num.partitions\""), message);
    }

    private static void assertPasses(int tests, int workers, Class<?> type) {
        var results = Engine.run(workers, type);
        assertEquals(List.of(), Engine.errors(results));
        assertEquals(tests, results.testEvents().succeeded().count());
    }

    static Set<String> topics(TestKafka kafka) throws Exception {
        try (var admin = Clients.admin(kafka)) {
            return admin.listTopics().names().get();
        }
    }

    @KafkaTest(config = "num.partitions=7")
    static class InTurn {
        static String first;
        final TestKafka ofConstructor;

        InTurn(TestKafka kafka) {
            ofConstructor = kafka;
        }

        @BeforeEach
        void isEmpty(TestKafka kafka) throws Exception {
            assertEquals(Set.of(), topics(kafka));
        }

        @RepeatedTest(3)
        void leavesATopic(TestKafka kafka) {
            first = first == null ? kafka.bootstrapServers() : first;
            assertEquals(first, kafka.bootstrapServers());
            assertSame(ofConstructor, kafka);
            kafka.createTopic(Topic.named("orders"));
        }

        @AfterEach
        void stillHasIt(TestKafka kafka) throws Exception {
            assertEquals(Set.of("orders"), topics(kafka));
        }
    }

    @KafkaTest(config = "num.partitions=7", timeoutMs = 30_000)
    static class Application {
        static TestKafka ofClass;

        @BeforeAll
        static void start(TestKafka kafka) {
            ofClass = kafka;
            kafka.createTopic(Topic.named("outer"));
        }

        @RepeatedTest(2)
        void isCleanedUpAfterWithoutParameters() throws Exception {
            assertEquals(Set.of("outer"), topics(ofClass));
            ofClass.createTopic();
            ofClass.send("outer", "of an earlier test");
            ofClass.cluster().kill(1);
        }

        @Test
        @KafkaTest(config = "num.partitions=8")
        void otherSettingsGetAnotherCluster(TestKafka kafka) {
            assertNotEquals(ofClass.bootstrapServers(), kafka.bootstrapServers());
        }

        @Nested
        class Inner {
            @BeforeAll
            static void start(TestKafka kafka) {
                kafka.createTopic(Topic.named("inner"));
            }

            @RepeatedTest(2)
            void seesTheTopicsOfBothClassesAndOnlyItsOwnRecords(TestKafka kafka, @FreshTopic String topic) throws Exception {
                assertEquals(Set.of("outer", "inner", topic), topics(kafka));
                kafka.send("outer", topic);
                assertEquals(topic, kafka.next("outer"));
            }
        }
    }

    @KafkaTest
    static class Parallel {
        static final CyclicBarrier BOTH = new CyclicBarrier(2);

        @RepeatedTest(2)
        void usesTheSameNames(TestKafka kafka) throws Exception {
            BOTH.await();
            kafka.createTopic(Topic.named("orders"));
            BOTH.await();
            kafka.cluster().kill(1);
        }
    }

    @KafkaTest
    @TestMethodOrder(MethodOrderer.MethodName.class)
    static class TooSlow {
        @Test
        @Timeout(1)
        void first(TestKafka kafka, @FreshTopic String topic) {
            kafka.within(Duration.ofMinutes(5)).next(topic);
        }

        @Test
        void second(TestKafka kafka) throws Exception {
            assertEquals(Set.of(), topics(kafka));
        }
    }

    @KafkaTest(config = "num.partitions")
    static class Mistyped {
        @Test
        void neverRuns(TestKafka kafka) {
            kafka.createTopic();
        }
    }
}
