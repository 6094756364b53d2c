package ottla;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * Kafka for one test, or for one class of tests. It sees the records that were written since it was opened. {@link #close} undoes the
 * faults, and removes the topics, groups and settings that are younger than it.
 *
 * <p>A call that waits fails after 4 s with an {@link AssertionError} that says what it saw instead; {@link #within} changes the time.
 * {@link Message} lists the types of values.
 */
public final class TestKafka implements AutoCloseable {
    private static final Duration POLL = Duration.ofMillis(10);

    private final Cluster cluster;
    /** Path of the scope in the control API. */
    private final String scope;
    /** Time limit of waits. */
    private final long timeoutMs;
    /** True while the cluster has to be given back to the pool. Always false in a nested scope. */
    private final AtomicBoolean holdsCluster;
    private final Jackson jackson;

    private TestKafka(Cluster cluster, String scope, long timeoutMs, AtomicBoolean holdsCluster, Jackson jackson) {
        this.jackson = jackson;
        this.cluster = cluster;
        this.scope = scope;
        this.timeoutMs = timeoutMs;
        this.holdsCluster = holdsCluster;
    }

    /**
     * Takes an empty cluster with these options, and starts one if none is free. After {@link #close} it serves the next caller.
     *
     * @param name  goes into the names of fresh topics
     */
    public static TestKafka open(ClusterOptions options, String name) {
        Cluster cluster = ClusterPool.take(options);
        try {
            Map<?, ?> begun = cluster.control().post("/scopes", "name", name);
            return new TestKafka(cluster, "/scopes/" + begun.get("id"), (Integer) begun.get("timeoutMs"), new AtomicBoolean(true),
                    Jackson.OF_CLASS_PATH);
        } catch (RuntimeException e) {
            ClusterPool.giveBack(cluster, false);
            throw e;
        }
    }

    /** Opens Kafka for a test inside this class of tests. Its end leaves the topics and groups that exist now. */
    public TestKafka nested(String name) {
        return child(name, false);
    }

    /** As {@link #nested}, but its end only undoes faults. For an application whose consumers may join at any time. */
    public TestKafka nestedKeepingData(String name) {
        return child(name, true);
    }

    /** Returns the same Kafka with another time limit for waits. */
    public TestKafka within(Duration timeout) {
        return new TestKafka(cluster, scope, timeout.toMillis(), holdsCluster, jackson);
    }

    /** Returns the same Kafka, which writes and reads the application's classes with this {@code ObjectMapper} of Jackson 2 or 3. */
    public TestKafka withMapper(Object objectMapper) {
        Jackson.publicClassOf(objectMapper);
        return new TestKafka(cluster, scope, timeoutMs, holdsCluster, new Jackson(objectMapper));
    }

    /** Returns a new map with the properties for Kafka's clients: addresses, TLS, and the login of the first user. */
    public Map<String, Object> clientProperties() {
        return cluster.clientProperties();
    }

    /** Returns the addresses of the brokers, for {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return cluster.bootstrapServers();
    }

    /** Returns the cluster, to cause faults. */
    public Cluster cluster() {
        return cluster;
    }

    /** Creates a topic with a fresh name, and returns the name. */
    public String createTopic() {
        return createTopic(Topic.fresh());
    }

    /** Creates a topic, and returns its name. */
    public String createTopic(Topic topic) {
        return (String) ((Map<?, ?>) cluster.control().call("POST", scope + "/topics", topic.fields())).get("name");
    }

    /** Creates those of the topics that do not exist, each as {@code name} or {@code name:partitions:replicas}. */
    public void ensureTopics(String... topics) {
        if (topics.length > 0) {
            cluster.control().post(scope + "/ensure-topics", "topics", List.of(topics));
        }
    }

    /** Writes a record without a key. A null value is a tombstone. */
    public KafkaRecord send(String topic, Object value) {
        return send(Message.to(topic).value(value));
    }

    /** Writes a record, and returns it with its partition and offset. */
    public KafkaRecord send(Message message) {
        Map<String, Object> fields = message.fields(jackson);
        Map<Object, Object> written = new HashMap<>(fields);
        written.putAll((Map<?, ?>) cluster.control().call("POST", scope + "/send", fields));
        return recordOf(written);
    }

    /** Waits for the next record of the topic, and returns its {@linkplain KafkaRecord#value value}. Each record is returned once. */
    public Object next(String topic) {
        return nextRecord(topic).value();
    }

    /** Waits for the next record of the topic, and returns its {@linkplain KafkaRecord#value(Class) value as this class}. */
    public <T> T next(String topic, Class<T> type) {
        return nextRecord(topic).value(type);
    }

    /** Waits for the first value that fits, and leaves the others to later calls. */
    public Object next(String topic, Predicate<Object> fits) {
        return nextRecord(topic, found -> fits.test(found.value())).value();
    }

    /** As {@link #next(String)}, with key, headers and offset. */
    public KafkaRecord nextRecord(String topic) {
        return recordOf(await("next", "topic", topic));
    }

    /** Waits for the first record that fits, and leaves the others to later calls. */
    public KafkaRecord nextRecord(String topic, Predicate<KafkaRecord> fits) {
        Object cursor = null;
        while (true) {
            Map<?, ?> seen = await("peek", "topic", topic, "cursor", cursor);
            KafkaRecord found = recordOf((Map<?, ?>) seen.get("record"));
            if (fits.test(found) && take(found)) {
                return found;
            }
            cursor = seen.get("cursor");
        }
    }

    /** Returns all records of the topic, without waiting. */
    public List<KafkaRecord> records(String topic) {
        return Cluster.objects(cluster.control().post(scope + "/records", "topic", topic).get("records")).map(this::recordOf).toList();
    }

    /** Waits until the group is stable, has partitions and fetches from them, so that it misses no record. */
    public void settled(String group) {
        await("settled", "group", group);
    }

    /** Waits until a condition of your own holds. */
    public void until(BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (Duration.ofNanos(System.nanoTime() - start).toMillis() >= timeoutMs || Thread.currentThread().isInterrupted()) {
                Object state = cluster.control().post(scope + "/explain").get("text");
                throw new AssertionError("The condition was still false after " + timeoutMs + " ms.\n" + state);
            }
            LockSupport.parkNanos(POLL.toNanos());
        }
    }

    /** Waits until the topic has these values, and no others. */
    public void assertRecords(String topic, List<?> values) {
        await("expect/records", "topic", topic, "values", dataOf(values));
    }

    /** Waits until the topic has each of the values exactly once, in any order. */
    public void assertEachOnce(String topic, Collection<?> values) {
        assertEachOnce(topic, values, null);
    }

    /** As {@link #assertEachOnce(String, Collection)}, for one field of JSON values, such as {@code order.id}. */
    public void assertEachOnce(String topic, Collection<?> values, String field) {
        await("expect/each-once", "topic", topic, "values", dataOf(values), "by", field);
    }

    /** Waits until the group has committed this offset. */
    public void assertCommitted(String group, String topic, long offset) {
        await("expect/committed", "group", group, "topic", topic, "offset", offset);
    }

    /** Waits until the group has committed these offsets, one for each partition; null stands for no commit. */
    public void assertCommitted(String group, String topic, List<? extends Number> offsets) {
        await("expect/committed", "group", group, "topic", topic, "offset", offsets);
    }

    /** Waits until this number of records waits for the group. */
    public void assertLag(String group, long records) {
        await("expect/lag", "group", group, "lag", records);
    }

    /** Cleans up. If that fails, the cluster ends, so that no other test meets what is left. */
    @Override
    public void close() {
        // A test that ran out of time leaves its thread interrupted, and an interrupted thread cannot use a channel.
        boolean wasInterrupted = Thread.interrupted();
        boolean hasStrays = false;
        try {
            if (cluster.isRunning()) {
                hasStrays = Boolean.TRUE.equals(((Map<?, ?>) cluster.control().call("DELETE", scope, null)).get("strays"));
            }
        } catch (RuntimeException | AssertionError e) {
            cluster.close();
            throw e;
        } finally {
            if (holdsCluster.getAndSet(false)) {
                ClusterPool.giveBack(cluster, hasStrays);
            }
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private TestKafka child(String name, boolean keep) {
        String parent = scope.substring(scope.lastIndexOf('/') + 1);
        Map<?, ?> begun = cluster.control().post("/scopes", "name", name, "parent", parent, "keep", keep);
        return new TestKafka(cluster, "/scopes/" + begun.get("id"), timeoutMs, new AtomicBoolean(), jackson);
    }

    private KafkaRecord recordOf(Map<?, ?> fields) {
        return new KafkaRecord(fields, jackson);
    }

    private List<Map<String, String>> dataOf(Collection<?> values) {
        return values.stream().map(value -> Data.of(value, jackson)).toList();
    }

    private boolean take(KafkaRecord found) {
        return (Boolean) cluster.control()
                .post(scope + "/take", "topic", found.topic(), "partition", found.partition(), "offset", found.offset())
                .get("taken");
    }

    private Map<?, ?> await(String call, Object... namesAndValues) {
        Map<String, Object> body = Json.object(namesAndValues);
        body.put("timeoutMs", timeoutMs);
        return (Map<?, ?>) cluster.control().call("POST", scope + "/" + call, body);
    }
}
