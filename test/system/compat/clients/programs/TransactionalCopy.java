// Copies a topic in transactions, like the TransactionalMessageCopier of Kafka's system tests: each record goes to the same partition of
// the other topic, and the offsets are committed in the same transaction. One of five transactions is aborted. Runs until it is killed.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class TransactionalCopy {
    private static final Random RANDOM = new Random();

    /** @param args addresses of brokers, topic to read, topic to write, transactional id; the group has the name of the written topic */
    public static void main(String[] args) {
        while (true) {
            try {
                copy(args[0], args[1], args[2], args[3]);
            } catch (KafkaException error) {
                // The producer cannot go on. Its successor finds out how the last transaction ended.
                System.out.println("new clients after " + error);
            }
        }
    }

    private static void copy(String brokers, String from, String to, String id) {
        Map<String, Object> reading = Map.of(
                "bootstrap.servers", brokers, "group.id", to, "isolation.level", "read_committed", "enable.auto.commit", false,
                "auto.offset.reset", "earliest", "session.timeout.ms", 6000, "heartbeat.interval.ms", 500);
        Map<String, Object> writing = Map.of("bootstrap.servers", brokers, "transactional.id", id, "transaction.timeout.ms", 20000);
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
                var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of(from));
            while (true) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
                for (ConsumerRecord<String, String> record : records) {
                    producer.send(new ProducerRecord<>(to, record.partition(), record.key(), record.value()));
                    offsets.put(new TopicPartition(from, record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
                boolean commits = RANDOM.nextInt(5) > 0;
                try {
                    producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                    if (commits) {
                        producer.commitTransaction();
                    }
                } catch (KafkaException error) {
                    System.out.println("aborts after " + error);
                    commits = false;
                }
                if (commits) {
                    continue;
                }
                producer.abortTransaction();
                consumer.committed(consumer.assignment()).forEach((partition, committed) -> {
                    if (committed == null) {
                        consumer.seekToBeginning(List.of(partition));
                    } else {
                        consumer.seek(partition, committed);
                    }
                });
            }
        }
    }
}
