package shim;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.LeaderRecoveryState;
import org.apache.kafka.test.TestCondition;
import org.apache.kafka.test.TestUtils;

/** Stand-ins that read the metadata image of one node. */
record MetadataView(OttlaNode node) {
    StandIn cache() {
        return new StandIn()
            .on("contains", args -> (args[0] instanceof TopicPartition at ? partition(at.topic(), at.partition()) : topic(args[0]))
                .isPresent())
            .on("numPartitions", args -> topic(args[0]).map(topic -> topic.get("partitions").size()))
            .on("getTopicId", args -> topicIds().getOrDefault(args[0], Uuid.ZERO_UUID))
            .on("getAllTopics", args -> topicIds().keySet())
            .on("topicConfig", args -> Main.JSON.convertValue(node.ask("topicConfig", args[0]), Properties.class))
            .on("getLeaderAndIsr", args -> partition(args[0], args[1]).map(MetadataView::leaderAndIsr))
            .on("hasAliveBroker", args -> liveBrokers().contains(args[0]))
            .on("getAliveBrokerNodes", args -> List.copyOf(endpoints(args[0]).values()))
            .on("getAliveBrokerNode", args -> Optional.ofNullable(endpoints(args[1]).get(args[0])))
            .on("getPartitionLeaderEndpoint", args -> partition(args[0], args[1])
                .map(state -> endpoints(args[2]).getOrDefault(state.get("leader").asInt(), Node.noNode())))
            .on("getPartitionReplicaEndpoints", args -> replicaEndpoints((TopicPartition) args[0], args[1]));
    }

    StandIn controller() {
        return new StandIn()
            .on("isActive", args -> node.ask("quorum").get("isLeader").asBoolean())
            .on("waitForReadyBrokers", args -> await(() -> liveBrokers().size() >= (int) args[0]))
            .on("findAllTopicIds", args -> CompletableFuture.completedFuture(topicIds()))
            .on("findTopicIds", args -> CompletableFuture.completedFuture(topicIds().entrySet().stream()
                .filter(topic -> ((Collection<?>) args[1]).contains(topic.getKey()))
                .collect(Collectors.toMap(Map.Entry::getKey, topic -> ResultOrError.of(topic.getValue())))));
    }

    CompletableFuture<Void> unfenced() throws InterruptedException {
        return await(() -> liveBrokers().contains(node.config().nodeId()));
    }

    Optional<JsonNode> partition(Object topic, Object index) {
        return topic(topic).map(found -> found.get("partitions").get((int) index));
    }

    static List<Integer> ids(JsonNode array) {
        return List.of(Main.JSON.convertValue(array, Integer[].class));
    }

    private Optional<JsonNode> topic(Object name) {
        return Optional.of(node.ask("topic", name)).filter(JsonNode::isObject);
    }

    private Map<String, Uuid> topicIds() {
        return node.ask("topicIds").properties().stream()
            .collect(Collectors.toMap(Map.Entry::getKey, topic -> Uuid.fromString(topic.getValue().asText())));
    }

    private List<Integer> liveBrokers() {
        return ids(node.ask("liveBrokers"));
    }

    private Map<Integer, Node> endpoints(Object listener) {
        Map<Integer, Node> endpoints = new TreeMap<>();
        for (JsonNode each : node.ask("endpoints", ((ListenerName) listener).value())) {
            int id = each.get("nodeId").asInt();
            endpoints.put(id, new Node(id, each.get("host").asText(), each.get("port").asInt(), each.get("rack").textValue()));
        }
        return endpoints;
    }

    private Map<Integer, Node> replicaEndpoints(TopicPartition at, Object listener) {
        Map<Integer, Node> endpoints = endpoints(listener);
        endpoints.keySet().retainAll(partition(at.topic(), at.partition()).map(state -> ids(state.get("replicas"))).orElse(List.of()));
        return endpoints;
    }

    private static LeaderAndIsr leaderAndIsr(JsonNode state) {
        return new LeaderAndIsr(state.get("leader").asInt(), state.get("leaderEpoch").asInt(), ids(state.get("isr")),
            LeaderRecoveryState.RECOVERED, state.get("partitionEpoch").asInt());
    }

    private static CompletableFuture<Void> await(TestCondition condition) throws InterruptedException {
        TestUtils.waitForCondition(condition, "brokers are still fenced");
        return CompletableFuture.completedFuture(null);
    }
}
