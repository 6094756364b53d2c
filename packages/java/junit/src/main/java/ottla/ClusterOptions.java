package ottla;

import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** The settings of a cluster. Immutable: each method returns new options. */
public final class ClusterOptions {
    /** The arguments of {@code ottla start}: the beginning of each, which names a setting, and its value. */
    private final Map<String, String> settings;

    private ClusterOptions(Map<String, String> settings) {
        this.settings = settings;
    }

    /** Asks for a cluster with this number of nodes, from 1 to 9. */
    public static ClusterOptions nodes(int count) {
        return new ClusterOptions(Map.of()).with("--nodes=", count).timing(Timing.QUICK);
    }

    /** Sets one of Kafka's keys for all nodes, as in server.properties. */
    public ClusterOptions config(String key, Object value) {
        return with("-X" + key + "=", value);
    }

    /** Adds a user. Clients must then log in with SASL. */
    public ClusterOptions user(String name, String password) {
        return with("--user=" + name + ":", password);
    }

    /** Lets clients connect with TLS. {@link Cluster#clientProperties} trust the certificate. */
    public ClusterOptions tls() {
        return with("--tls", "");
    }

    /** Chooses how long the cluster waits for a silent broker. Default: {@link Timing#QUICK}. */
    public ClusterOptions timing(Timing timing) {
        return with("--timing=", timing.name().toLowerCase(Locale.ROOT));
    }

    /** Adds a schema registry. */
    public ClusterOptions schemaRegistry() {
        return with("--schema-registry=", 0);
    }

    /** Sets the id of the first node. Default: 1. */
    public ClusterOptions firstNodeId(int id) {
        return with("--node-id=", id);
    }

    /** Sets the host in the addresses of the brokers. Default: 127.0.0.1. */
    public ClusterOptions host(String host) {
        return with("--host=", host);
    }

    /** Sets a port for each node; 0 is any free port. Default: free ports. */
    public ClusterOptions ports(int... ports) {
        String list = Arrays.stream(ports).mapToObj(String::valueOf).collect(Collectors.joining(","));
        return Arrays.stream(ports).allMatch(port -> port == 0) ? this : with("--port=", list);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof ClusterOptions options && arguments().equals(options.arguments());
    }

    @Override
    public int hashCode() {
        return arguments().hashCode();
    }

    /** Sorted, so that equal options give equal lists. Users keep their order, because clients log in as the first. */
    List<String> arguments() {
        return settings.entrySet().stream().map(setting -> setting.getKey() + setting.getValue())
                .sorted(Comparator.comparing(argument -> argument.startsWith("--user=") ? "" : argument)).toList();
    }

    /** Whether a second cluster with these options could find its ports taken. */
    boolean hasFixedPorts() {
        return arguments().stream().anyMatch(argument -> argument.matches("--port=.*|-X(\\d+:)?listeners=.*:[1-9].*"));
    }

    private ClusterOptions with(String key, Object value) {
        Map<String, String> copy = new LinkedHashMap<>(settings);
        copy.put(key, value.toString());
        return new ClusterOptions(copy);
    }
}
