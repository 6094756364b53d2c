package ottla.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.core.annotation.AliasFor;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.aot.DisabledInAotMode;
import ottla.Timing;
import ottla.junit.SkipOnRealKafka;

/**
 * Takes the place of Spring's {@code @EmbeddedKafka}, with the attributes that it has in Spring Kafka 3.1 and later.
 *
 * <p>With a Spring context, the {@link EmbeddedKafkaBroker} is a bean and lives as long as the context, and placeholders in the topics and
 * broker properties are resolved. Without a context it is a parameter and lives as long as the class. Either way a method may take a
 * {@link ottla.TestKafka}, whose faults are undone after the test.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@DisabledInAotMode
@ExtendWith({SpringVersion.class, BrokerExtension.class, SkipOnRealKafka.class})
public @interface EmbeddedOttla {
    /** The same as {@link #count}. */
    @AliasFor("count")
    int value() default 1;

    /** Number of brokers, with ids from 0 on. */
    @AliasFor("value")
    int count() default 1;

    /** A port for each broker; 0 is any free port. */
    int[] ports() default {0};

    /** Partitions of {@link #topics}, and the default of {@code num.partitions}. */
    int partitions() default 2;

    /** Topics that exist before the tests, with a replica on each broker. */
    String[] topics() default {};

    /** Kafka's keys for all brokers, each as {@code key=value}. They win over {@link #brokerPropertiesLocation}. */
    String[] brokerProperties() default {};

    /** A Spring resource with Kafka's keys, such as {@code classpath:broker.properties}. */
    String brokerPropertiesLocation() default "";

    /** The property that gets the addresses of the brokers, beside {@code spring.embedded.kafka.brokers}. */
    String bootstrapServersProperty() default "spring.kafka.bootstrap-servers";

    /** How long the cluster waits for a silent broker. {@code @EmbeddedKafka} has no such attribute. */
    Timing timing() default Timing.QUICK;

    /** Users, each as {@code name:password}. A Spring context gets the login of the first in {@code spring.kafka.properties}. */
    String[] users() default {};

    /** Whether clients connect with TLS. A Spring context gets their settings in {@code spring.kafka.properties}. */
    boolean tls() default false;

    /** Whether there is a schema registry. A Spring context gets its URL in {@code spring.kafka.properties.schema.registry.url}. */
    boolean schemaRegistry() default false;

    /** Has no effect: Ottla limits the time to create a topic itself. */
    int adminTimeout() default EmbeddedKafkaBroker.DEFAULT_ADMIN_TIMEOUT;

    /** Has no effect: a test chooses between {@link ottla.Cluster#stop} and {@link ottla.Cluster#kill}. */
    boolean controlledShutdown() default false;

    /** Has no effect: there is no ZooKeeper. */
    boolean kraft() default true;

    /** Has no effect: there is no ZooKeeper. */
    int zookeeperPort() default 0;

    /** Has no effect: there is no ZooKeeper. */
    int zkConnectionTimeout() default 0;

    /** Has no effect: there is no ZooKeeper. */
    int zkSessionTimeout() default 0;
}
