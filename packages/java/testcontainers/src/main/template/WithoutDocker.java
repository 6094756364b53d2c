package ottla.testcontainers.internal.$tcKind$;

import com.github.dockerjava.api.DockerClient;
import com.github.dockerjava.api.command.CreateContainerCmd;
import com.github.dockerjava.api.command.InspectContainerResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.testcontainers.containers.BindMode;
import org.testcontainers.containers.Container;
import org.testcontainers.containers.Network;
import org.testcontainers.containers.SelinuxContext;
import org.testcontainers.containers.output.OutputFrame;
import org.testcontainers.containers.startupcheck.StartupCheckStrategy;
import org.testcontainers.containers.wait.strategy.WaitStrategy;
import org.testcontainers.images.ImagePullPolicy;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.lifecycle.Startable;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.MountableFile;
import ottla.Cluster;
import ottla.testcontainers.internal.PausingClient;
import ottla.testcontainers.internal.StandIn;

/**
 * Replaces all that a Kafka container asks of Docker. Spring Boot's {@code @ServiceConnection} chooses by type, so each of Testcontainers'
 * three classes needs its own subclass. Maven makes them from one template, with the values in src/main/filters.
 *
 * @param <S>  the public class, which the methods return so that a chain of calls keeps its type
 */
@SuppressWarnings({"deprecation", "rawtypes", "unchecked"})
public abstract class WithoutDocker<S extends WithoutDocker<S>> extends $tcParent$ {
    private final String imageName;
    private final StandIn standIn;

    @SuppressWarnings("this-escape")
    protected WithoutDocker(DockerImageName image) {
        super(image.asCompatibleSubstituteFor("$tcImage$"));
        imageName = image.asCanonicalNameString();
        standIn = new StandIn($tcPort$, getEnvMap(), getCommandParts());
    }

    /** Sets the number of nodes, from 1 to 9. Testcontainers has no such method. */
    public S withNodes(int count) {
        standIn.setNodes(count);
        return self();
    }

    /** Returns the running cluster, to cause faults. Testcontainers has no such method. */
    public Cluster cluster() {
        return standIn.cluster();
    }

    @Override
    public void start() {
        if (standIn.start(this, this::configure)) {
            containerIsStarted(new InspectContainerResponse(), false);
        }
    }

    @Override
    protected void containerIsStarted(InspectContainerResponse info) {
        // Some releases of the parent run a command in the container here.
    }

    @Override
    public void stop() {
        standIn.stop();
    }

    @Override
    public boolean isRunning() {
        return standIn.isRunning();
    }

    @Override
    public boolean isCreated() {
        return isRunning();
    }

    @Override
    public boolean isHealthy() {
        return isRunning();
    }

    /** Returns the first broker, because Spring Boot takes this for one address. {@link #cluster} has all of them. */
    @Override
    public String getBootstrapServers() {
        return getHost() + ":" + getFirstMappedPort();
    }

    @Override
    public String getHost() {
        return standIn.host();
    }

    @Override
    public Integer getMappedPort(int port) {
        return standIn.mapped(port);
    }

    @Override
    public Integer getFirstMappedPort() {
        return getMappedPort($tcPort$);
    }

    @Override
    public String getContainerId() {
        return isRunning() ? "ottla-" + getFirstMappedPort() : null;
    }

    @Override
    public String getContainerName() {
        return getContainerId();
    }

    /** The parent would pull the image, and Spring Boot calls this for each {@code @ServiceConnection}. */
    @Override
    public String getDockerImageName() {
        return imageName;
    }

    @Override
    public String toString() {
        return "Ottla in the place of " + imageName;
    }

    @Override
    public S self() {
        return (S) this;
    }

    // These work as in the parent.

    @Override
    public S withEnv(String name, String value) {
        return (S) super.withEnv(name, value);
    }

    @Override
    public S withEnv(Map<String, String> variables) {
        return (S) super.withEnv(variables);
    }

    @Override
    public S withEnv(String name, Function<Optional<String>, String> change) {
        return (S) super.withEnv(name, change);
    }

    @Override
    public S withExposedPorts(Integer... ports) {
        return (S) super.withExposedPorts(ports);
    }

    @Override
    public S dependsOn(Startable... others) {
        return (S) super.dependsOn(others);
    }

    @Override
    public S dependsOn(List<? extends Startable> others) {
        return (S) super.dependsOn(others);
    }

    @Override
    public S dependsOn(Iterable<? extends Startable> others) {
        return (S) super.dependsOn(others);
    }

    @Override
    public S withLabel(String name, String value) {
        return (S) super.withLabel(name, value);
    }

    @Override
    public S withLabels(Map<String, String> labels) {
        return (S) super.withLabels(labels);
    }

    // A network is refused only together with an alias.

    @Override
    public S withNetwork(Network network) {
        setNetwork(network);
        return self();
    }

    @Override
    public void setNetwork(Network network) {
        if (!StandIn.isCalledByParent()) {
            standIn.joinNetwork();
        }
    }

    @Override
    public S withNetworkAliases(String... aliases) {
        useAlias();
        return (S) super.withNetworkAliases(aliases);
    }

    @Override
    public void setNetworkAliases(List<String> aliases) {
        useAlias();
        super.setNetworkAliases(aliases);
    }

    @Override
    public List<String> getNetworkAliases() {
        useAlias();
        return super.getNetworkAliases();
    }

    private void useAlias() {
        if (!StandIn.isCalledByParent()) {
            standIn.useAlias();
        }
    }

    // These only concern Docker, and have no effect.

    @Override
    public S waitingFor(WaitStrategy strategy) {
        return self();
    }

    @Override
    public S withAccessToHost(boolean hasAccess) {
        return self();
    }

    @Override
    public S withExtraHost(String name, String address) {
        return self();
    }

    @Override
    public S withImagePullPolicy(ImagePullPolicy policy) {
        return self();
    }

    @Override
    public S withLogConsumer(Consumer<OutputFrame> consumer) {
        return self();
    }

    @Override
    public S withMinimumRunningDuration(Duration duration) {
        return self();
    }

    @Override
    public S withPrivilegedMode(boolean isPrivileged) {
        return self();
    }

    @Override
    public S withReuse(boolean isReused) {
        return self();
    }

    @Override
    public S withSharedMemorySize(Long bytes) {
        return self();
    }

    @Override
    public S withStartupAttempts(int count) {
        return self();
    }

    @Override
    public S withStartupCheckStrategy(StartupCheckStrategy strategy) {
        return self();
    }

    @Override
    public S withStartupTimeout(Duration timeout) {
        return self();
    }

    @Override
    public S withTmpFs(Map<String, String> mounts) {
        return self();
    }

    @Override
    public S withWorkingDirectory(String directory) {
        return self();
    }

    @Override
    public void followOutput(Consumer<OutputFrame> consumer) {
        // The brokers log to System.err.
    }

    // These need a real container. The last two also stop execInContainer, getLogs and the copying of files.

    @Override
    public S withCommand(String... command) {
        return refuseUnlessFromParent();
    }

    @Override
    public S withNetworkMode(String mode) {
        throw StandIn.refusal();
    }

    @Override
    public S withCommand(String command) {
        throw StandIn.refusal();
    }

    @Override
    public S withCreateContainerCmdModifier(Consumer<CreateContainerCmd> modifier) {
        return refuseUnlessFromParent();
    }

    @Override
    public S withCopyFileToContainer(MountableFile file, String path) {
        throw StandIn.refusal();
    }

    @Override
    public S withCopyToContainer(Transferable content, String path) {
        throw StandIn.refusal();
    }

    @Override
    public S withClasspathResourceMapping(String resource, String path, BindMode mode) {
        throw StandIn.refusal();
    }

    @Override
    public S withClasspathResourceMapping(String resource, String path, BindMode mode, SelinuxContext context) {
        throw StandIn.refusal();
    }

    @Override
    public S withFileSystemBind(String source, String path) {
        throw StandIn.refusal();
    }

    @Override
    public S withFileSystemBind(String source, String path, BindMode mode) {
        throw StandIn.refusal();
    }

    @Override
    public void addFileSystemBind(String source, String path, BindMode mode, SelinuxContext context) {
        throw StandIn.refusal();
    }

    @Override
    public S withVolumesFrom(Container other, BindMode mode) {
        throw StandIn.refusal();
    }

    @Override
    public InspectContainerResponse getContainerInfo() {
        throw StandIn.refusal();
    }

    @Override
    public DockerClient getDockerClient() {
        if (StandIn.isCalledByParent()) {
            throw StandIn.refusal();
        }
        return PausingClient.of(standIn, this::getContainerId);
    }

    private S refuseUnlessFromParent() {
        if (!StandIn.isCalledByParent()) {
            throw StandIn.refusal();
        }
        return self();
    }
}
