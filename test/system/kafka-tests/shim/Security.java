package shim;

import java.io.File;
import java.io.OutputStream;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;
import org.apache.kafka.common.utils.Utils;

/** Turns what only a JVM can read into settings, as an operator would: JKS stores, and the JAAS file of the process. */
final class Security {
    private static final String PRINCIPAL_BUILDER = "principal.builder.class";

    private Security() { }

    static void translate(Map<String, String> settings, OttlaNode node) throws Exception {
        settings.remove(PRINCIPAL_BUILDER);
        for (String key : List.copyOf(settings.keySet())) {
            if (key.matches(".*ssl\\.(key|trust)store\\.location")) {
                convertStore(settings, key.substring(0, key.lastIndexOf('.')));
            }
        }
        for (Endpoint listener : node.listeners()) {
            if (listener.securityProtocol().name.startsWith("SASL")) {
                putLogins(settings, listener.listener().toLowerCase(Locale.ROOT));
            }
        }
    }

    /**
     * Tests of the authorizer spare themselves logins by a plug-in that names one user for each plaintext listener.
     * The shim asks the plug-in for these users. Ottla alone decides what they may do.
     */
    static Map<String, Object> principals(OttlaNode node) {
        Class<?> type = node.config().getClass(PRINCIPAL_BUILDER);
        Map<String, Object> principals = new HashMap<>();
        if (type == DefaultKafkaPrincipalBuilder.class) {
            return principals;
        }
        for (Endpoint listener : node.clientListeners()) {
            if (listener.securityProtocol() != SecurityProtocol.PLAINTEXT) {
                throw Results.needs("the plug-in in " + PRINCIPAL_BUILDER);
            }
            KafkaPrincipal principal = ((KafkaPrincipalBuilder) Utils.newInstance(type))
                .build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener.listener()));
            principals.put(listener.listener(), Map.of("type", principal.getPrincipalType(), "name", principal.getName()));
        }
        return principals;
    }

    private static void convertStore(Map<String, String> settings, String store) throws Exception {
        if (!"JKS".equals(settings.getOrDefault(store + ".type", "JKS"))) {
            return;
        }
        String password = settings.get(store + ".password");
        String keyPassword = settings.getOrDefault(store.replaceAll("store$", ".password"), password);
        KeyStore source = KeyStore.getInstance(new File(settings.get(store + ".location")), password.toCharArray());
        KeyStore target = KeyStore.getInstance("PKCS12");
        target.load(null, null);
        for (String alias : Collections.list(source.aliases())) {
            var protection = source.isKeyEntry(alias) ? new KeyStore.PasswordProtection(keyPassword.toCharArray()) : null;
            target.setEntry(alias, source.getEntry(alias, protection), protection);
        }
        Path file = Files.createTempFile("store", ".p12");
        try (OutputStream out = Files.newOutputStream(file)) {
            target.store(out, password.toCharArray());
        }
        settings.put(store + ".location", file.toString());
        settings.put(store + ".type", "PKCS12");
    }

    private static void putLogins(Map<String, String> settings, String listener) {
        AppConfigurationEntry[] entries = Stream.of(listener + ".KafkaServer", "KafkaServer")
            .map(Configuration.getConfiguration()::getAppConfigurationEntry).filter(Objects::nonNull).findFirst()
            .orElse(new AppConfigurationEntry[0]);
        for (AppConfigurationEntry entry : entries) {
            String module = entry.getLoginModuleName();
            Map<String, ?> options = entry.getOptions();
            String mechanism = module.replaceAll(".*\\.|LoginModule", "").toLowerCase(Locale.ROOT);
            if ("scram".equals(mechanism)) {
                // Kafka gets its first user when its storage is formatted.
                settings.put("users", Main.JSON.valueToTree(Map.of(options.get("username"), options.get("password"))).toString());
            } else {
                String text = options.entrySet().stream().map(option -> option.getKey() + "=\"" + option.getValue() + "\"")
                    .collect(Collectors.joining(" ", module + " required ", ";"));
                settings.putIfAbsent("listener.name." + listener + "." + mechanism + ".sasl.jaas.config", text);
            }
        }
    }
}
