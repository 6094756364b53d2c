package ottla.junit;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;
import ottla.ClusterOptions;
import ottla.TestKafka;

/** Gives a class or test that asks for Kafka a scope: inside that of its class if there is one, else on a cluster of its own. */
final class KafkaExtension implements BeforeAllCallback, BeforeEachCallback, ParameterResolver {
    private static final Namespace NAMESPACE = Namespace.create(KafkaExtension.class);

    /** A constructor that runs for each test gets that test's Kafka. Before JUnit 5.12 it gets the Kafka of the class. */
    @Override
    public ExtensionContextScope getTestInstantiationExtensionContextScope(ExtensionContext root) {
        return ExtensionContextScope.TEST_METHOD;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        if (annotation(context).flatMap(annotation -> outer(context, options(annotation))).isPresent()) {
            kafka(context);
        }
    }

    /** A test on the cluster of its class is cleaned up after, even if it takes no parameter. With fixed ports it needs none. */
    @Override
    public void beforeEach(ExtensionContext context) {
        if (annotation(context).filter(found -> found.ports().length > 0 || outer(context, options(found)).isPresent()).isPresent()) {
            kafka(context);
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == TestKafka.class || parameter.isAnnotated(FreshTopic.class);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        TestKafka kafka = kafka(context);
        return parameter.isAnnotated(FreshTopic.class) ? kafka.createTopic() : kafka;
    }

    private static TestKafka kafka(ExtensionContext context) {
        Store store = context.getStore(NAMESPACE);
        if (store.get(context.getUniqueId()) == null) {
            KafkaTest annotation = annotation(context).orElseThrow();
            ClusterOptions options = options(annotation);
            String name = context.getTestMethod().map(Method::getName).orElseGet(() -> context.getRequiredTestClass().getSimpleName());
            TestKafka kafka = outer(context, options).map(outer -> outer.nested(name)).orElseGet(() -> TestKafka.open(options, name));
            long timeoutMs = annotation.timeoutMs();
            store.put(context.getUniqueId(), new Scope(options, timeoutMs == 0 ? kafka : kafka.within(Duration.ofMillis(timeoutMs))));
            kafka.ensureTopics(annotation.topics());
        }
        return store.get(context.getUniqueId(), Scope.class).kafka();
    }

    /** Finds the Kafka of the nearest class around the context that has a cluster with these options. */
    private static Optional<TestKafka> outer(ExtensionContext context, ClusterOptions options) {
        return outwards(context).skip(1)
                .map(outer -> outer.getStore(NAMESPACE).get(outer.getUniqueId(), Scope.class))
                .filter(scope -> scope != null && scope.options().equals(options))
                .map(Scope::kafka)
                .findFirst();
    }

    private static Optional<KafkaTest> annotation(ExtensionContext context) {
        return outwards(context)
                .flatMap(outer -> AnnotationSupport.findAnnotation(outer.getElement(), KafkaTest.class).stream())
                .findFirst();
    }

    private static Stream<ExtensionContext> outwards(ExtensionContext context) {
        return Stream.iterate(context, Objects::nonNull, inner -> inner.getParent().orElse(null));
    }

    private static ClusterOptions options(KafkaTest annotation) {
        ClusterOptions options = ClusterOptions.nodes(annotation.nodes()).ports(annotation.ports()).timing(annotation.timing());
        for (String setting : annotation.config()) {
            String[] keyAndValue = split(setting, "=", "each config as key=value");
            options = options.config(keyAndValue[0].strip(), keyAndValue[1].strip());
        }
        for (String user : annotation.users()) {
            String[] nameAndPassword = split(user, ":", "each user as name:password");
            options = options.user(nameAndPassword[0], nameAndPassword[1]);
        }
        options = annotation.tls() ? options.tls() : options;
        return annotation.schemaRegistry() ? options.schemaRegistry() : options;
    }

    private static String[] split(String pair, String separator, String form) {
        if (!pair.contains(separator)) {
            throw new ExtensionConfigurationException("@KafkaTest takes " + form + ", but got \"" + pair + "\".");
        }
        return pair.split(separator, 2);
    }

    /** JUnit closes it when its class or test has ended: as a CloseableResource before JUnit 5.13, and as an AutoCloseable since. */
    private record Scope(ClusterOptions options, TestKafka kafka) implements Store.CloseableResource, AutoCloseable {
        @Override
        public void close() {
            kafka.close();
        }
    }
}
