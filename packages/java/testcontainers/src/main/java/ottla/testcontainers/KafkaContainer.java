package ottla.testcontainers;

import java.util.function.Supplier;
import org.testcontainers.utility.DockerImageName;
import ottla.testcontainers.internal.StandIn;
import ottla.testcontainers.internal.apache.WithoutDocker;

/**
 * Takes the place of {@code org.testcontainers.kafka.KafkaContainer}. Ottla serves it, and Docker is never asked.
 * Methods that need a real container throw {@link UnsupportedOperationException}.
 */
public class KafkaContainer extends WithoutDocker<KafkaContainer> {
    /** The image has no effect. */
    public KafkaContainer(DockerImageName image) {
        super(image);
    }

    /** The image has no effect. */
    public KafkaContainer(String image) {
        this(DockerImageName.parse(image));
    }

    @Override
    public KafkaContainer withListener(String listener) {
        throw StandIn.refusal();
    }

    @Override
    public KafkaContainer withListener(String listener, Supplier<String> advertised) {
        throw StandIn.refusal();
    }
}
