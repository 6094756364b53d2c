// Kafka Streams with processing.guarantee=exactly_once_v2: counts the records of each key and writes every count. Runs until it is killed.
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;

public class ExactlyOnceCount {
    /**
     * @param args addresses of brokers, topic to read, topic to write, folder for the state, group protocol (classic or streams).
     *     The application has the name of the written topic
     */
    public static void main(String[] args) {
        Properties config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("application.id", args[2]);
        config.put("state.dir", args[3]);
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("commit.interval.ms", 200);
        config.put("statestore.cache.max.bytes", 0);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("group.protocol", args[4]);
        boolean isClassic = args[4].equals("classic");
        if (isClassic) {
            config.put("consumer.session.timeout.ms", 6000);
            config.put("consumer.heartbeat.interval.ms", 500);
        }
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> records = builder.stream(args[1]);
        // Grouping by a new key needs a repartition topic.
        KGroupedStream<String, String> groups = isClassic ? records.groupByKey() : records.groupBy((key, value) -> key);
        groups.count().toStream().mapValues(String::valueOf).to(args[2]);
        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> {
            System.out.println("new thread after " + error);
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.start();
    }
}
