package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import ottla.TestKafka;
import ottla.spring.EmbeddedOttla;

/** The application gets the settings for TLS, its login and the schema registry from Spring's properties. */
@SpringBootTest
@EmbeddedOttla(topics = {"orders", "invoices"}, tls = true, users = "shop:secret", schemaRegistry = true)
class SecureShopTest {
    @Test
    void billsOverTls(TestKafka kafka) {
        kafka.send("orders", Map.of("id", 1));
        assertEquals(Map.of("order", 1), kafka.within(Duration.ofSeconds(30)).next("invoices"));
    }

    @Test
    void hasARegistry(@Value("${spring.kafka.properties.schema.registry.url}") String url) throws IOException {
        try (InputStream subjects = URI.create(url + "/subjects").toURL().openStream()) {
            assertEquals("[]", new String(subjects.readAllBytes()).strip());
        }
    }
}
