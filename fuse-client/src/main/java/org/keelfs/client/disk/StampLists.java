package org.keelfs.client.disk;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.StampRun;

/**
 * Encrypts the list of a chunk's timestamps for the disk. The tag covers the chunk's id and digest.
 * The digest alone would not do: it is no cryptographic hash, so whoever can write to the disk
 * could make up a list in which an old sector is current. Thread-safe.
 */
record StampLists(VolumeKeys keys) {
    private static final int RUN_BYTES = 2 * Character.BYTES + 3 * Long.BYTES + 1;

    /** Returns nothing while the volume's newest key is missing. */
    byte[] encrypt(CacheKey key, Digest digest, List<StampRun> stamps) {
        ByteBuffer text = ByteBuffer.allocate(stamps.size() * RUN_BYTES);
        for (StampRun stamp : stamps) {
            text.putChar((char) stamp.run().first())
                    .putChar((char) stamp.run().count())
                    .putLong(stamp.timestamp().epoch())
                    .putLong(stamp.timestamp().counter())
                    .putLong(stamp.timestamp().session())
                    .put((byte) (stamp.hole() ? 1 : 0));
        }
        try {
            return keys.encrypt(text.array(), subject(key, digest));
        } catch (FsException _) {
            return new byte[0];
        }
    }

    /** Returns null for the list of other contents, and for a damaged one. */
    @Nullable List<StampRun> decrypt(CacheKey key, Digest digest, byte[] list) {
        ByteBuffer text;
        try {
            text = ByteBuffer.wrap(keys.decrypt(list, subject(key, digest)));
        } catch (FsException _) {
            return null;
        }
        var stamps = new ArrayList<StampRun>();
        while (text.hasRemaining()) {
            stamps.add(
                    new StampRun(
                            new SectorRun(text.getChar(), text.getChar()),
                            new Timestamp(text.getLong(), text.getLong(), text.getLong()),
                            text.get() != 0));
        }
        return stamps;
    }

    /** Begins with zeros, which no name of an attribute has: those values share the key. */
    private static byte[] subject(CacheKey key, Digest digest) {
        return ByteBuffer.allocate(4 * Long.BYTES)
                .putLong(0)
                .putLong(key.id())
                .putLong(digest.high())
                .putLong(digest.low())
                .array();
    }
}
