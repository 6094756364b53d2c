package shim;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;

/** The settings of a node: those of the test, with the shim's addresses. All other keys keep Ottla's defaults. */
final class Settings {
    private static final String REPLACED = "(advertised\\.)?listeners|log\\.dirs?|metadata\\.log\\.dir"
        + "|controller\\.quorum\\.bootstrap\\.servers";
    /** A test of a plug-in must not pass merely because Ottla ignores the plug-in. */
    private static final String PLUG_INS = ".*\\.policy\\.class\\.name|client\\.quota\\.callback\\.class|remote\\.log\\..*\\.class\\.name";

    private Settings() { }

    static Map<String, String> of(OttlaNode node) throws Exception {
        Map<String, String> settings = new TreeMap<>(Main.job().config());
        node.config().originals().forEach((key, value) -> {
            if (key.matches(PLUG_INS)) {
                throw Results.needs("the plug-in in " + key);
            }
            if (value != null && !key.matches(REPLACED)) {
                settings.put(key, textOf(value));
            }
        });
        putAddresses(settings, node);
        putFeatureLevels(settings, node.bootstrap());
        Security.translate(settings, node);
        return settings;
    }

    private static void putAddresses(Map<String, String> settings, OttlaNode node) {
        settings.put("cluster.id", node.clusterId());
        settings.put("cluster.secret", "secret of " + node.clusterId());
        settings.put("internal.host", "127.0.0.1");
        settings.put("internal.port", String.valueOf(node.internalPort()));
        settings.put("controller.quorum.voters", Servers.clusterOf(node).filter(OttlaNode::isController)
            .map(voter -> voter.config().nodeId() + "@127.0.0.1:" + voter.internalPort()).sorted().collect(Collectors.joining(",")));
        settings.computeIfPresent("listener.security.protocol.map", (key, map) -> map.replaceAll(",$", ""));
        if (node.isBroker()) {
            settings.put("listeners", listeners(node, "127.0.0.1"));
            settings.put("advertised.listeners", listeners(node, "localhost"));
        }
    }

    private static String listeners(OttlaNode node, String host) {
        return node.clientListeners().stream().map(Endpoint::listener)
            .map(name -> name + "://" + host + ":" + node.port(name)).collect(Collectors.joining(","));
    }

    /** Passes on only the levels that a test has lowered. Ottla's transaction.version 1 stands for Kafka's 0 too. */
    private static void putFeatureLevels(Map<String, String> settings, BootstrapMetadata bootstrap) {
        List<String> levels = new ArrayList<>();
        boolean isOlder = bootstrap.metadataVersion() != MetadataVersion.latestTesting();
        if (isOlder) {
            levels.add("metadata.version=" + bootstrap.metadataVersion().featureLevel());
        }
        for (Feature feature : List.of(Feature.TRANSACTION_VERSION, Feature.GROUP_VERSION, Feature.SHARE_VERSION,
            Feature.STREAMS_VERSION)) {
            int level = bootstrap.featureLevel(feature.featureName());
            if (level != feature.defaultLevel(bootstrap.metadataVersion())) {
                levels.add(feature.featureName() + "=" + Math.max(level, feature == Feature.TRANSACTION_VERSION ? 1 : 0));
            }
        }
        if (!levels.isEmpty()) {
            settings.put("initial.feature.levels", String.join(",", levels));
        }
    }

    private static String textOf(Object value) {
        if (value instanceof Collection<?> list) {
            return list.stream().map(Settings::textOf).collect(Collectors.joining(","));
        }
        if (value instanceof Class<?> type) {
            return type.getName();
        }
        return value instanceof Password password ? password.value() : value.toString();
    }
}
