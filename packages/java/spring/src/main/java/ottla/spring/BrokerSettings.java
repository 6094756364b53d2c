package ottla.spring;

import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.util.Properties;
import java.util.function.UnaryOperator;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.util.Assert;
import ottla.ClusterOptions;

/** Turns the attributes of {@link EmbeddedOttla} into the options of a cluster that looks like Spring's. */
final class BrokerSettings {
    private BrokerSettings() {
    }

    static ClusterOptions of(EmbeddedOttla annotation, UnaryOperator<String> placeholders) {
        ClusterOptions options = ClusterOptions.nodes(annotation.count())
                .firstNodeId(0)
                .host("localhost")
                .ports(annotation.ports())
                .timing(annotation.timing())
                .config("num.partitions", annotation.partitions());
        Properties properties = properties(annotation, placeholders);
        for (String key : properties.stringPropertyNames()) {
            options = options.config(key, properties.getProperty(key).strip());
        }
        for (String user : annotation.users()) {
            String[] nameAndPassword = placeholders.apply(user).split(":", 2);
            Assert.isTrue(nameAndPassword.length == 2, "@EmbeddedOttla takes each user as name:password.");
            options = options.user(nameAndPassword[0], nameAndPassword[1]);
        }
        options = annotation.tls() ? options.tls() : options;
        return annotation.schemaRegistry() ? options.schemaRegistry() : options;
    }

    private static Properties properties(EmbeddedOttla annotation, UnaryOperator<String> placeholders) {
        String location = placeholders.apply(annotation.brokerPropertiesLocation());
        Properties properties = new Properties();
        try {
            if (!location.isBlank()) {
                PropertiesLoaderUtils.fillProperties(properties, new DefaultResourceLoader().getResource(location));
                properties.replaceAll((key, value) -> placeholders.apply((String) value));
            }
            for (String line : annotation.brokerProperties()) {
                properties.load(new StringReader(placeholders.apply(line)));
            }
            return properties;
        } catch (IOException e) {
            throw new UncheckedIOException("The brokerPropertiesLocation of @EmbeddedOttla cannot be read: " + e.getMessage(), e);
        }
    }
}
