import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import ottla.testcontainers.KafkaContainer;

/** The time from start() of a container to its first acknowledged record. The second one counts, because the first loads Kafka's client. */
public final class FirstRecord {
    public static void main(String[] arguments) throws Exception {
        measure();
        System.out.println("ms " + measure());
    }

    private static double measure() throws Exception {
        try (KafkaContainer kafka = new KafkaContainer("apache/kafka")) {
            long start = System.nanoTime();
            kafka.start();
            Map<String, Object> config = Map.of("bootstrap.servers", kafka.getBootstrapServers());
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("orders", "apples")).get();
                return (System.nanoTime() - start) / 1e6;
            }
        }
    }
}
