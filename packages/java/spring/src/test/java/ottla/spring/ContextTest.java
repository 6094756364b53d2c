package ottla.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.List;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.testkit.engine.EngineTestKit;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import ottla.TestKafka;

/** The annotation with a Spring context. */
class ContextTest {
    /** The broker of the test that ran last, and the topics that this test found. */
    private static EmbeddedKafkaBroker seen;
    private static Set<String> found;

    @Test
    void aCachedContextKeepsItsClusterAndOtherContextsTakeTurnsOnASecondOne() {
        EmbeddedKafkaBroker cached = run(Cached.class);
        assertEquals(Set.of("orders"), found);

        String other = run(Dirty.class).getBrokersAsString();
        assertEquals(Set.of("orders"), found);
        assertNotEquals(cached.getBrokersAsString(), other);
        assertEquals(cached.getBrokersAsString(), System.getProperty("spring.embedded.kafka.brokers"));

        assertEquals(other, run(Dirty.class).getBrokersAsString());
        assertEquals(Set.of("orders"), found);

        assertSame(cached, run(CachedAgain.class));
        assertEquals(Set.of("orders", "left"), found);
    }

    @Test
    void aContextForEachMethodStartsClean() {
        run(DirtyAfterEach.class);
    }

    @Test
    void placeholdersAreResolvedAndBrokerPropertiesWinOverTheirFile() {
        run(Placeholders.class);
    }

    @Test
    void aContextThatFailsToStartGivesItsClusterBack() {
        String before = run(DirtyAfterEach.class).getBrokersAsString();
        assertTrue(errors(Broken.class).getFirst().getCause().getMessage().contains("broken on " + before));
        assertEquals(before, run(DirtyAfterEach.class).getBrokersAsString());
    }

    private static EmbeddedKafkaBroker run(Class<?> type) {
        seen = null;
        assertEquals(List.of(), errors(type));
        assertNotEquals(null, seen);
        return seen;
    }

    private static List<Throwable> errors(Class<?> type) {
        return EngineTestKit.engine("junit-jupiter").selectors(selectClass(type)).execute().allEvents().finished().stream()
                .flatMap(event -> event.getRequiredPayload(TestExecutionResult.class).getThrowable().stream())
                .toList();
    }

    private static void lookAndLeaveATopic(EmbeddedKafkaBroker broker) throws Exception {
        seen = broker;
        try (Admin admin = EmbeddedOttlaTest.admin(broker)) {
            found = admin.listTopics().names().get();
        }
        broker.addTopicsWithResults("left");
    }

    @Configuration
    static class Empty {
    }

    @SpringJUnitConfig(Empty.class)
    @EmbeddedOttla(topics = "orders")
    static class Cached {
        @Test
        void looks(@Autowired EmbeddedKafkaBroker broker, @Autowired Environment environment) throws Exception {
            assertEquals(broker.getBrokersAsString(), environment.getProperty("spring.kafka.bootstrap-servers"));
            lookAndLeaveATopic(broker);
        }
    }

    static class CachedAgain extends Cached {
    }

    @DirtiesContext
    @TestPropertySource(properties = "another=context")
    static class Dirty extends Cached {
    }

    @SpringJUnitConfig(Empty.class)
    @EmbeddedOttla(partitions = 4)
    @DirtiesContext(classMode = DirtiesContext.ClassMode.AFTER_EACH_TEST_METHOD)
    static class DirtyAfterEach {
        @RepeatedTest(2)
        void findsNothing(@Autowired EmbeddedKafkaBroker broker, TestKafka kafka) throws Exception {
            lookAndLeaveATopic(broker);
            assertEquals(Set.of(), found);
            kafka.cluster().kill(0);
        }
    }

    @SpringJUnitConfig(Broken.Beans.class)
    @EmbeddedOttla(partitions = 4)
    static class Broken {
        @Test
        void neverRuns(@Autowired EmbeddedKafkaBroker broker) {
            seen = broker;
        }

        @Configuration
        static class Beans {
            @Bean
            String broken(EmbeddedKafkaBroker broker) {
                throw new IllegalStateException("broken on " + broker.getBrokersAsString());
            }
        }
    }

    @SpringJUnitConfig(Empty.class)
    @DirtiesContext
    @TestPropertySource(properties = {"topic=orders", "file=broker", "limit=5555", "mine=${spring.embedded.kafka.brokers}"})
    @EmbeddedOttla(topics = {"${topic}", "${missing:invoices}"}, brokerProperties = "num.partitions=${partitions:6}",
            brokerPropertiesLocation = "classpath:${file}.properties")
    static class Placeholders {
        @Nested
        class Inner {
            @Test
            void hasTheSettings(@Autowired EmbeddedKafkaBroker broker, @Autowired Environment environment) throws Exception {
                seen = broker;
                assertEquals(Set.of("orders", "invoices"), broker.getTopics());
                assertEquals(broker.getBrokersAsString(), environment.getProperty("mine"));
                try (Admin admin = EmbeddedOttlaTest.admin(broker)) {
                    var node = new ConfigResource(ConfigResource.Type.BROKER, "0");
                    var config = admin.describeConfigs(List.of(node)).all().get().get(node);
                    assertEquals("6", config.get("num.partitions").value());
                    assertEquals("5555", config.get("message.max.bytes").value());
                }
            }
        }
    }
}
