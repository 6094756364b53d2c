package shop;

import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

/** Kafka Streams has exactly-once processing, but its default is at_least_once. */
public final class AtLeastOnceStreams {
    private AtLeastOnceStreams() {
    }

    public static void main(String[] args) {
        var builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String()))
            .mapValues(Shop::invoiceFor)
            .to("invoices", Produced.with(Serdes.String(), Serdes.String()));
        start(builder, new Properties());
    }

    static void start(StreamsBuilder builder, Properties config) {
        config.put(StreamsConfig.APPLICATION_ID_CONFIG, "billing");
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, Shop.BROKERS);
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, Shop.REPAIRED ? StreamsConfig.EXACTLY_ONCE_V2 : StreamsConfig.AT_LEAST_ONCE);

        var streams = new KafkaStreams(builder.build(), config);
        // After an error Kafka Streams stops its threads. The program must end too, so that its supervisor starts it again.
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
