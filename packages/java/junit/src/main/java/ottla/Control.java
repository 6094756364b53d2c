package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.util.Map;

/**
 * Calls the control API, and turns its errors into exceptions.
 *
 * <p>It speaks HTTP/1.0 on a plain channel. Unlike the JDK's HTTP clients, a channel needs no time to load, ignores the proxy settings
 * of the JVM, and gives way to the interrupt of JUnit's {@code @Timeout}. The server limits the time of every call.
 */
record Control(URI address) {
    Map<?, ?> post(String path, Object... namesAndValues) {
        return (Map<?, ?>) call("POST", path, Json.object(namesAndValues));
    }

    Object call(String method, String path, Map<String, Object> body) {
        String response = exchange(method, path, body == null ? "" : Json.write(body));
        Object answer = Json.read(response.substring(response.indexOf("\r\n\r\n")));
        if (response.startsWith("2", "HTTP/1.1 ".length())) {
            return answer;
        }
        Map<?, ?> failure = (Map<?, ?>) answer;
        String message = (String) failure.get("error");
        switch (String.valueOf(failure.get("kind"))) {
            case "assertion", "timeout" -> throw new AssertionError(message);
            case "input" -> throw new IllegalArgumentException(message);
            case "kafka" -> throw new KafkaErrorException(message, (String) failure.get("code"));
            case "unsupported" -> throw new RealKafkaException(message);
            default -> throw new IllegalStateException(message);
        }
    }

    private String exchange(String method, String path, String body) {
        String request = method + " " + path + " HTTP/1.0\r\nHost: " + address.getAuthority()
                + "\r\nContent-Type: application/json\r\nContent-Length: " + body.getBytes(UTF_8).length + "\r\n\r\n" + body;
        try (SocketChannel channel = SocketChannel.open(new InetSocketAddress(address.getHost(), address.getPort()))) {
            try {
                Channels.newOutputStream(channel).write(request.getBytes(UTF_8));
            } catch (IOException e) {
                // The server refuses a body that is too large before it has read all. Its answer says so.
                System.getLogger("ottla").log(System.Logger.Level.DEBUG, "The request was cut short.", e);
            }
            String response = new String(Channels.newInputStream(channel).readAllBytes(), UTF_8);
            if (response.isEmpty()) {
                throw new IOException("The connection ended without a response.");
            }
            return response;
        } catch (IOException e) {
            String cause = Thread.currentThread().isInterrupted() ? "the thread was interrupted" : "its process has ended";
            throw new UncheckedIOException("Ottla did not respond to " + method + " " + path + ": " + cause + ".", e);
        }
    }
}
