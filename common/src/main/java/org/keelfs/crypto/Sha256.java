package org.keelfs.crypto;

import java.security.GeneralSecurityException;
import java.security.MessageDigest;

/**
 * SHA-256 (FIPS 180-4) for many bytes. BoringSSL's is fast from the first byte on, also without C2.
 */
public final class Sha256 {
    /** Bytes of a hash. */
    public static final int BYTES = 32;

    private Sha256() {}

    /** A new digest, for one thread. */
    public static MessageDigest begin() {
        try {
            return AesGcm.NATIVE == null
                    ? MessageDigest.getInstance("SHA-256")
                    : MessageDigest.getInstance("SHA-256", AesGcm.NATIVE);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this JDK lacks SHA-256", e);
        }
    }
}
