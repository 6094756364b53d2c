package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.ConnectException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessTest {
    @Test
    void aKilledJvmLeavesNoProcessAndNoFile(@TempDir Path folder) throws Exception {
        ProcessBuilder builder = Jvm.running(SendAndWait.class, "-Djava.io.tmpdir=" + folder).directory(folder.toFile());
        builder.environment().putAll(Map.of("TMPDIR", folder.toString(), "HOME", folder.toString()));
        Process jvm = builder.start();
        assertEquals("hello", jvm.inputReader().readLine());
        List<ProcessHandle> children = jvm.descendants().toList();
        assertEquals(1, children.size());

        jvm.destroyForcibly();

        // A process that has ended has no command, even if nobody has collected its exit code yet.
        while (children.getFirst().info().command().isPresent()) {
            Thread.sleep(20);
        }
        try (var files = Files.list(folder)) {
            assertEquals(List.of(), files.toList());
        }
    }

    @Test
    void variablesAndProxiesOfTheTestDoNotDisturb() throws Exception {
        try (ServerSocket silent = new ServerSocket(0)) {
            int port = silent.getLocalPort();
            ProcessBuilder builder = Jvm.running(SendAndWait.class, "-Dhttp.proxyHost=127.0.0.1", "-Dhttp.proxyPort=" + port,
                    "-Dhttp.nonProxyHosts=", "-DsocksProxyHost=127.0.0.1", "-DsocksProxyPort=" + port, "-DsocksNonProxyHosts=",
                    "-Duser.language=tr", "-Dfile.encoding=US-ASCII");
            builder.environment().putAll(Map.of("NODE_OPTIONS", "--require ./missing.js", "KAFKA_NUM_PARTITIONS", "many",
                    "KAFKA_LISTENERS", "nonsense", "PATH", "", "http_proxy", "http://127.0.0.1:" + port));
            Process jvm = builder.start();
            try {
                assertEquals("hello", jvm.inputReader().readLine());
            } finally {
                jvm.destroyForcibly();
            }
        }
    }

    @Test
    void aStartThatFailsSaysWhy() {
        ClusterOptions options = ClusterOptions.nodes(1).config("num.partitions", "many");
        String message = assertThrows(IllegalStateException.class, () -> Cluster.start(options)).getMessage();
        assertTrue(message.contains("num.partitions") && message.contains("many"), message);
    }

    @Test
    void aClosedClusterIsNotHandedOutAgain() {
        String closed;
        try (TestKafka kafka = TestKafka.open(ClusterOptions.nodes(1), "first")) {
            closed = kafka.bootstrapServers();
            kafka.cluster().close();
            assertFalse(kafka.cluster().isRunning());
        }
        try (TestKafka kafka = TestKafka.open(ClusterOptions.nodes(1), "second")) {
            assertNotEquals(closed, kafka.bootstrapServers());
        }
    }

    @Test
    void aClusterWithAFixedPortIsSharedAndEndsWithItsLastUser() throws IOException {
        int port;
        try (ServerSocket free = new ServerSocket(0)) {
            port = free.getLocalPort();
        }
        try (TestKafka first = TestKafka.open(ClusterOptions.nodes(1).ports(port), "first")) {
            TestKafka.open(ClusterOptions.nodes(1).ports(port), "second").close();
            assertEquals("127.0.0.1:" + port, first.bootstrapServers());
            assertEquals(List.of(1), first.cluster().nodes());
        }
        assertThrows(ConnectException.class, () -> new Socket("127.0.0.1", port).close());
    }

    static final class SendAndWait {
        public static void main(String[] arguments) throws InterruptedException {
            TestKafka kafka = TestKafka.open(ClusterOptions.nodes(3), "child").within(Duration.ofMinutes(1));
            kafka.send("greetings", "héllo");
            System.out.println(kafka.next("greetings").toString().replace('é', 'e'));
            Thread.currentThread().join(60_000);
        }
    }
}
