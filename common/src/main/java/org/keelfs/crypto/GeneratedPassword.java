package org.keelfs.crypto;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Base64;

/**
 * A random password that Keelfs generated for a volume: {@code keelfs-key-}, then 32 random bytes
 * and 4 bytes of their checksum, in base64url (RFC 4648).
 *
 * <p>{@link Keyring} assumes that a password of this form is random. The checksum prevents a
 * password that a user made up from having this form.
 */
public final class GeneratedPassword {
    private static final byte[] PREFIX = Labels.of("keelfs-key-");
    private static final byte[] CHECKSUM = Labels.of("keelfs password checksum");
    private static final int RANDOM_BYTES = 32;
    private static final int CHECKSUM_BYTES = 4;

    private GeneratedPassword() {}

    /** Makes a password. */
    public static String random() {
        byte[] random = new byte[RANDOM_BYTES];
        new SecureRandom().nextBytes(random);
        byte[] both =
                ByteBuffer.allocate(RANDOM_BYTES + CHECKSUM_BYTES)
                        .put(random)
                        .put(checksum(random))
                        .array();
        return new String(PREFIX, StandardCharsets.US_ASCII)
                + Base64.getUrlEncoder().encodeToString(both);
    }

    /** Whether {@link #random} made this password. */
    static boolean matches(byte[] password) {
        if (!Arrays.equals(
                PREFIX, Arrays.copyOf(password, Math.min(PREFIX.length, password.length)))) {
            return false;
        }
        try {
            byte[] encoded = Arrays.copyOfRange(password, PREFIX.length, password.length);
            byte[] both = Base64.getUrlDecoder().decode(encoded);
            byte[] random = Arrays.copyOf(both, RANDOM_BYTES);
            return both.length == RANDOM_BYTES + CHECKSUM_BYTES
                    && Arrays.equals(
                            checksum(random), Arrays.copyOfRange(both, RANDOM_BYTES, both.length));
        } catch (IllegalArgumentException _) {
            return false; // Not valid base64url.
        }
    }

    private static byte[] checksum(byte[] random) {
        return Arrays.copyOf(Hkdf.derive(new byte[0], random, CHECKSUM), CHECKSUM_BYTES);
    }
}
