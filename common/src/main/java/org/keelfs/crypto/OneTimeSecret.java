package org.keelfs.crypto;

import java.security.SecureRandom;
import java.util.Arrays;
import javax.crypto.AEADBadTagException;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * A random secret that an administrator hands to another host. Two values are derived from it with
 * HKDF: a proof of possession, and a key that encrypts data for the holder.
 */
public final class OneTimeSecret {
    /** Length of the secret. 128 bits cannot be guessed. */
    public static final int BYTES = 16;

    private static final byte[] NO_SALT = {};
    private static final byte[] PROOF = Labels.of("keelfs invitation proof");
    private static final byte[] CONTENT = Labels.of("keelfs invitation content");

    private final byte[] secret;

    /**
     * @param secret {@link #BYTES} bytes of a secret that was made earlier
     */
    public OneTimeSecret(byte[] secret) {
        this.secret = secret.clone();
    }

    /** A new secret. */
    public static OneTimeSecret random() {
        byte[] secret = new byte[BYTES];
        new SecureRandom().nextBytes(secret);
        return new OneTimeSecret(secret);
    }

    public byte[] bytes() {
        return secret.clone();
    }

    /**
     * Returns 32 bytes that only a holder of the secret can compute. They do not reveal the secret.
     */
    public byte[] proof() {
        return Hkdf.derive(NO_SALT, secret, PROOF);
    }

    /** Encrypts a text for the holder of the secret. */
    public byte[] encrypt(byte[] text) {
        byte[] nonce = new byte[AesGcm.NONCE_BYTES];
        new SecureRandom().nextBytes(nonce);
        byte[] encrypted = AesGcm.encrypt(AesGcm.key(contentKey()), nonce, CONTENT, text);
        byte[] both = Arrays.copyOf(nonce, nonce.length + encrypted.length);
        System.arraycopy(encrypted, 0, both, nonce.length, encrypted.length);
        return both;
    }

    /** Reverses {@link #encrypt}. EKEYREJECTED when the text was encrypted under another secret. */
    public byte[] decrypt(byte[] encrypted) {
        try {
            if (encrypted.length < AesGcm.NONCE_BYTES + AesGcm.TAG_BYTES) {
                throw new AEADBadTagException("too short");
            }
            return AesGcm.decrypt(
                    AesGcm.key(contentKey()),
                    Arrays.copyOf(encrypted, AesGcm.NONCE_BYTES),
                    CONTENT,
                    Arrays.copyOfRange(encrypted, AesGcm.NONCE_BYTES, encrypted.length));
        } catch (AEADBadTagException e) {
            throw new FsException(Errno.EKEYREJECTED, "encrypted under another secret", e);
        }
    }

    private byte[] contentKey() {
        return Hkdf.derive(NO_SALT, secret, CONTENT);
    }
}
