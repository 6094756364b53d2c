package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.testcontainers.service.connection.ServiceConnection;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.annotation.DirtiesContext;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;
import ottla.testcontainers.KafkaContainer;

/** A test for Testcontainers with another import, and so with three nodes and a fault. */
@Testcontainers
@SpringBootTest
@DirtiesContext
class ContainerTest {
    @Container
    @ServiceConnection
    static KafkaContainer kafka = new KafkaContainer("apache/kafka:4.1.0").withNodes(3);

    @Test
    void ordersSurviveTheirLeader(@Autowired KafkaTemplate<String, String> template) {
        template.send("orders", "{\"id\":1}").join();
        kafka.cluster().kill(kafka.cluster().leaderOf("orders"));
        assertEquals(1, template.send("orders", "{\"id\":2}").join().getRecordMetadata().offset());
    }
}
