package ottla.spring;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.UnaryOperator;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.protocol.Errors;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.util.Assert;
import ottla.KafkaErrorException;
import ottla.TestKafka;
import ottla.Topic;

/** Spring's interface to a running cluster. It holds the cluster until {@link #destroy}. */
final class OttlaBroker implements EmbeddedKafkaBroker {
    private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration POLL = Duration.ofMillis(20);
    /** The brokers that are not destroyed, the newest last. The system properties name the newest. */
    private static final List<OttlaBroker> RUNNING = new ArrayList<>();

    private final TestKafka kafka;
    private final EmbeddedOttla annotation;
    private final Set<String> topics = ConcurrentHashMap.newKeySet();

    private OttlaBroker(TestKafka kafka, EmbeddedOttla annotation) {
        this.kafka = kafka;
        this.annotation = annotation;
    }

    static OttlaBroker start(EmbeddedOttla annotation, UnaryOperator<String> placeholders) {
        String[] names = Arrays.stream(annotation.topics()).map(placeholders).toArray(String[]::new);
        OttlaBroker broker = new OttlaBroker(TestKafka.open(BrokerSettings.of(annotation, placeholders), "spring"), annotation);
        for (Exception failure : broker.addTopicsWithResults(names).values()) {
            // A real Kafka may have the topic, and so may a cluster with fixed ports that another context still uses.
            if (failure != null && !(failure.getCause() instanceof TopicExistsException)) {
                broker.destroy();
                throw new KafkaException(failure);
            }
        }
        synchronized (RUNNING) {
            RUNNING.add(broker);
            System.getProperties().putAll(broker.properties());
        }
        return broker;
    }

    TestKafka kafka() {
        return kafka;
    }

    /** These are no system properties, because a context without TLS or users would inherit them. */
    Map<String, Object> contextProperties() {
        Map<String, Object> client = annotation.tls() || annotation.users().length > 0 ? kafka.clientProperties() : new HashMap<>();
        client.remove("bootstrap.servers");
        kafka.cluster().schemaRegistry().ifPresent(url -> client.put("schema.registry.url", url));
        Map<String, Object> properties = properties();
        client.forEach((key, value) -> properties.put("spring.kafka.properties." + key, value));
        return properties;
    }

    private Map<String, Object> properties() {
        Map<String, Object> properties = new HashMap<>(Map.of(SPRING_EMBEDDED_KAFKA_BROKERS, getBrokersAsString()));
        if (!annotation.bootstrapServersProperty().isBlank()) {
            properties.put(annotation.bootstrapServersProperty(), getBrokersAsString());
        }
        return properties;
    }

    @Override
    public void destroy() {
        synchronized (RUNNING) {
            if (RUNNING.remove(this)) {
                properties().forEach(System.getProperties()::remove);
                RUNNING.forEach(other -> System.getProperties().putAll(other.properties()));
            }
        }
        kafka.close();
    }

    @Override
    public String getBrokersAsString() {
        return kafka.bootstrapServers();
    }

    @Override
    public Set<String> getTopics() {
        return new HashSet<>(topics);
    }

    @Override
    public int getPartitionsPerTopic() {
        return annotation.partitions();
    }

    @Override
    public void addTopics(String... names) {
        throwFirst(addTopicsWithResults(names));
    }

    @Override
    public void addTopics(NewTopic... newTopics) {
        throwFirst(addTopicsWithResults(newTopics));
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(String... names) {
        short replicas = (short) Math.min(annotation.count(), kafka.cluster().nodes().size());
        return createAll(Arrays.stream(names).distinct().map(name -> new NewTopic(name, annotation.partitions(), replicas)).toList());
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(NewTopic... newTopics) {
        // Spring's broker refuses these two cases before it asks Kafka, and tests expect that.
        for (NewTopic topic : newTopics) {
            Assert.isTrue(!topics.contains(topic.name()), () -> "The topic already exists: " + topic);
            Assert.isTrue(topic.replicationFactor() <= annotation.count(), () -> "Too few brokers for the replication factor: " + topic);
        }
        return createAll(List.of(newTopics));
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
        consumeFromAllEmbeddedTopics(consumer, false);
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topics.toArray(String[]::new));
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String topic) {
        consumeFromEmbeddedTopics(consumer, false, topic);
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String topic) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topic);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
        consumeFromEmbeddedTopics(consumer, false, names);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
        List<String> unknown = Arrays.stream(names).filter(name -> !topics.contains(name)).toList();
        if (!unknown.isEmpty()) {
            throw new IllegalStateException("The topics " + unknown + " are not in embedded topic list " + topics + ".");
        }
        Collection<TopicPartition> partitions = subscribe(consumer, List.of(names));
        if (seekToEnd) {
            consumer.seekToEnd(partitions);
            // The consumer seeks lazily, and would skip what the test sends before the next poll.
            partitions.forEach(consumer::position);
        } else {
            consumer.seekToBeginning(partitions);
        }
    }

    @Override
    public EmbeddedKafkaBroker kafkaPorts(int... ports) {
        throw alreadyRunning("ports");
    }

    @Override
    public EmbeddedKafkaBroker brokerProperties(Map<String, String> properties) {
        throw alreadyRunning("brokerProperties");
    }

    @Override
    public EmbeddedKafkaBroker brokerListProperty(String property) {
        throw alreadyRunning("bootstrapServersProperty");
    }

    @Override
    public EmbeddedKafkaBroker adminTimeout(int seconds) {
        return this;
    }

    private Map<String, Exception> createAll(List<NewTopic> newTopics) {
        Map<String, Exception> results = new HashMap<>();
        for (NewTopic newTopic : newTopics) {
            topics.add(newTopic.name());
            results.put(newTopic.name(), create(newTopic));
        }
        return results;
    }

    /** Returns null, or the failure in the form that Kafka's admin client gives it. */
    private Exception create(NewTopic newTopic) {
        Topic topic = Topic.named(newTopic.name()).config(newTopic.configs());
        if (newTopic.replicasAssignments() != null) {
            topic.assignments(List.copyOf(new TreeMap<>(newTopic.replicasAssignments()).values()));
        }
        if (newTopic.numPartitions() != -1) {
            topic.partitions(newTopic.numPartitions());
        }
        if (newTopic.replicationFactor() != -1) {
            topic.replicas(newTopic.replicationFactor());
        }
        try {
            kafka.createTopic(topic);
            return null;
        } catch (KafkaErrorException e) {
            return new ExecutionException(Errors.valueOf(e.code()).exception(e.getMessage()));
        } catch (IllegalArgumentException e) {
            return e;
        }
    }

    private static Collection<TopicPartition> subscribe(Consumer<?, ?> consumer, List<String> names) {
        CompletableFuture<Collection<TopicPartition>> assigned = new CompletableFuture<>();
        consumer.subscribe(names, new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                assigned.complete(partitions);
            }

            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                // Only the first assignment is awaited.
            }
        });
        long start = System.nanoTime();
        while (!assigned.isDone()) {
            if (System.nanoTime() - start > ASSIGNMENT_TIMEOUT.toNanos()) {
                throw new IllegalStateException("The consumer got no partitions of " + names + " within a minute.");
            }
            consumer.poll(POLL);
        }
        return assigned.join();
    }

    private static void throwFirst(Map<String, Exception> results) {
        for (Exception failure : results.values()) {
            if (failure != null) {
                throw new KafkaException(failure);
            }
        }
    }

    private static IllegalStateException alreadyRunning(String attribute) {
        return new IllegalStateException("The broker runs already. Set " + attribute + " in @EmbeddedOttla.");
    }
}
