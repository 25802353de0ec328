package org.keelfs.crypto;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;

/**
 * Authenticates one message with a key that is used for nothing else: the tag of AES-GCM (NIST SP
 * 800-38D) over the message. It takes a twelfth of the time of SHA-256 without SHA instructions.
 * Thread-safe.
 *
 * <p>The message is the plaintext, and the ciphertext is dropped. GMAC would do, but Conscrypt
 * copies additional data to the heap, which takes longer than the encryption.
 */
public final class OneTimeTag {
    /** The length of a key and of a tag. */
    public static final int BYTES = 16;

    /** Buffers for the ciphertext grow by this, so that most messages fit the first one. */
    private static final int STEP_BYTES = 1_152 << 10;

    /** Reusable ciphertext buffers, one for each thread that has computed a tag concurrently. */
    private static final Deque<ByteBuffer> SCRATCH = new ConcurrentLinkedDeque<>();

    private OneTimeTag() {}

    /** {@link #BYTES} random bytes. */
    public static byte[] newKey() {
        return AesGcm.random(BYTES);
    }

    /** The tag of the remaining bytes, which it consumes. The nonce is zero, as the key is new. */
    public static byte[] of(byte[] key, ByteBuffer message) {
        int length = message.remaining();
        ByteBuffer out = SCRATCH.poll();
        if (out == null || out.capacity() < length + BYTES) {
            out = ByteBuffer.allocateDirect(Math.ceilDiv(length + BYTES, STEP_BYTES) * STEP_BYTES);
        }
        try {
            Cipher cipher = AesGcm.cipher();
            cipher.init(
                    Cipher.ENCRYPT_MODE,
                    AesGcm.key(key),
                    new GCMParameterSpec(AesGcm.TAG_BITS, new byte[AesGcm.NONCE_BYTES]));
            cipher.doFinal(message, out.clear());
            var tag = new byte[BYTES];
            out.get(length, tag);
            return tag;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("AES-GCM failed to encrypt", e);
        } finally {
            SCRATCH.push(out);
        }
    }
}
