package ottla.spring;

import org.junit.jupiter.api.extension.Extension;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/** Refuses a Spring Kafka that is too old. It is the first extension of {@link EmbeddedOttla}, because the others would fail to load. */
final class SpringVersion implements Extension {
    SpringVersion() {
        check();
    }

    static void check() {
        if (!EmbeddedKafkaBroker.class.isInterface()) {
            throw new IllegalStateException("@EmbeddedOttla needs Spring Kafka 3.1 or later, which Spring Boot has from 3.2 on. "
                    + "With an earlier one, use @KafkaTest or `ottla run`.");
        }
    }
}
