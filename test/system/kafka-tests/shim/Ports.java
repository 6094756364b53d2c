package shim;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.apache.kafka.common.utils.Utils;

/**
 * The ports of this JVM's servers: a block on the loopback. It lies below the ports that the system hands out, so no client takes the
 * port of a broker that is down. It also lies below those of `ottla start -n --port 0`, so no server here takes the port of a node
 * that another check has stopped. A socket on the first port of the block keeps other JVMs of the shim out.
 */
public final class Ports {
    private static final int LOWEST = 3_100;
    private static final int END = 8_000;
    private static final int BLOCK_SIZE = 350;
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    private static final ServerSocket CLAIM = claimBlock();
    private static final Set<Integer> GIVEN = ConcurrentHashMap.newKeySet();
    private static int turn;

    private Ports() { }

    /** The address for a server that asks for this port; 0 asks for any. */
    public static InetSocketAddress onLoopback(int port) {
        int chosen = port == 0 ? free() : port;
        GIVEN.add(chosen);
        return new InetSocketAddress(LOOPBACK, chosen);
    }

    /** Fails the test before its client connects to a foreign address. Such a test belongs in never-run.txt. */
    public static void requireOwn(InetSocketAddress address) throws ConnectException {
        if (!LOOPBACK.equals(address.getAddress()) || !GIVEN.contains(address.getPort())) {
            String cause = "the shim has not set up " + address;
            Results.fail(cause);
            throw new ConnectException(cause);
        }
    }

    private static synchronized int free() {
        for (int tries = 0; tries < BLOCK_SIZE; tries++) {
            int port = CLAIM.getLocalPort() + 1 + turn++ % (BLOCK_SIZE - 1);
            Optional<ServerSocket> probe = bind(port);
            if (probe.isPresent()) {
                Utils.closeQuietly(probe.get(), "probe");
                return port;
            }
        }
        throw new IllegalStateException("all ports of the block at " + CLAIM.getLocalPort() + " are in use");
    }

    private static ServerSocket claimBlock() {
        return Stream.iterate(LOWEST, port -> port < END, port -> port + BLOCK_SIZE).flatMap(port -> bind(port).stream()).findFirst()
            .orElseThrow(() -> new IllegalStateException("no block of ports is free: use fewer --jobs"));
    }

    private static Optional<ServerSocket> bind(int port) {
        try {
            return Optional.of(new ServerSocket(port, 1, LOOPBACK));
        } catch (IOException inUse) {
            return Optional.empty();
        }
    }
}
