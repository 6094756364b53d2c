package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.Test;
import ottla.junit.KafkaTest;

class OptionsTest {
    @Test
    @KafkaTest(tls = true, users = {"zoe:a\"b\\c", "alice:secret"}, topics = "orders:3")
    void clientPropertiesLogInAsTheFirstUserOverTls(TestKafka kafka) {
        assertEquals("SASL_SSL", kafka.clientProperties().get("security.protocol"));
        assertTrue(kafka.clientProperties().get("sasl.jaas.config").toString().contains("zoe"));
        try (var producer = Clients.producer(kafka, kafka.clientProperties())) {
            assertEquals(3, producer.partitionsFor("orders").size());
        }
    }

    /** The port is below those that the system hands out. */
    @Test
    @KafkaTest(ports = 19_392, topics = "orders")
    void aTestWithAFixedPortNeedsNoParameter() throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19392"))) {
            assertEquals(Set.of("orders"), admin.listTopics().names().get());
        }
    }

    @Test
    void errorsNameNoFlagsOfTheCommandLine() {
        String message = assertThrows(IllegalStateException.class, () -> Cluster.start(ClusterOptions.nodes(3).ports(1, 2))).getMessage();
        assertTrue(message.contains(" ports has 2 ports for 3 nodes"), message);
    }
}
