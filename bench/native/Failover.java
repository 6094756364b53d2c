// Failover BOOTSTRAP: the Java side of ../load/failover.ts, which describes the lines that it reads and prints.
// For each topic, a new producer with Kafka's defaults (acks=all) writes one record after another.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Failover {
    static final long WRITING_BEFORE_NS = 400_000_000;
    static final int RECORDS_AFTER = 10;

    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String topic; (topic = input.readLine()) != null; ) {
            try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
                ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(topic, 0, null, new byte[100]);
                write(producer, record);
                for (long begun = System.nanoTime(); System.nanoTime() - begun < WRITING_BEFORE_NS; ) {
                    write(producer, record);
                }
                System.out.println("writing");
                long longest = 0;
                while (!input.ready()) {
                    longest = Math.max(longest, write(producer, record));
                }
                input.readLine();
                for (int i = 0; i < RECORDS_AFTER; i++) {
                    longest = Math.max(longest, write(producer, record));
                }
                System.out.println(longest / 1e6);
            }
        }
    }

    /** Returns the nanoseconds until the record was acknowledged. */
    static long write(KafkaProducer<byte[], byte[]> producer, ProducerRecord<byte[], byte[]> record) throws Exception {
        long begun = System.nanoTime();
        producer.send(record).get();
        return System.nanoTime() - begun;
    }
}
