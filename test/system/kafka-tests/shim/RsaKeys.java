package shim;

import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPublicKeySpec;

/** Lets Node make the keys for the certificates of tests. A JVM without its optimizing compiler takes seconds for each. */
public final class RsaKeys {
    private RsaKeys() { }

    public static KeyPair generate() throws Exception {
        KeyFactory factory = KeyFactory.getInstance("RSA");
        byte[] encoded = Host.ask("rsaKey", Path.of(""), "").binaryValue();
        RSAPrivateCrtKey key = (RSAPrivateCrtKey) factory.generatePrivate(new PKCS8EncodedKeySpec(encoded));
        return new KeyPair(factory.generatePublic(new RSAPublicKeySpec(key.getModulus(), key.getPublicExponent())), key);
    }
}
