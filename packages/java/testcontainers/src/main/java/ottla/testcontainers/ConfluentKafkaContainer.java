package ottla.testcontainers;

import java.util.function.Supplier;
import org.testcontainers.utility.DockerImageName;
import ottla.testcontainers.internal.StandIn;
import ottla.testcontainers.internal.confluent.WithoutDocker;

/**
 * Takes the place of {@code org.testcontainers.kafka.ConfluentKafkaContainer}. Ottla serves it, and Docker is never asked.
 * Methods that need a real container throw {@link UnsupportedOperationException}.
 */
public class ConfluentKafkaContainer extends WithoutDocker<ConfluentKafkaContainer> {
    /** The image has no effect. */
    public ConfluentKafkaContainer(DockerImageName image) {
        super(image);
    }

    /** The image has no effect. */
    public ConfluentKafkaContainer(String image) {
        this(DockerImageName.parse(image));
    }

    @Override
    public ConfluentKafkaContainer withListener(String listener) {
        throw StandIn.refusal();
    }

    @Override
    public ConfluentKafkaContainer withListener(String listener, Supplier<String> advertised) {
        throw StandIn.refusal();
    }
}
