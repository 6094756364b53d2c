package ottla.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import ottla.Timing;

/**
 * Gives tests the parameters {@link ottla.TestKafka} and {@link FreshTopic @FreshTopic}. The annotation nearest to a test counts: on its
 * method, its class, or an enclosing class.
 *
 * <p>Each test has an empty cluster to itself, also if tests run in parallel. A class that takes these parameters in {@code @BeforeAll}
 * keeps one cluster for all of its tests and nested classes, and what it made there stays until the class ends.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@ExtendWith({KafkaExtension.class, SkipOnRealKafka.class})
public @interface KafkaTest {
    /** Number of nodes, with ids from 1 on. */
    int nodes() default 1;

    /** Topics that exist when a test begins, each as {@code name} or {@code name:partitions:replicas}. */
    String[] topics() default {};

    /** The port of the first node, which the others follow, or a port for each node. Default: free ports. */
    int[] ports() default {};

    /** Kafka's keys for all nodes, each as {@code key=value}. */
    String[] config() default {};

    /** Users, each as {@code name:password}. Clients must then log in with SASL. */
    String[] users() default {};

    /** Whether clients connect with TLS. {@link ottla.TestKafka#clientProperties} has their settings. */
    boolean tls() default false;

    /** How long the cluster waits for a silent broker. */
    Timing timing() default Timing.QUICK;

    /** Whether there is a schema registry: {@link ottla.Cluster#schemaRegistry} has its URL. */
    boolean schemaRegistry() default false;

    /** Time limit of calls that wait, in milliseconds. With 0 it is 4 s, and longer with Kafka's timing or a real Kafka. */
    long timeoutMs() default 0;
}
