package ottla.testcontainers.internal;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.lifecycle.Startables;
import ottla.Cluster;
import ottla.ClusterOptions;

/** The cluster behind one container. This package and those inside it are no public API. */
public final class StandIn {
    /** The methods in which a subclass prepares the inside of its container. */
    private static final Set<String> HOOKS =
            Set.of("containerIsCreated", "containerIsStarting", "doStart", "commandKraft", "commandZookeeper", "configureKraft");

    /** The port for clients inside a real container. */
    private final int port;
    /** The variables that Testcontainers sets by itself. They describe a single node inside a container. */
    private final Map<String, String> defaults;
    private final String[] defaultCommand;
    private int nodes = 1;
    private Cluster cluster;
    private boolean hasNetwork;
    private boolean hasAlias;

    /** Takes the port for clients, and the variables and the command of a container that the test has not changed yet. */
    public StandIn(int port, Map<String, String> defaults, String[] defaultCommand) {
        this.port = port;
        this.defaults = Map.copyOf(defaults);
        this.defaultCommand = defaultCommand.clone();
    }

    /** Returns the error for the method of a container that the test has called, which need not be the one that refuses. */
    public static UnsupportedOperationException refusal() {
        return needsContainer(StackWalker.getInstance().walk(frames -> frames
                .takeWhile(frame -> frame.getClassName().matches("(org\\.testcontainers\\.containers|ottla\\.testcontainers)\\..*"))
                .reduce((inner, outer) -> outer).orElseThrow().getMethodName()));
    }

    /** Returns true if Testcontainers itself has called, to set up its container. The time of these calls differs between its releases. */
    public static boolean isCalledByParent() {
        return StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
                .filter(name -> !name.startsWith("ottla.testcontainers.")).findFirst().orElse("").startsWith("org.testcontainers."));
    }

    /** Sets the number of nodes for the next start. */
    public synchronized void setNodes(int count) {
        nodes = count;
    }

    /** Notes that the test has given the container a network. */
    public synchronized void joinNetwork() {
        hasNetwork = true;
        refuseSharedNetwork();
    }

    /** Notes that the test has set or read the container's name in its network. */
    public synchronized void useAlias() {
        hasAlias = true;
        refuseSharedNetwork();
    }

    /** Starts the container's dependencies, and then the cluster. Returns false if it runs already. */
    public synchronized boolean start(GenericContainer<?> container, Runnable configure) {
        if (cluster != null) {
            return false;
        }
        Startables.deepStart(container.getDependencies()).join();
        configure.run();
        for (String name : withoutEffect(container)) {
            System.err.println("ottla: " + name + " has no effect: Ottla runs without a container here.");
        }
        Map<String, String> variables = new HashMap<>(container.getEnvMap());
        variables.values().removeIf(value -> value == null);
        variables.entrySet().removeIf(each -> each.getKey().startsWith("KAFKA_") && each.getValue().equals(defaults.get(each.getKey())));
        // A binding is [HOST:]PORT:PORT_INSIDE[/tcp].
        int[] hostPorts = container.getPortBindings().stream().filter(binding -> binding.matches(".*\\d:" + port + "(/tcp)?"))
                .map(binding -> binding.split(":")).mapToInt(parts -> Integer.parseInt(parts[parts.length - 2])).limit(1).toArray();
        cluster = Cluster.startAsContainer(ClusterOptions.nodes(nodes).ports(hostPorts), port, variables);
        return true;
    }

    /** Ends the cluster, if it runs. */
    public synchronized void stop() {
        if (cluster != null) {
            cluster.close();
            cluster = null;
        }
    }

    /** Returns true between the start and the stop. */
    public synchronized boolean isRunning() {
        return cluster != null;
    }

    /** Returns the running cluster. */
    public synchronized Cluster cluster() {
        if (cluster == null) {
            throw new IllegalStateException("The container is not running. Call start(), or add @Testcontainers and @Container.");
        }
        return cluster;
    }

    /** Returns the host of the first broker. */
    public synchronized String host() {
        return cluster == null ? "127.0.0.1" : firstAddress().replaceFirst(":\\d+$", "");
    }

    /** Returns the port of the first broker, if the given one is the port for clients. */
    public int mapped(int inside) {
        if (inside != port) {
            throw needsContainer("Only the port " + port + " is mapped. getMappedPort(" + inside + ")");
        }
        return Integer.parseInt(firstAddress().replaceFirst(".*:", ""));
    }

    /** Returns the hooks and setters by which the test would have changed a real broker. */
    @SuppressWarnings("deprecation")
    private Set<String> withoutEffect(GenericContainer<?> container) {
        Set<String> names = new TreeSet<>();
        for (Class<?> type = container.getClass(); !type.getName().startsWith("ottla.testcontainers."); type = type.getSuperclass()) {
            Arrays.stream(type.getDeclaredMethods()).map(Method::getName).filter(HOOKS::contains).forEach(names::add);
        }
        if (!Arrays.equals(defaultCommand, container.getCommandParts())) {
            names.add("setCommand");
        }
        if (!container.getBinds().isEmpty()) {
            names.add("setBinds");
        }
        if (!container.getCopyToFileContainerPathMap().isEmpty()) {
            names.add("setCopyToFileContainerPathMap");
        }
        return names;
    }

    /** Many suites have a network with nothing else in it. Another container can reach the broker only by its alias. */
    private void refuseSharedNetwork() {
        if (hasNetwork && hasAlias) {
            throw needsContainer("withNetwork together with a network alias");
        }
    }

    private String firstAddress() {
        return cluster().bootstrapServers().split(",")[0].strip();
    }

    static UnsupportedOperationException needsContainer(String feature) {
        String outage = feature.matches("(getDockerClient|execInContainer).*")
                ? " For an outage, use cluster().pause(1) and cluster().resume(1)." : "";
        return new UnsupportedOperationException(feature + " needs a real container, and Ottla runs without one here. "
                + "Use Testcontainers' own class with Ottla's image for this test." + outage);
    }
}
