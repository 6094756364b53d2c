package shop;

import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.Stores;

/** Counts the orders of each customer. With at_least_once, the count after a crash includes orders that are read again. */
public final class CountsTwice {
    private CountsTwice() {
    }

    public static void main(String[] args) {
        var builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String()))
            .groupByKey()
            // A store on disk would outlive the cluster of its experiment.
            .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
            .toStream()
            .to("order-counts", Produced.with(Serdes.String(), Serdes.Long()));

        var config = new Properties();
        config.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 1000);
        AtLeastOnceStreams.start(builder, config);
    }
}
