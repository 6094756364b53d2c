package shim;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.test.api.ClusterTemplate;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTests;
import org.apache.kafka.common.utils.Exit;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs one class for each line of JSON on the standard input. worker.ts is the other side. */
public final class Main {
    static final ObjectMapper JSON = new ObjectMapper();

    /** `only` and `never` are regular expressions for the names of methods. `config` holds defaults for Ottla's nodes. */
    record Job(String name, String only, String never, Map<String, String> config, String log) { }

    private static volatile Job job;

    private Main() { }

    static Job job() {
        return job;
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = System.out;
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.setIn(InputStream.nullInputStream());
        boolean onOttla = System.getProperty("shim.host") != null;
        if (onOttla) {
            Host.start();
        }
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            job = JSON.readValue(line, Job.class);
            try (PrintStream log = new PrintStream(new FileOutputStream(job.log(), true), true)) {
                System.setOut(log);
                System.setErr(log);
                forbidExit();
                run(Class.forName(job.name(), false, Main.class.getClassLoader()), new Results(out, log));
            }
            Thread.interrupted();
            boolean isClean = !hasClients() && !Servers.anyRuns();
            out.println(JSON.writeValueAsString(Map.of("isClean", isClean)));
        }
        Runtime.getRuntime().halt(0);
    }

    /** A tool that fails would end the JVM, and with it the other tests of its class. */
    public static void forbidExit() {
        Exit.setExitProcedure((status, message) -> {
            throw new IllegalStateException("a tool has exited with status " + status);
        });
    }

    private static void run(Class<?> type, Results results) {
        // Beside tests that ask for a cluster, a class may have unit tests. They would pass without any broker.
        boolean asksForClusters = !ReflectionSupport.findMethods(type, Main::asksForCluster, HierarchyTraversalMode.TOP_DOWN).isEmpty();
        PostDiscoveryFilter filter = test -> FilterResult.includedIf(!(test.getSource().orElse(null) instanceof MethodSource source)
            || isWanted(source.getMethodName()) && (!asksForClusters || asksForCluster(source.getJavaMethod())));
        // Kafka's own filter takes its orders from Gradle.
        LauncherConfig config = LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build();
        LauncherFactory.create(config).execute(LauncherDiscoveryRequestBuilder.request()
            .selectors(DiscoverySelectors.selectClass(type)).filters(filter)
            .configurationParameter("junit.jupiter.execution.timeout.default", "600s").build(), results);
    }

    private static boolean isWanted(String method) {
        return method.matches(job.only()) && !method.matches(job.never());
    }

    private static boolean asksForCluster(Method method) {
        return Stream.of(ClusterTest.class, ClusterTests.class, ClusterTemplate.class).anyMatch(method::isAnnotationPresent);
    }

    private static boolean hasClients() {
        return Thread.getAllStackTraces().keySet().stream().anyMatch(thread -> thread.getName()
            .matches("kafka-(producer|admin|coordinator).*|consumer_background.*|.*StreamThread.*"));
    }
}
