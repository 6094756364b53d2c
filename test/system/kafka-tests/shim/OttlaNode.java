package shim;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import scala.jdk.javaapi.CollectionConverters;

/** The node of Ottla that runs in place of one of Kafka's. It keeps its ports and its data over restarts. */
final class OttlaNode {
    private static final long RECONNECT_MS = 1000;

    private final SharedServer shared;
    private final Map<String, Integer> ports = new ConcurrentHashMap<>();
    private final Path logDirectory;
    private final Path directory;
    private volatile BootstrapMetadata bootstrap;
    private volatile boolean runs;
    private volatile boolean hasStarted;

    OttlaNode(SharedServer shared) {
        this.shared = shared;
        logDirectory = Path.of(isBroker() ? config().logDirs().getFirst() : config().metadataLogDir()).toAbsolutePath();
        directory = Path.of(System.getProperty("java.io.tmpdir"), "ottla-" + clusterId() + "-" + config().nodeId());
    }

    synchronized void start() throws Exception {
        if (runs) {
            return;
        }
        // Without the link, the log directory is new, or the test has deleted it.
        boolean isBlank = isBroker() && !Files.isSymbolicLink(logDirectory);
        if (isBlank) {
            Utils.delete(directory.toFile());
        }
        ask("start", Map.of("config", Settings.of(this), "principals", Security.principals(this), "log", Main.job().log()));
        runs = true;
        // These tests expect that the client has reconnected by now. A node restarts within the client's back-off.
        if (hasStarted && Main.job().name().endsWith(".ShareConsumerTest")) {
            Thread.sleep(RECONNECT_MS);
        }
        hasStarted = true;
        if (isBlank) {
            // Tests look for the folders of partitions in Kafka's log directory. There they must find those of Ottla.
            Utils.delete(logDirectory.toFile());
            Files.createSymbolicLink(logDirectory, directory.resolve("logs"));
        }
    }

    synchronized void stop() {
        runs = false;
        ask("stop");
        notifyAll();
    }

    synchronized void awaitStop() throws InterruptedException {
        while (runs) {
            wait();
        }
    }

    void delete() {
        ask("delete");
    }

    JsonNode ask(String operation) {
        return ask(operation, Map.of());
    }

    JsonNode ask(String operation, Object argument) {
        return Host.ask(operation, directory, argument);
    }

    /** Takes the port that Kafka's harness holds for this listener, or a free one. */
    int port(String listener) {
        return ports.computeIfAbsent(listener, name -> {
            int wanted = listeners().stream()
                .filter(endpoint -> endpoint.listener().equals(name)).mapToInt(Endpoint::port).findAny().orElse(0);
            try (ServerSocketChannel held = shared.socketFactory().openServerSocket(name, new InetSocketAddress(wanted), -1, -1)) {
                return held.socket().getLocalPort();
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        });
    }

    int internalPort() {
        return port("between nodes");
    }

    /** Kafka's controller listener, which becomes Ottla's admin listener. */
    String adminListener() {
        return config().controllerListenerNames().getFirst();
    }

    List<Endpoint> listeners() {
        return CollectionConverters.asJava(config().listeners());
    }

    List<Endpoint> clientListeners() {
        return CollectionConverters.asJava(config().dataPlaneListeners());
    }

    void beginWith(BootstrapMetadata metadata) {
        bootstrap = metadata;
    }

    BootstrapMetadata bootstrap() {
        return Servers.clusterOf(this).map(node -> node.bootstrap).filter(Objects::nonNull).findAny().orElseThrow();
    }

    KafkaConfig config() {
        return shared.brokerConfig();
    }

    String clusterId() {
        return shared.clusterId();
    }

    Path logDirectory() {
        return logDirectory;
    }

    boolean isBroker() {
        return config().getList("process.roles").contains("broker");
    }

    boolean isController() {
        return config().getList("process.roles").contains("controller");
    }

    boolean runs() {
        return runs;
    }

    boolean hasStarted() {
        return hasStarted;
    }
}
