package org.keelfs.schema;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;

/**
 * A chunk. The chunk map holds its id at (inode, index). A chunk is frozen when it gets a second
 * reference: its epochs belong to readers from then on ({@link #lastWriter} is 0).
 *
 * @param id never used twice
 * @param inode the file that it was created for
 * @param index its position in that file: offset / chunk size
 * @param epoch current epoch
 * @param opened whether the chunk is recorded OPEN in that epoch; otherwise it has to be sealed
 *     first
 * @param createdEpoch its first epoch
 * @param keyId chunk id under which its key was made: additional data of the encryption
 * @param wrappedKey its data key, wrapped by the volume's master key; not to be changed
 * @param replicas the replica set in effect
 * @param membersSince epoch in which that set was committed
 * @param references positions in chunk maps, and copies of this chunk that are not recorded OPEN
 * @param hint a hint for the next seal (R4), or null. Its digest is that of the chunk's contents,
 *     so it is kept until the chunk gets a writer
 * @param lastWriter session that got the last layout for writing, 0 for none, or {@link #SHARED}
 * @param exposed an evicted session, or a former writer below the role root, could still reach the
 *     chunk: it is fenced before it is dropped (R11)
 * @param frozenEpoch epoch of the freeze, in which the chunk was OPEN without a writer; 0 when it
 *     is not frozen
 * @param origin the frozen chunk that this copy begins with, until the copy is recorded OPEN; the
 *     copy holds a reference of it
 * @param copies copies of this chunk that are not recorded OPEN. They begin with what the chunk's
 *     nodes have, so its replica set stays
 * @param pack not 0: the replicas lie over this pack, which has the sectors without a timestamp
 */
public record ChunkRow(
        ChunkId id,
        InodeId inode,
        long index,
        long epoch,
        boolean opened,
        long createdEpoch,
        long keyId,
        byte[] wrappedKey,
        ReplicaSet replicas,
        long membersSince,
        int references,
        @Nullable Hint hint,
        long lastWriter,
        boolean exposed,
        long frozenEpoch,
        @Nullable ChunkId origin,
        int copies,
        long pack) {
    /** The {@link #lastWriter} of a SHARED epoch (R8): any session may write. */
    public static final long SHARED = -1;

    /** A new chunk, OPEN in its first epoch. Its key is made under its own id. */
    public static ChunkRow created(
            ChunkId id,
            InodeId inode,
            long index,
            long epoch,
            byte[] wrappedKey,
            ReplicaSet replicas,
            long writer) {
        return new ChunkRow(
                id,
                inode,
                index,
                epoch,
                true,
                epoch,
                id.value(),
                wrappedKey,
                replicas,
                epoch,
                1,
                null,
                writer,
                false,
                0,
                null,
                0,
                0);
    }

    /** A new, empty chunk over a pack, with the pack's key. Its writer has to seal it. */
    public static ChunkRow over(
            PackRow pack,
            ChunkId id,
            ChunkPosition at,
            long epoch,
            ReplicaSet replicas,
            long writer) {
        return new ChunkRow(
                id,
                at.inode(),
                at.index(),
                epoch,
                false,
                epoch,
                id.value(),
                pack.form().wrappedKey(),
                replicas,
                epoch,
                1,
                null,
                writer,
                false,
                0,
                null,
                0,
                pack.id());
    }

    /** The chunk in a fresh epoch: not open. */
    public ChunkRow withEpoch(long freshEpoch) {
        return with(
                freshEpoch, false, replicas, membersSince, references, hint, lastWriter, exposed);
    }

    /** A majority is sealed in the epoch, so no evicted session reaches the chunk any more. */
    public ChunkRow withOpened() {
        return with(epoch, true, replicas, membersSince, references, hint, lastWriter, false);
    }

    public ChunkRow withReferences(int count) {
        return with(epoch, opened, replicas, membersSince, count, hint, lastWriter, exposed);
    }

    public ChunkRow withLastWriter(long session) {
        Hint kept = session == 0 ? hint : null;
        return with(epoch, opened, replicas, membersSince, references, kept, session, exposed);
    }

    /**
     * OPEN for readers. Nobody writes in this epoch any more.
     *
     * @param digest the digest of every replica, or null if it is not known
     */
    public ChunkRow handedOver(@Nullable Digest digest) {
        Hint next = digest == null ? null : new Hint(epoch, digest);
        return with(epoch, opened, replicas, membersSince, references, next, 0, exposed);
    }

    /** This session writes in the epoch from now on. */
    public ChunkRow takenOver(long writer) {
        return with(epoch, opened, replicas, membersSince, references, null, writer, exposed);
    }

    /** An evicted session had a capability for the chunk. */
    public ChunkRow withExposed() {
        return with(epoch, opened, replicas, membersSince, references, hint, lastWriter, true);
    }

    /** The chunk is fenced: no evicted session reaches it. */
    public ChunkRow withFence() {
        return with(epoch, opened, replicas, membersSince, references, hint, lastWriter, false);
    }

    /** OPEN for readers on another replica set, which was committed in the chunk's epoch (R9). */
    public ChunkRow withReplicas(ReplicaSet set) {
        return with(epoch, true, set, epoch, references, null, 0, false);
    }

    /**
     * The chunk where its replicas were found after a restore: in a fresh epoch, and not open. A
     * non-voting member stays non-voting, because {@link #membersSince} stays.
     */
    public ChunkRow foundAt(ReplicaSet set, long freshEpoch) {
        return with(freshEpoch, false, set, membersSince, references, null, 0, exposed);
    }

    /** Whether its epoch is SHARED (R8). */
    public boolean isShared() {
        return lastWriter == SHARED;
    }

    /**
     * Whether the chunk never gets a writer again. This holds also with one reference left, because
     * a backup of the metadata may have the chunk in another file.
     */
    public boolean isFrozen() {
        return references > 1 || frozenEpoch != 0;
    }

    /** Whether the chunk may be frozen: it is OPEN in an epoch without a writer. */
    public boolean isFreezable() {
        return opened && lastWriter == 0;
    }

    /** The chunk with one more reference, in an epoch in which it may be frozen. */
    public ChunkRow frozen() {
        Invariant.check(isFrozen() || isFreezable(), "%s is written and cannot be frozen", id);
        return sharing(references + 1, isFrozen() ? frozenEpoch : epoch, origin, copies);
    }

    /**
     * The copy is recorded OPEN: a majority has the origin's data, and the origin is not needed any
     * more. The caller drops the reference.
     */
    public ChunkRow withoutOrigin() {
        return sharing(references, frozenEpoch, null, copies);
    }

    /** This row with another value of {@link #copies()}. */
    public ChunkRow withCopies(int count) {
        return sharing(references, frozenEpoch, origin, count);
    }

    /**
     * Whether the replica set may change. The set of a copy and that of its origin stay until the
     * copy is OPEN.
     */
    public boolean isMovable() {
        return origin == null && copies == 0;
    }

    /** A copy of this frozen chunk for one of its positions, in the epoch of the next writer. */
    public ChunkRow copy(
            ChunkId copyId, InodeId file, long position, long created, long in, long by) {
        Invariant.check(isFrozen() && created < in, "%s is copied to %s", id, copyId);
        return new ChunkRow(
                copyId,
                file,
                position,
                in,
                false,
                created,
                keyId,
                wrappedKey,
                replicas,
                created,
                1,
                null,
                by,
                false,
                0,
                id,
                0,
                pack);
    }

    private ChunkRow sharing(int count, long frozenIn, @Nullable ChunkId from, int copyCount) {
        return new ChunkRow(
                id,
                inode,
                index,
                epoch,
                opened,
                createdEpoch,
                keyId,
                wrappedKey,
                replicas,
                membersSince,
                count,
                hint,
                lastWriter,
                exposed,
                frozenIn,
                from,
                copyCount,
                pack);
    }

    private ChunkRow with(
            long newEpoch,
            boolean newOpened,
            ReplicaSet set,
            long since,
            int count,
            @Nullable Hint newHint,
            long writer,
            boolean newExposed) {
        return new ChunkRow(
                id,
                inode,
                index,
                newEpoch,
                newOpened,
                createdEpoch,
                keyId,
                wrappedKey,
                set,
                since,
                count,
                newHint,
                writer,
                newExposed,
                frozenEpoch,
                origin,
                copies,
                pack);
    }
}
