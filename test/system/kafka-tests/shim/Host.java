package shim;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/** The process of host.ts, in which all nodes of this JVM run. */
final class Host {
    private static final Map<Integer, CompletableFuture<JsonNode>> WAITING = new ConcurrentHashMap<>();
    private static final AtomicInteger NEXT_ID = new AtomicInteger();
    private static final int TIMEOUT_SECONDS = 90;
    private static PrintStream requests;

    private Host() { }

    static void start() throws IOException {
        Process process = new ProcessBuilder(System.getProperty("shim.node"), System.getProperty("shim.host"))
            .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        requests = new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8);
        new Thread(() -> read(process), "ottla-host").start();
    }

    /** Calls an operation for the node with this data directory. */
    static JsonNode ask(String operation, Path directory, Object argument) {
        int id = NEXT_ID.incrementAndGet();
        CompletableFuture<JsonNode> future = new CompletableFuture<>();
        WAITING.put(id, future);
        Object request = Map.of("id", id, "operation", operation, "directory", directory.toString(), "argument", argument);
        requests.println(Main.JSON.valueToTree(request).toString());
        try {
            JsonNode response = future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            if (response.has("error")) {
                throw new IllegalStateException("Ottla: " + response.get("error").asText());
            }
            return response.path("result");
        } catch (InterruptedException | ExecutionException | TimeoutException error) {
            throw new IllegalStateException("Ottla has not finished the operation " + operation, error);
        }
    }

    private static void read(Process process) {
        try (MappingIterator<JsonNode> lines = Main.JSON.readerFor(JsonNode.class).readValues(process.getInputStream())) {
            lines.forEachRemaining(line -> {
                if (line.has("failure")) {
                    Results.fail(line.get("failure").asText());
                } else {
                    WAITING.remove(line.get("id").asInt()).complete(line);
                }
            });
        } catch (IOException error) {
            error.printStackTrace();
        } finally {
            // The runner reports the class as broken, and starts another JVM.
            Runtime.getRuntime().halt(1);
        }
    }
}
