package org.keelfs.crypto;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import javax.crypto.AEADBadTagException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Holds a client's keys for its volume. A private volume gains a new key generation whenever a
 * member's access is revoked. Writers use the newest generation, and readers need all of them. This
 * class fetches missing generations from the server on demand. Thread-safe.
 */
public final class VolumeKeys {
    private static final int GENERATION_BYTES = Short.BYTES;
    private static final int TEXT_AT = GENERATION_BYTES + AesGcm.NONCE_BYTES;

    /** Bytes that {@link #encrypt} adds. */
    public static final int OVERHEAD_BYTES = TEXT_AT + AesGcm.TAG_BYTES;

    private static final byte[] VALUES = Labels.of("keelfs value");
    private static final byte[] SPOOLS = Labels.of("keelfs spool");

    /** Fetches the newest keys from the server. Null for a volume with a password. */
    private final @Nullable Runnable fetch;

    private volatile MasterKey master;

    /** The newest generation that is known to exist. */
    private volatile int announced;

    private VolumeKeys(MasterKey master, @Nullable Runnable fetch) {
        this.master = master;
        this.fetch = fetch;
    }

    /** The keys of a volume with a password. */
    public static VolumeKeys of(MasterKey master) {
        return new VolumeKeys(master, null);
    }

    /**
     * The keys of a private volume.
     *
     * @param fetch asks the server for the newest keys and calls {@link #learn}; may wait and throw
     */
    public static VolumeKeys ofPrivate(MasterKey master, Runnable fetch) {
        return new VolumeKeys(master, fetch);
    }

    /**
     * Returns whether the volume is private. This follows from the client's own secret, and no
     * server can influence it.
     */
    public boolean isPrivate() {
        return fetch != null;
    }

    /** The key with all generations that are known now. */
    public MasterKey master() {
        return master;
    }

    /**
     * Returns the master key for writing. Throws EIO while the newest announced generation is
     * missing.
     */
    public MasterKey masterForWrites() {
        int needed = announced;
        MasterKey known = master;
        if (known.generation() < needed) {
            throw new FsException(
                    Errno.EIO,
                    "the volume has new keys that this client cannot open: accept a new token, and mount again");
        }
        return known;
    }

    /** The newest generation that is known, from 0. */
    public int generation() {
        return master.generation();
    }

    /**
     * Adopts a key that has more generations. A key with fewer generations, or of another volume,
     * is ignored.
     */
    public synchronized void learn(MasterKey next) {
        if (next.generation() > master.generation()
                && MessageDigest.isEqual(next.bytes(), master.bytes())) {
            master = next;
        }
    }

    /** Records that a generation exists. Writes fail until this client has its key. */
    public synchronized void announce(int generation) {
        announced = Math.max(announced, generation);
    }

    /**
     * Returns whether there is a later generation than one that has failed to decrypt. May ask the
     * server and wait for the reply. Throws EIO without a reply, because a wrong tag is then
     * inconclusive.
     */
    public boolean hasLaterThan(int tried) {
        if (fetch != null && generation() <= tried) {
            fetch.run();
        }
        return generation() > tried;
    }

    /** A name for the volume's directory in a disk cache. It never changes, and reveals no key. */
    public String cacheName() {
        return HexFormat.of().formatHex(derive(master, 0, Labels.of("keelfs cache name")), 0, 8);
    }

    /** Encrypts a short text under the newest generation, by AES-256-GCM with a random nonce. */
    public byte[] encrypt(byte[] text, byte[] associated) {
        MasterKey key = masterForWrites();
        return encrypt(key.generation(), derive(key, key.generation(), VALUES), text, associated);
    }

    /**
     * Returns the newest known generation and its key for a mount's spool. That key opens nothing
     * else, so it may outlive the process.
     */
    public byte[] spoolKey() {
        MasterKey key = master;
        byte[] derived = derive(key, key.generation(), SPOOLS);
        return ByteBuffer.allocate(GENERATION_BYTES + derived.length)
                .putShort((short) key.generation())
                .put(derived)
                .array();
    }

    /** Encrypts as {@link #encrypt} does, but under a {@link #spoolKey}. */
    public static byte[] encryptSpool(byte[] spoolKey, byte[] text, byte[] associated) {
        return encrypt(
                ByteBuffer.wrap(spoolKey).getShort(),
                Arrays.copyOfRange(spoolKey, GENERATION_BYTES, spoolKey.length),
                text,
                associated);
    }

    private static byte[] encrypt(int generation, byte[] key, byte[] text, byte[] associated) {
        byte[] nonce = AesGcm.random(AesGcm.NONCE_BYTES);
        return ByteBuffer.allocate(text.length + OVERHEAD_BYTES)
                .putShort((short) generation)
                .put(nonce)
                .put(AesGcm.encrypt(AesGcm.key(key), nonce, associated, text))
                .array();
    }

    /** Reverses {@link #encrypt}. May wait for a later generation. EIO for forged bytes. */
    public byte[] decrypt(byte[] encrypted, byte[] associated) {
        return decrypt(VALUES, encrypted, associated);
    }

    /** Reverses {@link #encryptSpool}, and fails as {@link #decrypt} does. */
    public byte[] decryptSpool(byte[] encrypted, byte[] associated) {
        return decrypt(SPOOLS, encrypted, associated);
    }

    private byte[] decrypt(byte[] purpose, byte[] encrypted, byte[] associated) {
        if (encrypted.length < OVERHEAD_BYTES) {
            throw new FsException(Errno.EIO, "a stored value is not encrypted");
        }
        int generation = Short.toUnsignedInt(ByteBuffer.wrap(encrypted).getShort());
        if (!hasLaterThan(generation - 1)) {
            throw new FsException(
                    Errno.EIO, "a stored value needs an unknown generation of the keys");
        }
        try {
            return AesGcm.decrypt(
                    AesGcm.key(derive(master, generation, purpose)),
                    Arrays.copyOfRange(encrypted, GENERATION_BYTES, TEXT_AT),
                    associated,
                    Arrays.copyOfRange(encrypted, TEXT_AT, encrypted.length));
        } catch (AEADBadTagException e) {
            throw new FsException(Errno.EIO, "a stored value has a wrong tag", e);
        }
    }

    private static byte[] derive(MasterKey key, int generation, byte[] purpose) {
        return Hkdf.derive(key.salt(generation), key.bytes(), purpose);
    }
}
