package ottla.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import org.springframework.util.ClassUtils;
import ottla.TestKafka;

/** The annotation without a Spring context. */
@EmbeddedOttla(value = 2, topics = {"orders", "old"}, partitions = 3, bootstrapServersProperty = "my.brokers",
        brokerProperties = {"port=9092", "log.dir=unused", ""})
class EmbeddedOttlaTest {
    private static EmbeddedKafkaBroker broker;

    @BeforeAll
    static void take(EmbeddedKafkaBroker given) {
        broker = given;
        assertSame(given, EmbeddedKafkaCondition.getBroker());
    }

    @Test
    void hasEveryAttributeOfSpringsAnnotation() throws NoSuchMethodException {
        for (Method theirs : EmbeddedKafka.class.getDeclaredMethods()) {
            assertEquals(theirs.getReturnType(), EmbeddedOttla.class.getMethod(theirs.getName()).getReturnType());
        }
    }

    @Test
    void needsNoJarOfKafkasServer() {
        for (String name : List.of("kafka.server.KafkaConfig", "org.apache.kafka.server.common.MetadataVersion", "scala.Option")) {
            assertFalse(ClassUtils.isPresent(name, null), name);
        }
    }

    @Test
    void setsSpringsProperties() {
        assertTrue(broker.getBrokersAsString().matches("localhost:\\d+,localhost:\\d+"), broker.getBrokersAsString());
        assertEquals(broker.getBrokersAsString(), System.getProperty("spring.embedded.kafka.brokers"));
        assertEquals(broker.getBrokersAsString(), System.getProperty("my.brokers"));
    }

    @Test
    void topicsHaveAReplicaOnEachBrokerAndBrokersCountFromZero() throws Exception {
        try (Admin admin = admin(broker)) {
            var partitions = admin.describeTopics(List.of("orders")).allTopicNames().get().get("orders").partitions();
            assertEquals(3, partitions.size());
            assertEquals(List.of(0, 1), partitions.getFirst().replicas().stream().map(Node::id).sorted().toList());
        }
    }

    @Test
    void addsTopicsAndTellsWhichExisted() throws Exception {
        broker.addTopics(new NewTopic("placed", Map.of(0, List.of(1))).configs(Map.of("cleanup.policy", "compact")));
        Map<String, Exception> results = broker.addTopicsWithResults("placed", "new");

        assertInstanceOf(TopicExistsException.class, results.get("placed").getCause());
        assertNull(results.get("new"));
        assertThrows(KafkaException.class, () -> broker.addTopics("placed"));
        assertThrows(IllegalArgumentException.class, () -> broker.addTopics(new NewTopic("placed", 1, (short) 1)));
        assertThrows(IllegalArgumentException.class, () -> broker.addTopics(new NewTopic("wide", 1, (short) 3)));
        assertTrue(broker.getTopics().containsAll(Set.of("orders", "placed", "new")));
        try (Admin admin = admin(broker)) {
            var placed = new ConfigResource(ConfigResource.Type.TOPIC, "placed");
            assertEquals("compact", admin.describeConfigs(List.of(placed)).all().get().get(placed).get("cleanup.policy").value());
            var topic = admin.describeTopics(List.of("placed")).allTopicNames().get().get("placed");
            assertEquals(1, topic.partitions().getFirst().leader().id());
        }
    }

    @Test
    void aConsumerReadsFromTheBeginningOrTheEnd(TestKafka kafka) {
        kafka.send("old", "first");
        try (var early = consumer("early"); var late = consumer("late")) {
            broker.consumeFromAnEmbeddedTopic(early, "old");
            assertEquals("first", KafkaTestUtils.getSingleRecord(early, "old").value());
            broker.consumeFromAnEmbeddedTopic(late, true, "old");
            kafka.send("old", "second");
            assertEquals("second", KafkaTestUtils.getSingleRecord(late, "old").value());
            assertThrows(IllegalStateException.class, () -> broker.consumeFromAnEmbeddedTopic(late, "unknown"));
        }
    }

    @RepeatedTest(2)
    void faultsAreUndoneAfterEachTest(TestKafka kafka) {
        kafka.cluster().kill(0);
        assertThrows(IllegalStateException.class, () -> kafka.cluster().kill(0));
    }

    @Nested
    class Inner {
        @Test
        void hasTheBrokerOfItsOuterClass(EmbeddedKafkaBroker given) {
            assertSame(broker, given);
        }
    }

    static Admin admin(EmbeddedKafkaBroker broker) {
        return Admin.create(Map.of("bootstrap.servers", broker.getBrokersAsString()));
    }

    private static KafkaConsumer<Integer, String> consumer(String group) {
        Map<String, Object> config = Map.of("bootstrap.servers", broker.getBrokersAsString(), "group.id", group,
                "enable.auto.commit", false, "auto.offset.reset", "earliest");
        return new KafkaConsumer<>(config, new IntegerDeserializer(), new StringDeserializer());
    }
}
