package ottla.testcontainers.containers;

import java.util.function.Supplier;
import org.testcontainers.utility.DockerImageName;
import ottla.testcontainers.internal.StandIn;
import ottla.testcontainers.internal.legacy.WithoutDocker;

/**
 * Takes the place of {@code org.testcontainers.containers.KafkaContainer}. Ottla serves it, and Docker is never asked.
 * Methods that need a real container throw {@link UnsupportedOperationException}.
 */
@SuppressWarnings("deprecation")
public class KafkaContainer extends WithoutDocker<KafkaContainer> {
    /** The image has no effect. */
    public KafkaContainer(DockerImageName image) {
        super(image);
    }

    /** The version of Confluent's image has no effect. */
    public KafkaContainer(String version) {
        this(DockerImageName.parse("confluentinc/cp-kafka").withTag(version));
    }

    /** Names no image. */
    public KafkaContainer() {
        this("latest");
    }

    /** As in the parent, the address begins with {@code PLAINTEXT://}. */
    @Override
    public String getBootstrapServers() {
        return "PLAINTEXT://" + super.getBootstrapServers();
    }

    @Override
    public KafkaContainer withClusterId(String clusterId) {
        return withEnv("CLUSTER_ID", clusterId);
    }

    @Override
    public KafkaContainer withKraft() {
        return this;
    }

    @Override
    public KafkaContainer withEmbeddedZookeeper() {
        return this;
    }

    @Override
    public KafkaContainer withExternalZookeeper(String address) {
        return this;
    }

    @Override
    public KafkaContainer withListener(Supplier<String> listener) {
        throw StandIn.refusal();
    }
}
