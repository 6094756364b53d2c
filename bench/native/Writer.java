// Java's side of ../waits/writers.ts, which describes the lines that it reads and prints. All settings are the defaults.
//   Writer produce BOOTSTRAP
//   Writer commit BOOTSTRAP GROUP
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Writer {
    static final byte[] VALUE = new byte[2000];

    public static void main(String[] args) throws Exception {
        var write = args[0].equals("commit") ? committer(args[1], args[2]) : producer(args[1]);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            try {
                write.accept(words[0], new TopicPartition(words[1], Integer.parseInt(words[2])));
            } catch (KafkaException error) {
                System.out.println(words[0] + " " + error.getClass().getSimpleName());
            }
        }
    }

    static BiConsumer<String, TopicPartition> producer(String bootstrap) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        return (id, place) -> producer.send(
            new ProducerRecord<>(place.topic(), place.partition(), id.getBytes(), VALUE),
            (stored, error) -> System.out.println(id + " " + (error == null ? stored.offset() : error.getClass().getSimpleName())));
    }

    static BiConsumer<String, TopicPartition> committer(String bootstrap, String group) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group);
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        return (id, place) -> {
            consumer.commitSync(Map.of(place, new OffsetAndMetadata(Long.parseLong(id))));
            System.out.println(id + " " + id);
        };
    }
}
