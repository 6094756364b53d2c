package shop.advice;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import shop.Shop;

/** Follows the advice for Java, and commits no order before its invoice is acknowledged. */
public final class PlainBilling {
    private PlainBilling() {
    }

    public static void main(String[] args) throws ExecutionException, InterruptedException {
        Map<String, Object> producerConfig = Map.of("bootstrap.servers", Shop.BROKERS);
        Map<String, Object> consumerConfig = Map.of(
            "bootstrap.servers", Shop.BROKERS,
            "group.id", "billing",
            "auto.offset.reset", "earliest",
            // Advice: set enable.auto.commit=false.
            "enable.auto.commit", false);
        try (var producer = new KafkaProducer<>(producerConfig, new StringSerializer(), new StringSerializer());
            var consumer = new KafkaConsumer<>(consumerConfig, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (true) {
                // Advice: After each poll(), call get() on the result of each send(), exit if one fails,
                List<Future<RecordMetadata>> results = new ArrayList<>();
                for (var order : consumer.poll(Duration.ofSeconds(1))) {
                    results.add(producer.send(new ProducerRecord<>("invoices", order.key(), Shop.invoiceFor(order.value()))));
                }
                for (var result : results) {
                    result.get(); // its exception ends the program
                }
                // Advice: and only then commitSync()
                if (!results.isEmpty()) {
                    consumer.commitSync();
                }
            }
        }
    }
}
