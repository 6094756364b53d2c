package shim;

import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.ArrayDeque;
import java.util.Queue;

/** Lets Node make the keys for the certificates of tests. A JVM without its optimizing compiler takes seconds for each. */
public final class RsaKeys {
    /** A key is used again after this many others, which is more than one test needs. */
    private static final int KEY_COUNT = 24;
    private static final Queue<KeyPair> USED = new ArrayDeque<>();

    private RsaKeys() { }

    public static synchronized KeyPair next() throws Exception {
        KeyPair pair = USED.size() < KEY_COUNT ? generate() : USED.remove();
        USED.add(pair);
        return pair;
    }

    private static KeyPair generate() throws Exception {
        KeyFactory factory = KeyFactory.getInstance("RSA");
        byte[] encoded = Host.ask("rsaKey", Path.of(""), "").binaryValue();
        RSAPrivateCrtKey key = (RSAPrivateCrtKey) factory.generatePrivate(new PKCS8EncodedKeySpec(encoded));
        return new KeyPair(factory.generatePublic(new RSAPublicKeySpec(key.getModulus(), key.getPublicExponent())), key);
    }
}
