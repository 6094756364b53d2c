package shim;

import com.fasterxml.jackson.databind.JsonNode;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import kafka.raft.KafkaRaftManager;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.SharedServer;
import net.bytebuddy.implementation.bind.annotation.AllArguments;
import net.bytebuddy.implementation.bind.annotation.Origin;
import net.bytebuddy.implementation.bind.annotation.RuntimeType;
import net.bytebuddy.implementation.bind.annotation.This;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.server.common.ApiMessageAndVersion;

/** Receives the calls of Kafka's BrokerServer and ControllerServer (see Patches). The two of a combined node have one SharedServer. */
public final class Servers {
    private static final Map<SharedServer, OttlaNode> NODES = new ConcurrentHashMap<>();

    private Servers() { }

    @RuntimeType
    public static Object call(@This Object server, @Origin Method method, @AllArguments Object[] args) throws Exception {
        StandIn standIn = server instanceof BrokerServer broker
            ? broker(nodeOf(broker.sharedServer())) : controller((ControllerServer) server);
        return standIn.call(method, args);
    }

    /** Called for each new controller, with the records that its cluster begins with. */
    public static void bootstrap(SharedServer shared, BootstrapMetadata metadata) {
        if (!anyRuns()) {
            List<OttlaNode> past = NODES.values().stream().filter(OttlaNode::hasStarted).toList();
            past.forEach(OttlaNode::delete);
            NODES.values().removeAll(past);
        }
        nodeOf(shared).beginWith(metadata);
    }

    static boolean anyRuns() {
        return NODES.values().stream().anyMatch(OttlaNode::runs);
    }

    static Stream<OttlaNode> clusterOf(OttlaNode node) {
        return NODES.values().stream().filter(other -> other.clusterId().equals(node.clusterId()));
    }

    private static OttlaNode nodeOf(SharedServer shared) {
        return NODES.computeIfAbsent(shared, key -> {
            OttlaNode node = new OttlaNode(shared);
            StandIn loader = new StandIn().on("lastAppliedOffset", args -> node.ask("quorum").get("appliedEndOffset").asLong() - 1);
            shared.loader_$eq(loader.as(MetadataLoader.class));
            shared.raftManager_$eq(raftManager(node));
            return node;
        });
    }

    @SuppressWarnings("unchecked")
    private static KafkaRaftManager<ApiMessageAndVersion> raftManager(OttlaNode node) {
        StandIn log = new StandIn().on("endOffset", args -> new LogOffsetMetadata(node.ask("quorum").get("logEndOffset").asLong()));
        StandIn client = new StandIn().on("leaderAndEpoch", args -> {
            JsonNode quorum = node.ask("quorum");
            int leaderId = quorum.get("leaderId").asInt();
            return new LeaderAndEpoch(leaderId < 0 ? OptionalInt.empty() : OptionalInt.of(leaderId), quorum.get("epoch").asInt());
        });
        return new StandIn().on("raftLog", args -> log).on("client", args -> client).as(KafkaRaftManager.class);
    }

    private static StandIn broker(OttlaNode node) {
        StandIn.Call port = args -> node.port(((ListenerName) args[0]).value());
        return new StandIn()
            .does("startup", node::start)
            .does("shutdown", () -> stopBroker(node))
            .does("awaitShutdown", node::awaitStop)
            .on("isShutdown", args -> !node.runs())
            .on("brokerState", args -> node.runs() ? BrokerState.RUNNING
                : node.hasStarted() ? BrokerState.SHUTTING_DOWN : BrokerState.NOT_RUNNING)
            .on("boundPort", port)
            .on("socketServer", args -> new StandIn().on("boundPort", port))
            .on("metadataCache", args -> new MetadataView(node).cache())
            .on("replicaManager", args -> new ReplicaView(node).replicaManager())
            .on("logManager", args -> new ReplicaView(node).logManager())
            .on("authorizerPlugin", args -> new AclView(node).plugin())
            .on("groupCoordinator", args -> new StandIn().on("groupMetadataTopicConfigs", none -> offsetsTopicConfig(node)))
            .on("lifecycleManager", args -> new StandIn().on("initialUnfenceFuture", none -> new MetadataView(node).unfenced()))
            .on("dataPlaneRequestProcessor", args -> requestProcessor(node));
    }

    private static StandIn requestProcessor(OttlaNode node) {
        return new StandIn()
            .on("brokerId", args -> node.config().nodeId())
            .on("clusterId", args -> node.clusterId())
            .on("metadataCache", args -> new MetadataView(node).cache())
            .on("authorizerPlugin", args -> new AclView(node).plugin())
            .on("isConsumerGroupProtocolEnabled", args -> node.ask("hasConsumerProtocol").asBoolean());
    }

    private static StandIn controller(ControllerServer server) {
        OttlaNode node = nodeOf(server.sharedServer());
        return new StandIn()
            .does("startup", () -> {
                node.start();
                server.socketServerFirstBoundPortFuture().complete(node.port(node.adminListener()));
            })
            .does("shutdown", node::stop)
            .does("awaitShutdown", node::awaitStop)
            .on("socketServer", args -> new StandIn().on("boundPort", name -> node.port(((ListenerName) name[0]).value())))
            .on("raftManager", args -> server.sharedServer().raftManager())
            .on("authorizerPlugin", args -> new AclView(node).plugin())
            .on("controller", args -> new MetadataView(node).controller());
    }

    /** Kafka's harness can stop the broker of a combined node and keep its controller. A node of Ottla stops as a whole. */
    private static void stopBroker(OttlaNode node) {
        if (node.isController()) {
            if (Thread.currentThread().getName().startsWith("kafka-cluster-test-kit-")) {
                // The harness is closing the cluster, and stops the controllers next.
                return;
            }
            if (clusterOf(node).anyMatch(other -> !other.isController())) {
                throw Results.doesNotApply("needs the broker of a combined node to stop without its controller");
            }
        }
        node.stop();
    }

    /** Tests create __consumer_offsets themselves, with these settings. */
    private static Properties offsetsTopicConfig(OttlaNode node) {
        Properties config = new Properties();
        config.putAll(Map.of("cleanup.policy", "compact", "compression.type", "producer",
            "segment.bytes", node.config().getInt("offsets.topic.segment.bytes").toString()));
        return config;
    }
}
