package ottla;

import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Builds a record for {@link TestKafka#send(Message)}. A key, a value and the value of a header are each a {@code String}, a
 * {@code byte[]}, null, or anything else as JSON. The application's own classes need its Jackson on the class path.
 */
public final class Message {
    private final List<Map<String, Object>> headers = new ArrayList<>();
    private final Map<String, Object> fields;

    private Message(String topic) {
        fields = Json.object("topic", topic, "value", null);
    }

    /** Begins a record for this topic. */
    public static Message to(String topic) {
        return new Message(topic);
    }

    /** Sets the key. Default: none. */
    public Message key(Object key) {
        return set("key", key);
    }

    /** Sets the value. Default: null, a tombstone. */
    public Message value(Object value) {
        return set("value", value);
    }

    /** Adds a header. Names may repeat. */
    public Message header(String name, Object value) {
        headers.add(Json.object("name", name, "value", value));
        return this;
    }

    /** Sets the partition. Default: by the key, as Kafka's producer chooses. */
    public Message partition(int partition) {
        return set("partition", partition);
    }

    /** Sets the timestamp. Default: now. */
    public Message timestamp(Instant timestamp) {
        return set("timestamp", timestamp.toEpochMilli());
    }

    Map<String, Object> fields(Jackson jackson) {
        Map<String, Object> written = new HashMap<>(fields);
        written.put("key", Data.of(fields.get("key"), jackson));
        written.put("value", Data.of(fields.get("value"), jackson));
        written.put("headers", headers.stream()
                .map(header -> Json.object("name", header.get("name"), "value", Data.of(header.get("value"), jackson))).toList());
        return written;
    }

    private Message set(String name, Object value) {
        fields.put(name, value);
        return this;
    }
}
