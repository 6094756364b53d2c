// Measures how long partitions take to reach their new readers in a group with the consumer protocol (KIP-848). Four consumers with
// default settings run in one process. In each round the oldest one leaves and a new one joins, each at a random moment.
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class Members {
    static final int MEMBERS = 4;
    static volatile Throwable failure;

    static final class Member extends Thread {
        final Set<TopicPartition> owned = ConcurrentHashMap.newKeySet();
        final String bootstrap, topic;
        volatile boolean over;

        Member(String bootstrap, String topic) {
            this.bootstrap = bootstrap;
            this.topic = topic;
            setDaemon(true);
            start();
        }

        @Override public void run() {
            Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "group.protocol", "consumer");
            try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
                    @Override public void onPartitionsRevoked(Collection<TopicPartition> gone) {
                        owned.removeAll(gone);
                    }
                    @Override public void onPartitionsAssigned(Collection<TopicPartition> added) {
                        owned.addAll(added);
                    }
                });
                while (!over) {
                    consumer.poll(Duration.ofMillis(20));
                }
            } catch (Throwable error) {
                failure = error;
            }
        }
    }

    /** Returns the milliseconds until each member owns an equal share of the partitions. */
    static double even(Collection<Member> members, int partitions) throws Exception {
        for (long from = System.nanoTime(); ; Thread.sleep(2)) {
            if (failure != null) {
                throw new Exception(failure);
            }
            double ms = (System.nanoTime() - from) / 1e6;
            if (members.stream().allMatch(member -> member.owned.size() == partitions / members.size())) {
                return ms;
            }
            if (ms > 60_000) {
                throw new Exception("the partitions are not shared out after a minute");
            }
        }
    }

    static void pause() throws InterruptedException {
        Thread.sleep(ThreadLocalRandom.current().nextInt(300, 1300));
    }

    public static void main(String[] args) throws Exception {
        String bootstrap = args[0], topic = args[1];
        int partitions = Integer.parseInt(args[2]), rounds = Integer.parseInt(args[3]);
        Deque<Member> members = new ArrayDeque<>();
        for (int i = 0; i < MEMBERS; i++) {
            members.add(new Member(bootstrap, topic));
        }
        even(members, partitions);
        for (int round = 0; round < rounds; round++) {
            pause();
            members.remove().over = true;
            double leave = even(members, partitions);
            pause();
            members.add(new Member(bootstrap, topic));
            double join = even(members, partitions);
            System.out.printf(Locale.ROOT, "{\"leave\":%.1f,\"join\":%.1f}%n", leave, join);
        }
        for (Member member : members) {
            member.over = true;
        }
        for (Member member : members) {
            member.join();
        }
    }
}
