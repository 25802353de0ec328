package org.keelfs.client.pack;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.SectorRun;

/**
 * Verifies the SHA-256 of each erasure-coded chunk (pack) of a file while the file is being copied.
 * It hashes the bytes as they are copied, so a pack is read again only if the file's contents
 * differ from the pack's. Used by one thread.
 */
public final class PackCheck {
    private static final int SECTOR = SectorRun.SECTOR_BYTES;

    private final Packer packer;
    private final Call call;
    private final Attributes file;
    private final MessageDigest sha256 = Sha256.begin();
    private long offset;

    /** The index of the pack at the current offset, or null if that chunk has no pack. */
    private @Nullable PackContents contents;

    public PackCheck(Packer packer, Call call, Attributes file) {
        this.packer = packer;
        this.call = call;
        this.file = file;
    }

    /** Takes the next bytes of the file. EIO at the end of a chunk with a wrong hash. */
    public void add(ByteBuffer bytes) {
        if (file.isSharedDevice()) {
            return; // Its hosts write without a lease, so its chunks change unseen.
        }
        for (int done = 0; done < bytes.remaining(); ) {
            int at = (int) (offset % packer.chunkBytes());
            int length = Math.min(bytes.remaining() - done, packer.chunkBytes() - at);
            if (at == 0) {
                contents = contents(offset / packer.chunkBytes(), false);
            }
            if (contents != null) {
                hash(contents.data(), at, bytes.slice(bytes.position() + done, length));
            }
            done += length;
            offset += length;
            if (at + length == packer.chunkBytes()) {
                endChunk();
            }
        }
    }

    /**
     * Hashes those of the bytes that lie in sectors with data. They begin at {@code at} of the
     * chunk.
     */
    private void hash(BitSet data, int at, ByteBuffer bytes) {
        int end = at + bytes.remaining();
        for (int first = data.nextSetBit(at / SECTOR); first >= 0 && first * SECTOR < end; ) {
            int hole = data.nextClearBit(first);
            int from = Math.max(at, first * SECTOR);
            sha256.update(bytes.slice(from - at, Math.min(end, hole * SECTOR) - from));
            first = data.nextSetBit(hole);
        }
    }

    /** Checks the chunk of the last byte. The copy calls this at the end of the file. */
    public void endChunk() {
        PackContents expected = contents;
        if (expected == null) {
            return;
        }
        contents = null;
        long index = (offset - 1) / packer.chunkBytes();
        long uncopied =
                index * packer.chunkBytes() + (long) expected.data().length() * SECTOR - offset;
        if (uncopied > 0 && uncopied < SECTOR) {
            sha256.update(new byte[(int) uncopied]);
        }
        if (MessageDigest.isEqual(sha256.digest(), expected.sha256())) {
            return;
        }
        // A truncation or a write explains the difference. Then only the pack itself is checked.
        boolean isExplained =
                uncopied > 0 || !packer.places(call, file.inode(), index).replicas().isEmpty();
        PackContents now = contents(index, true);
        FsException.require(
                isExplained
                        || now == null
                        || !MessageDigest.isEqual(now.sha256(), expected.sha256())
                        || !now.data().equals(expected.data()),
                Errno.EIO,
                "chunk " + index + " was read with a wrong SHA-256");
    }

    private @Nullable PackContents contents(long index, boolean verifies) {
        return packer.contents(call, file.inode(), index, verifies).orElse(null);
    }
}
