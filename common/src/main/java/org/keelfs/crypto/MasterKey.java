package org.keelfs.crypto;

import java.util.Arrays;
import java.util.List;
import javax.crypto.AEADBadTagException;
import javax.crypto.SecretKey;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * The key of a volume, 32 bytes. Only clients have it. A key derived from it encrypts the keys of
 * the chunks.
 *
 * <pre>
 * wrapped chunk key: offset size
 *                         0    1  version, 1
 *                         1   12  nonce
 *                        13   32  encrypted key
 *                        45   16  tag
 * </pre>
 */
public final class MasterKey {
    static final int BYTES = 32;

    /** Length of a wrapped chunk key. */
    public static final int WRAPPED_BYTES =
            1 + AesGcm.NONCE_BYTES + ChunkKey.BYTES + AesGcm.TAG_BYTES;

    private static final byte VERSION = 1;

    private final byte[] bytes;
    private final SecretKey wrapping;

    /** The keys of generation 1 and later. Only a private volume has any. */
    private final List<byte[]> generations;

    MasterKey(byte[] bytes) {
        this(bytes, List.of());
    }

    MasterKey(byte[] bytes, List<byte[]> generations) {
        if (bytes.length != BYTES) {
            throw new IllegalArgumentException("a master key has 32 bytes, not " + bytes.length);
        }
        this.bytes = bytes.clone();
        this.generations = List.copyOf(generations);
        this.wrapping =
                AesGcm.key(
                        Hkdf.derive(new byte[0], this.bytes, Labels.of("keelfs chunk key wrap")));
    }

    /** Generates a new key. */
    public static MasterKey random() {
        return new MasterKey(AesGcm.random(BYTES));
    }

    byte[] bytes() {
        return bytes;
    }

    /** The newest generation that this key has, from 0. */
    int generation() {
        return generations.size();
    }

    /**
     * Returns the HKDF salt of a key generation. A member whose access was revoked lacks the salts
     * of later generations.
     */
    byte[] salt(int generation) {
        return generation == 0 ? new byte[0] : generations.get(generation - 1);
    }

    /**
     * The HMAC of a hash of contents, under the newest generation, 32 bytes. Servers see which
     * chunks are equal, and cannot test a guess of their contents.
     */
    public byte[] fingerprint(byte[] hash) {
        return Hkdf.derive(
                Hkdf.derive(salt(generation()), bytes, Labels.of("keelfs fingerprint")),
                hash,
                new byte[0]);
    }

    /** Generates the key of a new chunk. */
    public ChunkKey newChunkKey() {
        return new ChunkKey(AesGcm.random(ChunkKey.BYTES), this);
    }

    /**
     * Encrypts the key of a chunk. The chunk has no id yet at this time. The key is bound to its
     * chunk through the key id, which is part of the additional data of every sector.
     */
    public byte[] wrap(ChunkKey key) {
        byte[] nonce = AesGcm.random(AesGcm.NONCE_BYTES);
        byte[] encrypted = AesGcm.encrypt(wrapping, nonce, new byte[] {VERSION}, key.bytes());
        byte[] wrapped = new byte[WRAPPED_BYTES];
        wrapped[0] = VERSION;
        System.arraycopy(nonce, 0, wrapped, 1, nonce.length);
        System.arraycopy(encrypted, 0, wrapped, 1 + nonce.length, encrypted.length);
        return wrapped;
    }

    /**
     * Returns the key of a chunk. EIO when the bytes were changed or belong to another master key.
     */
    public ChunkKey unwrap(byte[] wrapped) {
        if (wrapped.length != WRAPPED_BYTES || wrapped[0] != VERSION) {
            throw new FsException(
                    Errno.EIO,
                    "wrapped chunk key has " + wrapped.length + " bytes or an unknown version");
        }
        byte[] nonce = Arrays.copyOfRange(wrapped, 1, 1 + AesGcm.NONCE_BYTES);
        byte[] encrypted = Arrays.copyOfRange(wrapped, 1 + AesGcm.NONCE_BYTES, wrapped.length);
        try {
            return new ChunkKey(
                    AesGcm.decrypt(wrapping, nonce, new byte[] {VERSION}, encrypted), this);
        } catch (AEADBadTagException e) {
            throw new FsException(
                    Errno.EIO, "wrapped chunk key does not belong to this volume's key", e);
        }
    }
}
