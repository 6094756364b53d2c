package suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import ottla.testcontainers.ConfluentKafkaContainer;
import ottla.testcontainers.KafkaContainer;

/** Runs a JVM whose DOCKER_HOST is a listener of this test. */
class WithoutDockerTest {
    /** The reason that Testcontainers gives. Its own condition would find the Docker of a developer's machine. */
    private static final String NO_DOCKER = "disabledWithoutDocker is true and Docker is not available";

    @TempDir
    Path folder;

    @Test
    void ottlasClassesNeverAskDockerAndANeedlessSkipGetsAWarning() throws Exception {
        assertFalse(asksDocker(Ours.class));
        String output = Files.readString(folder.resolve("output"), UTF_8);
        assertEquals(3, output.lines().filter(line -> line.startsWith("Ottla in the place of ")).count(), output);
        assertFalse(output.contains("has no effect"), output);
        assertTrue(output.contains("OnlyKafka was SKIPPED") && !output.contains("WithDatabase"), output);
    }

    @Test
    void theListenerNoticesTestcontainersOwnClass() throws Exception {
        assertTrue(asksDocker(Theirs.class));
    }

    private boolean asksDocker(Class<?> main) throws Exception {
        try (ServerSocketChannel docker = ServerSocketChannel.open().bind(new InetSocketAddress("127.0.0.1", 0))) {
            docker.configureBlocking(false);
            ProcessBuilder jvm = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-XX:TieredStopAtLevel=1", "-Duser.home=" + folder, "-cp", System.getProperty("java.class.path"), main.getName());
            jvm.environment().put("DOCKER_HOST", "tcp://127.0.0.1:" + docker.socket().getLocalPort());
            Process process = jvm.redirectErrorStream(true).redirectOutput(folder.resolve("output").toFile()).start();
            boolean hasEnded = false;
            while (!hasEnded) {
                hasEnded = process.waitFor(20, TimeUnit.MILLISECONDS);
                if (docker.accept() != null) {
                    process.destroyForcibly().waitFor();
                    return true;
                }
            }
            return false;
        }
    }

    static final class Ours {
        public static void main(String[] arguments) {
            List<GenericContainer<?>> all = List.of(new KafkaContainer("apache/kafka"), new ConfluentKafkaContainer("any/image:1"),
                    new ottla.testcontainers.containers.KafkaContainer());
            for (GenericContainer<?> each : all) {
                each.withNetwork(Network.newNetwork()).start();
                System.out.println(each + each.getDockerImageName() + each.getHost() + each.getFirstMappedPort() + each.isRunning());
                each.close();
            }
            LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request()
                    .selectors(selectClass(OnlyKafka.class), selectClass(WithDatabase.class)).build());
        }
    }

    static final class Theirs {
        public static void main(String[] arguments) {
            new org.testcontainers.kafka.KafkaContainer("apache/kafka").getHost();
        }
    }

    @Disabled(NO_DOCKER)
    static class OnlyKafka {
        KafkaContainer kafka;

        @Test
        void runs() {
            assertTrue(kafka.isRunning());
        }
    }

    @Disabled(NO_DOCKER)
    static class WithDatabase extends OnlyKafka {
        GenericContainer<?> database;
    }
}
