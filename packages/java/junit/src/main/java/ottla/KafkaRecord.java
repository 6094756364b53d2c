package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.List;
import java.util.Map;

/** A record in a topic. */
public final class KafkaRecord {
    private final Map<?, ?> fields;
    private final Jackson jackson;

    KafkaRecord(Map<?, ?> fields, Jackson jackson) {
        this.jackson = jackson;
        this.fields = fields;
    }

    /** Returns the name of the topic. */
    public String topic() {
        return (String) fields.get("topic");
    }

    /** Returns the number of the partition. */
    public int partition() {
        return (Integer) fields.get("partition");
    }

    /** Returns the offset in the partition. */
    public long offset() {
        return ((Number) fields.get("offset")).longValue();
    }

    /** Returns the timestamp. */
    public Instant timestamp() {
        return Instant.ofEpochMilli(((Number) fields.get("timestamp")).longValue());
    }

    /** Returns the key as a {@code String}, as a {@code byte[]} if it is not UTF-8, or null. */
    public Object key() {
        return Data.value(fields.get("key"));
    }

    /** As {@link #value(Class)}, for the key. */
    public <T> T key(Class<T> type) {
        return Data.value(fields.get("key"), type, jackson);
    }

    /** Returns the key as it is stored, or null. */
    public byte[] keyBytes() {
        return Data.bytes(fields.get("key"));
    }

    /** Returns a {@code Map} or {@code List} for JSON, a {@code String} for other text, else a {@code byte[]}; null for a tombstone. */
    public Object value() {
        return Data.value(fields.get("value"));
    }

    /** Returns the value as Jackson reads it, or null for a tombstone. Throws {@link AssertionError} if it is no value of this class. */
    public <T> T value(Class<T> type) {
        return Data.value(fields.get("value"), type, jackson);
    }

    /** Returns the value as it is stored, or null for a tombstone. */
    public byte[] valueBytes() {
        return Data.bytes(fields.get("value"));
    }

    /** Returns the headers in their order. */
    public List<Header> headers() {
        return Cluster.objects(fields.get("headers"))
                .map(header -> new Header((String) header.get("name"), Data.bytes(header.get("value"))))
                .toList();
    }

    @Override
    public String toString() {
        return Json.write(fields);
    }

    /**
     * A header of a record.
     *
     * @param bytes  the value as it is stored, or null
     */
    public record Header(String name, byte[] bytes) {
        /** Returns the value read as UTF-8, or null. */
        public String text() {
            return bytes == null ? null : new String(bytes, UTF_8);
        }
    }
}
