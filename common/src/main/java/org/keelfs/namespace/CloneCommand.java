package org.keelfs.namespace;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Clones whole chunks by reference, so that both files share the same frozen (copy-on-write)
 * chunks. The metadata server first recalls the leases of other sessions on both files. open(2) and
 * {@code CommandGate} check the read and write permissions. Fails with EAGAIN when a chunk of the
 * source is not OPEN in an epoch without a writer.
 *
 * @param source file to clone from
 * @param target file to clone to; its chunks in this range are dropped
 * @param sourceChunk first index in the source
 * @param targetChunk first index in the target
 * @param count number of chunks
 * @param size end of the cloned bytes in the target; a larger target keeps its size
 * @param allocatedDelta change of the target's allocation, in sectors
 * @param killSuidgid whether to clear setuid, setgid and capabilities, as a write by an
 *     unprivileged user does
 */
public record CloneCommand(
        InodeId source,
        InodeId target,
        long sourceChunk,
        long targetChunk,
        int count,
        long size,
        long allocatedDelta,
        boolean killSuidgid)
        implements NamespaceCommand<InodeRow> {
    /** Limits the work of one command: 64 GiB of a file with chunks of 64 MiB. */
    public static final int COUNT_MAX = 1024;

    /** Returns the target. */
    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        InodeRow from = NamespaceReads.inode(tables, origin.volume(), source);
        InodeRow to = NamespaceReads.inode(tables, origin.volume(), target);
        if (from.isDirectory() || to.isDirectory()) {
            throw new FsException(Errno.EISDIR, "a directory cannot be cloned");
        }
        boolean regular = from.attributes().isRegular() && to.attributes().isRegular();
        int chunkBytes = Chunks.chunkBytes(tables, to);
        if (!regular || !isRangeSane(chunkBytes)) {
            throw new FsException(Errno.EINVAL, "the range cannot be cloned");
        }
        if (to.hasFlag(InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY | Attributes.SHARED_DEVICE)) {
            throw new FsException(Errno.EPERM, "the target is append-only, immutable or shared");
        }
        if (size < 0 || size > FileSize.MAX_BYTES) {
            throw new FsException(Errno.EFBIG, "the target would be too large");
        }
        if (!endsTogether(from, to, chunkBytes)) {
            throw new FsException(Errno.EINVAL, "the source ends inside the range");
        }
        for (int i = 0; i < count; i++) {
            ChunkId chunk = tables.chunkAt(source, sourceChunk + i);
            // An erasure-coded (packed) chunk has no such row, and is permanently frozen.
            if (chunk != null && tables.chunk(chunk) instanceof ChunkRow row && !isCloneable(row)) {
                throw new FsException(Errno.EAGAIN, chunk + " is not sealed for readers");
            }
        }
        return to;
    }

    /**
     * Checks that stale bytes beyond the end of the source, which its last chunk may contain, do
     * not become visible within the target's size.
     */
    private boolean endsTogether(InodeRow from, InodeRow to, int chunkBytes) {
        long cloned = (long) count * chunkBytes;
        long bytes = from.attributes().size() - sourceChunk * chunkBytes;
        long end = Math.max(to.attributes().size(), size);
        return bytes >= cloned || end - targetChunk * chunkBytes <= Math.max(0, bytes);
    }

    private static boolean isCloneable(ChunkRow row) {
        return row.origin() == null && (row.isFrozen() || (row.isFreezable() && !row.exposed()));
    }

    private boolean isRangeSane(int chunkBytes) {
        boolean counts = count > 0 && count <= COUNT_MAX;
        boolean inFiles =
                FileSize.hasChunk(sourceChunk, chunkBytes)
                        && FileSize.hasChunk(sourceChunk + count - 1, chunkBytes)
                        && FileSize.hasChunk(targetChunk, chunkBytes)
                        && FileSize.hasChunk(targetChunk + count - 1, chunkBytes);
        boolean apart = !source.equals(target) || Math.abs(sourceChunk - targetChunk) >= count;
        return counts && inFiles && apart;
    }

    @Override
    public CommandOutcome apply(InodeRow to, NamespaceTables tables, Origin origin) {
        List<@Nullable ChunkId> shared = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            shared.add(tables.chunkAt(source, sourceChunk + i));
        }
        for (int i = 0; i < count; i++) {
            replace(tables, targetChunk + i, shared.get(i));
        }
        InodeEdit edit =
                InodeEdit.of(to).contentChanged(origin.timeNs()).grow(size, allocatedDelta);
        // Stale bytes beyond the end of the source are now beyond the end of the target.
        long end = FileSize.chunkEnd(targetChunk + count - 1, Chunks.chunkBytes(tables, to));
        edit.trimBound =
                edit.attributes.size() < end ? Math.max(edit.trimBound, end) : edit.trimBound;
        if (killSuidgid) {
            edit.killSuidSgid();
            if (to.hasXattrBit(InodeRow.CAPABILITY)) {
                Xattrs.remove(tables, edit, target, Xattrs.CAPABILITY);
            }
        }
        return CommandOutcome.ofInode(edit.put(tables));
    }

    private void replace(NamespaceTables tables, long index, @Nullable ChunkId chunk) {
        ChunkMapEntry old = tables.mapEntryAt(target, index);
        if (chunk != null) {
            Chunks.retain(tables, chunk);
        }
        if (old != null) {
            Chunks.dropMapEntry(tables, target, old);
        }
        if (chunk != null) {
            tables.putChunkAt(target, index, chunk);
        }
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        if (!source.isInSnapshot()) {
            action.accept(source);
        }
        action.accept(target);
    }
}
