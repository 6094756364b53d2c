package shim;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.server.HostedPartition;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/** Stand-ins that read the replicas of one broker. They change nothing. */
record ReplicaView(OttlaNode node) {
    StandIn replicaManager() {
        return new StandIn()
            .on("onlinePartition", args -> partition((TopicPartition) args[0]))
            .on("getPartition", args -> partition((TopicPartition) args[0])
                .<HostedPartition<Partition>>fold(HostedPartition.None::new, HostedPartition.Online::new))
            .on("getPartitionOrException", args -> partition((TopicPartition) args[0]).get())
            .on("getLog", args -> log((TopicPartition) args[0]))
            .on("localLog", args -> log((TopicPartition) args[0]))
            .on("localLogOrException", args -> log((TopicPartition) args[0]).get())
            .on("metadataCache", args -> new MetadataView(node).cache())
            .on("logManager", args -> logManager());
    }

    StandIn logManager() {
        return new StandIn()
            .on("getLog", args -> log((TopicPartition) args[0]))
            .on("liveLogDirs", args -> CollectionConverters.asScala(List.of(node.logDirectory().toFile())));
    }

    private Option<Partition> partition(TopicPartition at) {
        Supplier<JsonNode> state = () -> new MetadataView(node).partition(at.topic(), at.partition()).orElseThrow();
        return ifHeld(at, Partition.class, new StandIn()
            .on("isLeader", args -> replica(at).path("isLeader").asBoolean())
            .on("leaderLogIfLocal", args -> replica(at).path("isLeader").asBoolean() ? log(at) : Option.empty())
            .on("leaderIdIfLocal", args -> Option.when(replica(at).path("isLeader").asBoolean(), node.config()::nodeId))
            .on("log", args -> log(at))
            .on("localLogOrException", args -> log(at).get())
            .on("getLeaderEpoch", args -> replica(at).get("leaderEpoch").asInt())
            .on("leaderReplicaIdOpt", args -> Option.apply(state.get().get("leader").asInt()))
            .on("inSyncReplicaIds", args -> CollectionConverters.asScala(MetadataView.ids(state.get().get("isr"))).toSet()));
    }

    private Option<UnifiedLog> log(TopicPartition at) {
        StandIn log = new StandIn()
            .on("numberOfSegments", args -> replica(at).get("segmentCount").asInt())
            .on("dir", args -> node.logDirectory().resolve(replica(at).get("folderName").asText()).toFile());
        for (String field : List.of("logStartOffset", "logEndOffset", "highWatermark", "lastStableOffset", "size")) {
            log.on(field, args -> replica(at).get(field).asLong());
        }
        return ifHeld(at, UnifiedLog.class, log);
    }

    private <T> Option<T> ifHeld(TopicPartition at, Class<T> type, StandIn standIn) {
        return replica(at).isObject() ? Option.apply(standIn.as(type)) : Option.empty();
    }

    private JsonNode replica(TopicPartition at) {
        return node.ask("replica", Map.of("topic", at.topic(), "partition", at.partition()));
    }
}
