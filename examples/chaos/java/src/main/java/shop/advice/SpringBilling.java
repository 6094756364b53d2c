package shop.advice;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.util.backoff.FixedBackOff;
import shop.Shop;

/** Follows the advice for Spring Kafka, and commits no order before its invoice is acknowledged. */
@SpringBootApplication(proxyBeanMethods = false)
public class SpringBilling {
    private final KafkaTemplate<String, String> kafka;

    SpringBilling(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    public static void main(String[] args) {
        // The settings are in application.properties.
        // Advice: leave enable-auto-commit unset.
        SpringApplication.run(SpringBilling.class, args);
    }

    @KafkaListener(topics = "orders")
    void bill(ConsumerRecord<String, String> order) {
        // Advice: In the listener, join() the result of send().
        kafka.send("invoices", order.key(), Shop.invoiceFor(order.value())).join();
    }

    // Advice: Give DefaultErrorHandler a FixedBackOff with UNLIMITED_ATTEMPTS, or it skips a record after ten attempts
    @Bean
    static DefaultErrorHandler errorHandler() {
        return new DefaultErrorHandler(new FixedBackOff(1000, FixedBackOff.UNLIMITED_ATTEMPTS));
    }
}
