package shim;

import static net.bytebuddy.matcher.ElementMatchers.isConstructor;
import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.isPublic;
import static net.bytebuddy.matcher.ElementMatchers.isStatic;
import static net.bytebuddy.matcher.ElementMatchers.nameMatches;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.not;

import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.security.KeyPair;
import java.util.Set;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.QuorumTestHarness$;
import kafka.server.SharedServer;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.description.method.MethodDescription;
import net.bytebuddy.dynamic.DynamicType;
import net.bytebuddy.implementation.MethodDelegation;
import net.bytebuddy.implementation.StubMethod;
import net.bytebuddy.matcher.ElementMatcher;
import org.apache.kafka.common.network.Selector;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.Type;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.connect.runtime.WorkerConfig;
import org.apache.kafka.connect.runtime.isolation.PluginDiscoveryMode;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.ServerSocketFactory;
import org.apache.kafka.test.TestSslUtils;

/**
 * Writes changed copies of a few classes of Kafka's servers and harness, which go first on the class path. No test class is changed.
 * The folder `both` is for all runs. With the folder `ottla`, Kafka's harness starts Ottla's nodes in place of its own servers.
 */
public final class Patches {
    /** Methods of the servers that only return what their constructors were given, and those of Scala and of logging. */
    private static final String KEPT = "sharedServer|config|time|clusterId|bootstrapMetadata|socketServerFirstBoundPortFuture"
        + "|lock|logContext|logIdent|logger|loggerName|NumFetchSessionCacheShards|.*\\$.*";

    private Patches() { }

    public static void main(String[] args) throws Exception {
        File both = new File(args[0], "both");
        save(both, advised(ServerSocketFactory.INSTANCE.getClass(), named("openServerSocket"), Listen.class));
        save(both, advised(Selector.class, named("doConnect"), Connect.class));
        save(both, advised(ClusterConfig.class, named("clusterTypes"), Layouts.class));
        save(both, advised(Exit.class, named("resetExitProcedure"), NoExit.class));
        // Otherwise each worker of Connect scans all jars for plug-ins, which takes longer than most tests.
        save(both, advised(WorkerConfig.class, named("pluginDiscovery"), NoScan.class));
        // A JVM runs many classes. A client's thread that one failed test leaves behind must not fail the later ones.
        save(both, new ByteBuddy().redefine(QuorumTestHarness$.class)
            .method(named("verifyNoUnexpectedThreads")).intercept(StubMethod.INSTANCE));

        File ottla = new File(args[0], "ottla");
        save(ottla, advised(TestSslUtils.class, named("generateKeyPair"), NewKey.class));
        save(ottla, redirected(BrokerServer.class));
        save(ottla, redirected(ControllerServer.class).visit(Advice.to(NewController.class).on(isConstructor())));
    }

    private static DynamicType.Builder<?> advised(Class<?> type, ElementMatcher<? super MethodDescription> method, Class<?> advice) {
        return new ByteBuddy().redefine(type).visit(Advice.to(advice).on(method));
    }

    private static DynamicType.Builder<?> redirected(Class<?> server) {
        return new ByteBuddy().redefine(server)
            .method(isDeclaredBy(server).and(isPublic()).and(not(isStatic())).and(not(nameMatches(KEPT))))
            .intercept(MethodDelegation.withDefaultConfiguration().filter(named("call")).to(Servers.class));
    }

    private static void save(File folder, DynamicType.Builder<?> type) throws IOException {
        type.make().saveIn(folder);
    }

    static final class Listen {
        @Advice.OnMethodEnter
        static void enter(@Advice.Argument(value = 1, readOnly = false) InetSocketAddress address) {
            address = Ports.onLoopback(address.getPort());
        }
    }

    static final class Connect {
        @Advice.OnMethodEnter
        static void enter(@Advice.Argument(1) InetSocketAddress address) throws IOException {
            Ports.requireOwn(address);
        }
    }

    static final class Layouts {
        @Advice.OnMethodExit
        static void exit(@Advice.Return(readOnly = false) Set<Type> types) {
            if (types.size() > 1 && System.getProperty("shim.layout") != null) {
                types = Set.of(Type.valueOf(System.getProperty("shim.layout")));
            }
        }
    }

    static final class NoExit {
        @Advice.OnMethodExit
        static void exit() {
            Main.forbidExit();
        }
    }

    static final class NoScan {
        @Advice.OnMethodExit
        static void exit(@Advice.Return(readOnly = false) PluginDiscoveryMode mode) {
            mode = PluginDiscoveryMode.SERVICE_LOAD;
        }
    }

    static final class NewKey {
        @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
        static KeyPair enter(@Advice.Argument(0) String algorithm) throws Exception {
            return "RSA".equals(algorithm) ? RsaKeys.next() : null;
        }

        @Advice.OnMethodExit
        static void exit(@Advice.Enter KeyPair made, @Advice.Return(readOnly = false) KeyPair result) {
            result = made == null ? result : made;
        }
    }

    static final class NewController {
        @Advice.OnMethodExit
        static void exit(@Advice.Argument(0) SharedServer shared, @Advice.Argument(2) BootstrapMetadata metadata) {
            Servers.bootstrap(shared, metadata);
        }
    }
}
