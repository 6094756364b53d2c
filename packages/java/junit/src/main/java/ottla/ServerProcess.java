package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A running {@code ottla start --for-tests}. It ends when its standard input closes, and so with the JVM, however that ends.
 *
 * @param ready  the line that the process prints when it serves
 */
record ServerProcess(Process process, Map<?, ?> ready) {
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);
    /** The flags of the command line, with the options that they come from. */
    private static final Map<String, String> OPTIONS = Map.of("-n", "the number of nodes", "-X", "a broker setting", "--port", "ports",
            "--user", "users", "--host", "host", "--node-id", "firstNodeId");
    private static final Pattern WORD = Pattern.compile("[\\w-]+");

    static ServerProcess start(List<String> options, Map<String, String> variables) {
        List<String> command = new ArrayList<>(Installation.ofThisMachine().command());
        command.addAll(List.of("start", "--for-tests"));
        command.addAll(options);
        ProcessBuilder builder = new ProcessBuilder(command);
        // NODE_OPTIONS and its kin are meant for the user's own Node.
        builder.environment().keySet().removeIf(name -> name.startsWith("NODE_"));
        builder.environment().putAll(variables);
        try {
            Process process = builder.start();
            String line = process.inputReader(UTF_8).readLine();
            if (line == null) {
                String reason = new String(process.getErrorStream().readAllBytes(), UTF_8);
                throw new IllegalStateException("Ottla did not start: " + inJavaWords(reason.strip()));
            }
            // Build tools capture System.err, but not the stream that a child process inherits.
            Thread.ofPlatform().daemon().name("ottla-log")
                    .start(() -> process.errorReader(UTF_8).lines().forEach(text -> System.err.println(text)));
            return new ServerProcess(process, (Map<?, ?>) Json.read(line));
        } catch (IOException e) {
            throw new UncheckedIOException("Ottla did not start: " + e.getMessage()
                    + ". Its Node needs a cache folder from which programs may run (XDG_CACHE_HOME), and on Linux glibc.", e);
        }
    }

    private static String inJavaWords(String message) {
        return WORD.matcher(message).replaceAll(word -> OPTIONS.getOrDefault(word.group(), word.group()));
    }

    void stop() {
        try {
            process.getOutputStream().close();
            if (!process.waitFor(STOP_TIMEOUT)) {
                process.destroyForcibly().waitFor();
            }
        } catch (IOException _) {
            process.destroyForcibly();
        } catch (InterruptedException _) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }
}
