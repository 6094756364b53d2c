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

/** The settings of a node: those of the test, with the shim's addresses. All other keys keep Ottla's defaults. */
final class Settings {
    private static final String REPLACED = "(advertised\\.)?listeners|log\\.dirs?|metadata\\.log\\.dir"
        + "|controller\\.quorum\\.bootstrap\\.servers";
    /** A test of a plug-in must not pass merely because Ottla ignores the plug-in. */
    private static final String PLUG_INS = ".*\\.policy\\.class\\.name|client\\.quota\\.callback\\.class|remote\\.log\\..*\\.class\\.name"
        + "|listener\\.name\\..*\\.principal\\.builder\\.class";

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
        settings.put("listener.security.protocol.map", node.listeners().stream()
            .map(each -> each.listener() + ":" + each.securityProtocol()).collect(Collectors.joining(",")));
        settings.put("listeners", listeners(node, "127.0.0.1"));
        settings.put("advertised.listeners", listeners(node, "localhost"));
        settings.put("controller.admin.listener.name", node.adminListener());
    }

    private static String listeners(OttlaNode node, String host) {
        return node.listeners().stream().map(Endpoint::listener)
            .map(name -> name + "://" + host + ":" + node.port(name)).collect(Collectors.joining(","));
    }

    /** The levels with which the harness has formatted the cluster. */
    private static void putFeatureLevels(Map<String, String> settings, BootstrapMetadata bootstrap) {
        List<String> levels = new ArrayList<>();
        levels.add("metadata.version=" + bootstrap.metadataVersion().featureLevel());
        for (Feature feature : List.of(Feature.TRANSACTION_VERSION, Feature.GROUP_VERSION, Feature.SHARE_VERSION,
            Feature.STREAMS_VERSION)) {
            int level = bootstrap.featureLevel(feature.featureName());
            if (level != feature.defaultLevel(bootstrap.metadataVersion())) {
                levels.add(feature.featureName() + "=" + level);
            }
        }
        settings.put("initial.feature.levels", String.join(",", levels));
    }

    private static String textOf(Object value) {
        return switch (value) {
            case Collection<?> list -> list.stream().map(Settings::textOf).collect(Collectors.joining(","));
            case Class<?> type -> type.getName();
            case Password password -> password.value();
            default -> value.toString();
        };
    }
}
