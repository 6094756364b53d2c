package suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.dockerjava.api.command.InspectContainerResponse;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.ServerSocket;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;
import ottla.testcontainers.ConfluentKafkaContainer;
import ottla.testcontainers.KafkaContainer;

@Testcontainers
class ContainersTest {
    private static final String LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule required ";

    @Container
    static KafkaContainer kafka = new KafkaContainer("apache/kafka:4.1.0").withEnv("KAFKA_NUM_PARTITIONS", "2").withNodes(3);

    @Test
    void recordsAndCoordinatorsOutliveANode() throws Exception {
        send(kafka.getBootstrapServers(), 1, Map.of());
        int coordinator = kafka.cluster().coordinatorOf("billing");
        kafka.cluster().kill(coordinator);
        assertEquals(1, send(kafka.cluster().bootstrapServers(), 1, Map.of()));
        assertTrue(kafka.cluster().coordinatorOf("billing") != coordinator);
    }

    @Test
    void variablesTurnLoginsOn() throws Exception {
        try (ConfluentKafkaContainer secure = new ConfluentKafkaContainer("confluentinc/cp-kafka:7.9.0").withEnv(Map.of(
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "PLAINTEXT:SASL_PLAINTEXT,BROKER:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL", "PLAIN",
                "KAFKA_LISTENER_NAME_PLAINTEXT_SASL_ENABLED_MECHANISMS", "PLAIN",
                "KAFKA_LISTENER_NAME_BROKER_SASL_ENABLED_MECHANISMS", "PLAIN",
                "KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG", LOGIN + "user_alice=\"sésame\";"))) {
            secure.start();
            assertEquals(0, send(secure.getBootstrapServers(), 0, login("sésame")));
            Exception refused = assertThrows(ExecutionException.class, () -> send(secure.getBootstrapServers(), 0, login("wrong")));
            assertInstanceOf(SaslAuthenticationException.class, refused.getCause());
        }
    }

    @Test
    void theOldClassHasItsFormOfAddressAndAFixedPort() throws Exception {
        int port;
        try (ServerSocket free = new ServerSocket(0)) {
            port = free.getLocalPort();
        }
        var old = new ottla.testcontainers.containers.KafkaContainer("7.4.0").withKraft().withReuse(true).withNetwork(Network.SHARED);
        old.setPortBindings(List.of(port + ":9093"));
        old.start();
        assertEquals("PLAINTEXT://127.0.0.1:" + port, old.getBootstrapServers());
        assertEquals(0, send(old.getHost() + ":" + old.getMappedPort(9093), 0, Map.of()));
        old.stop();
        assertFalse(old.isRunning());
    }

    @Test
    void aPausedContainerRespondsOnlyAfterUnpause() throws Exception {
        try (KafkaContainer own = new KafkaContainer("apache/kafka")) {
            own.start();
            own.getDockerClient().pauseContainerCmd(own.getContainerId()).exec();
            Map<String, Object> impatient = Map.of("max.block.ms", 500, "enable.idempotence", false);
            assertThrows(ExecutionException.class, () -> send(own.getBootstrapServers(), 0, impatient));
            own.getDockerClient().unpauseContainerCmd(own.getContainerId()).exec();
            assertEquals(0, send(own.getBootstrapServers(), 0, Map.of()));
            assertThrows(UnsupportedOperationException.class, () -> own.getDockerClient().pauseContainerCmd("database"));
            Executable kill = () -> own.getDockerClient().killContainerCmd(own.getContainerId());
            assertTrue(assertThrows(UnsupportedOperationException.class, kill).getMessage().contains("cluster().pause(1)"));
        }
    }

    @Test
    void hooksAndSettersWithoutEffectAreNamed() {
        PrintStream before = System.err;
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        System.setErr(new PrintStream(output, true, UTF_8));
        try (KafkaContainer own = new WithHook()) {
            own.setCommand("start.sh");
            own.start();
        } finally {
            System.setErr(before);
        }
        assertEquals(List.of("containerIsStarting", "setCommand"),
                output.toString(UTF_8).lines().filter(line -> line.contains("has no effect")).map(line -> line.split(" ")[1]).toList());
    }

    @Test
    void callsThatNeedAContainerAreRefusedByName() {
        Map<String, Executable> calls = Map.of("withNetworkMode", () -> kafka.withNetworkMode("host"), "getLogs", () -> kafka.getLogs(),
                "execInContainer", () -> kafka.execInContainer("ls"), "withFileSystemBind", () -> kafka.withFileSystemBind("a", "b"),
                "copyFileFromContainer", () -> kafka.copyFileFromContainer("a", "b"), "withCommand", () -> kafka.withCommand("a", "b"));
        calls.forEach((name, call) -> {
            String message = assertThrows(UnsupportedOperationException.class, call).getMessage();
            assertTrue(message.matches(name + " needs a real container.*Ottla's image.*"), message);
        });
    }

    @Test
    void aNetworkIsRefusedIfAnotherContainerCouldUseIt() {
        List<Executable> calls = List.of(() -> new KafkaContainer("apache/kafka").withNetwork(Network.SHARED).withNetworkAliases("kafka"),
                () -> new KafkaContainer("apache/kafka").withNetworkAliases("kafka").withNetwork(Network.SHARED),
                () -> new KafkaContainer("apache/kafka").withNetwork(Network.SHARED).getNetworkAliases());
        for (Executable call : calls) {
            String message = assertThrows(UnsupportedOperationException.class, call).getMessage();
            assertTrue(message.startsWith("withNetwork together with a network alias needs a real container"), message);
        }
    }

    /** Otherwise a chain of calls could not be assigned to a field of Ottla's class. */
    @ParameterizedTest
    @ValueSource(classes = {KafkaContainer.class, ConfluentKafkaContainer.class, ottla.testcontainers.containers.KafkaContainer.class})
    void eachMethodOfAChainIsOverridden(Class<?> type) {
        assertEquals(List.of(), Arrays.stream(type.getMethods())
                .filter(method -> GenericContainer.class.isAssignableFrom(method.getReturnType()) || method.getName().startsWith("with"))
                .filter(method -> !method.getDeclaringClass().getName().startsWith("ottla.")).toList());
    }

    private static Map<String, Object> login(String password) {
        return Map.of("security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "enable.idempotence", false,
                "sasl.jaas.config", LOGIN + "username=\"alice\" password=\"" + password + "\";");
    }

    private static long send(String servers, int partition, Map<String, Object> more) throws Exception {
        Map<String, Object> config = new HashMap<>(more);
        config.put("bootstrap.servers", servers);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            return producer.send(new ProducerRecord<>("orders", partition, "key", "apples")).get().offset();
        }
    }

    private static final class WithHook extends KafkaContainer {
        WithHook() {
            super("apache/kafka");
        }

        @Override
        protected void containerIsStarting(InspectContainerResponse info) {
            copyFileFromContainer("a", "b");
        }
    }
}
