package ottla.spring;

import java.util.List;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Puts a broker into the Spring context of a class with {@link EmbeddedOttla}. Spring finds it by META-INF/spring.factories. */
final class BrokerCustomizerFactory implements ContextCustomizerFactory {
    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        EmbeddedOttla annotation = TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedOttla.class);
        if (annotation == null) {
            return null;
        }
        SpringVersion.check();
        return new Customizer(annotation);
    }

    /** Part of the key in Spring's cache: classes with equal annotations may share a context. */
    private record Customizer(EmbeddedOttla annotation) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            OttlaBroker broker = OttlaBroker.start(annotation, context.getEnvironment()::resolvePlaceholders);
            // The first bean is destroyed last, so the application's clients close before the clean-up.
            DefaultSingletonBeanRegistry beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
            beans.registerSingleton(EmbeddedKafkaBroker.BEAN_NAME, broker);
            beans.registerDisposableBean(EmbeddedKafkaBroker.BEAN_NAME, broker);

            // System properties name only the newest broker. This source has their rank, and stays right beside other contexts.
            MutablePropertySources sources = context.getEnvironment().getPropertySources();
            MapPropertySource addresses = new MapPropertySource("ottla", broker.contextProperties());
            if (sources.contains(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME)) {
                sources.addBefore(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, addresses);
            } else {
                sources.addFirst(addresses);
            }
        }
    }
}
