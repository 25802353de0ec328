package org.keelfs.metadata.layout.rules;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.FileSize;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.InodeEdit;
import org.keelfs.namespace.Packs;
import org.keelfs.namespace.Restores;
import org.keelfs.namespace.SectorCount;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;

/**
 * Decides when an erasure-coded chunk (pack) may replace a replicated chunk (DESIGN, "Erasure
 * coding"). Pure.
 *
 * <p>The replacement is safe only if the chunk has not changed since the packer read it. A layout
 * with the use FREEZE ends all writes in its epoch, so the chunk is unchanged as long as that epoch
 * is current.
 */
public class PackRules {
    /**
     * Throws unless the session may put a pack at this position now. EAGAIN means that the chunk
     * has changed or is being moved.
     *
     * @param chunk the chunk to be replaced, or null if the position must be empty
     */
    public final void require(
            Tables tables,
            SessionPrivileges privileges,
            ChunkPosition at,
            @Nullable ChunkId chunk,
            long epoch) {
        requireNoRestore(Restores.isPending(tables));
        InodeRow file = tables.inode(at.inode());
        if (file == null) {
            throw new FsException(Errno.ESTALE, "the file is deleted");
        }
        FsException.require(
                file.attributes().isRegular()
                        && FileSize.hasChunk(at.index(), Chunks.chunkBytes(tables, file)),
                Errno.EINVAL,
                "only chunks of regular files are packed");
        FsException.require(
                !file.attributes().isSharedDevice(),
                Errno.EPERM,
                "a shared block device is not packed");
        // The server cannot verify the contents, so packing needs write permission.
        FsException.require(
                SessionPermissions.allows(tables, privileges, file, SessionPermissions.Use.WRITE),
                Errno.EACCES,
                "packing needs permission to write the file");
        FsException.require(
                !privileges.isUnprivileged() || !file.hasFlag(InodeEdit.APPEND_ONLY),
                Errno.EPERM,
                "only the role root packs an append-only file");
        FsException.require(
                Objects.equals(chunk, tables.chunkAt(at.inode(), at.index())),
                Errno.EAGAIN,
                "the chunk was replaced");
        if (chunk != null) {
            if (!(tables.chunk(chunk) instanceof ChunkRow row
                    && isUnchanged(row, epoch)
                    && row.isMovable())) {
                throw new FsException(Errno.EAGAIN, "the chunk was written or moved");
            }
            FsException.require(
                    !privileges.isUnprivileged()
                            || (!row.isFrozen()
                                    && (!isInSnapshot(tables, file.volume(), at, chunk)
                                            || ownsVolume(tables, privileges, file))),
                    Errno.EPERM,
                    "only the role root packs a chunk of a clone or a snapshot");
        }
    }

    /**
     * Whether the session's user owns this private volume. The owner may delete its snapshots, so
     * they need no protection from the owner's packs.
     */
    private static boolean ownsVolume(Tables tables, SessionPrivileges privileges, InodeRow file) {
        return privileges.isLoggedInUser()
                && tables.volume(file.volume()) instanceof VolumeRow volume
                && volume.owner() instanceof VolumeOwner owner
                && tables.users().user(owner.user()) instanceof UserRow user
                && user.account().equals(owner.account())
                && privileges.hasUid(user.uid());
    }

    /** Whether nobody has written the chunk since a reader got it in this epoch, and nobody can. */
    protected boolean isUnchanged(ChunkRow row, long epoch) {
        return row.epoch() == epoch && row.isFreezable() && !row.exposed();
    }

    /**
     * Puts a pack in its place, or throws and changes nothing.
     *
     * @param hashes SHA-256 of each new fragment
     */
    public final void commit(Tables tables, PackDraft draft, List<byte[]> hashes) {
        ChunkPosition at = draft.at();
        ChunkId chunk = draft.chunk();
        long pack = draft.pack().id();
        require(tables, draft.privileges(), at, chunk, draft.epoch());
        if (draft.exists()) {
            FsException.require(
                    tables.packs().pack(pack) != null, Errno.EAGAIN, "the equal pack was deleted");
        } else {
            tables.packs().putPack(draft.pack().withHashes(hashes));
        }
        // A backup keeps the replicas, because a restore must not expose data that an unprivileged
        // packer has fabricated.
        boolean staysHeld =
                chunk != null
                        && draft.privileges().isUnprivileged()
                        && tables.snapshots().shares(at.inode(), at.index())
                        && !isInSnapshot(tables, draft.pack().volume(), at, chunk);
        if (chunk != null && !staysHeld) {
            Packs.replace(
                    tables,
                    Objects.requireNonNull(tables.chunk(chunk)),
                    pack,
                    at.inode(),
                    at.index());
            return;
        }
        Chunks.add(
                tables,
                new PackedChunkRow(
                        new ChunkId(tables.draw(Counter.CHUNK)), pack, 1, at.inode(), at.index()));
        if (chunk != null) {
            Chunks.release(tables, chunk);
            return;
        }
        InodeRow file = Objects.requireNonNull(tables.inode(at.inode()));
        ChunkChange.raiseTrimBound(tables, SectorCount.withdraw(tables, file), at.index());
    }

    /** Throws EBUSY while a restore of the metadata is pending. */
    public static void requireNoRestore(boolean pending) {
        FsException.require(
                !pending,
                Errno.EBUSY,
                "the metadata is restored: run `keelfs fsck --repair` first");
    }

    /**
     * Whether a visible snapshot has the chunk. The holds of backups are ignored, because they
     * cover nearly all cold files.
     */
    private static boolean isInSnapshot(
            Tables tables, int volume, ChunkPosition at, ChunkId chunk) {
        return tables.snapshots().shares(at.inode(), at.index())
                && tables.snapshots().of(volume).reversed().stream()
                        .filter(SnapshotRow::isVisible)
                        .anyMatch(
                                row ->
                                        chunk.equals(
                                                tables.chunkAt(
                                                        at.inode().inSnapshot(row.number()),
                                                        at.index())));
    }
}
