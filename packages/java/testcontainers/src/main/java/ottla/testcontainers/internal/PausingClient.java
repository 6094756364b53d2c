package ottla.testcontainers.internal;

import com.github.dockerjava.api.DockerClient;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import ottla.Cluster;

/** A client of Docker for the usual outage test: it pauses and unpauses the brokers of one container, and refuses everything else. */
public final class PausingClient {
    private PausingClient() {
    }

    /** Returns the client for a container, whose id changes with each start. */
    public static DockerClient of(StandIn standIn, Supplier<String> containerId) {
        return proxy(DockerClient.class, (client, method, arguments) -> {
            BiConsumer<Cluster, Integer> action = switch (method.getName()) {
                case "pauseContainerCmd" -> Cluster::pause;
                case "unpauseContainerCmd" -> Cluster::resume;
                default -> throw refusal(method.getName());
            };
            Cluster cluster = standIn.cluster();
            if (!containerId.get().equals(arguments[0])) {
                throw refusal(method.getName() + " for another container");
            }
            return proxy(method.getReturnType(), (command, call, none) -> {
                if (!"exec".equals(call.getName())) {
                    throw refusal(method.getName() + "()." + call.getName());
                }
                cluster.nodes().forEach(node -> action.accept(cluster, node));
                return null;
            });
        });
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        InvocationHandler whole = (self, method, arguments) -> switch (method.getName()) {
            case "close" -> null;
            case "equals" -> self == arguments[0];
            case "hashCode" -> System.identityHashCode(self);
            case "toString" -> "Ottla's " + type.getSimpleName();
            default -> handler.invoke(self, method, arguments);
        };
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, whole));
    }

    private static UnsupportedOperationException refusal(String call) {
        return StandIn.needsContainer("getDockerClient()." + call);
    }
}
