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
 * The metadata of one replicated chunk: where its replicas are, its encryption key, and its current
 * epoch (the period in which one writer, or readers, use it). A file's chunk map holds the chunk's
 * id at (inode, index). A chunk is frozen when it gets a second reference: from then on its epochs
 * belong to readers ({@link #lastWriter} is 0), and a writer gets a copy.
 *
 * @param id never reused
 * @param inode the file that it was created for
 * @param index its position in that file: offset / chunk size
 * @param epoch current epoch
 * @param opened whether the chunk is recorded as OPEN in that epoch; otherwise it has to be sealed
 *     first
 * @param createdEpoch its first epoch
 * @param keyId the chunk id under which its key was created, used as additional data in the
 *     encryption
 * @param wrappedKey its data key, wrapped by the volume's master key; must not be modified
 * @param replicas the replica set in effect
 * @param membersSince epoch in which that set was committed
 * @param references number of chunk map entries for it, plus its copies that are not yet recorded
 *     as OPEN
 * @param hint a hint for the next seal (R4), or null. Its digest is that of the chunk's contents,
 *     so it is kept until the chunk gets a writer
 * @param lastWriter session that got the last layout for writing, 0 for none, or {@link #SHARED}
 * @param exposed whether an evicted session, or a former writer with a role below root, could still
 *     access the chunk, so that it must be fenced before it is dropped (R11)
 * @param frozenEpoch the epoch in which the chunk was frozen, and was OPEN without a writer; 0 if
 *     it is not frozen
 * @param origin the frozen chunk from which this copy gets its initial contents, until the copy is
 *     recorded as OPEN; the copy holds a reference to it
 * @param copies number of copies of this chunk that are not yet recorded as OPEN. They start from
 *     the data on this chunk's nodes, so its replica set must not change
 * @param pack if not 0, the erasure-coded chunk (pack) that the replicas overlay; sectors without a
 *     timestamp are read from it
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

    /**
     * Creates an empty chunk that overlays a pack and uses the pack's key. Its writer has to seal
     * it.
     */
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

    /** Returns the chunk in a fresh epoch, in which it is not yet open. */
    public ChunkRow withEpoch(long freshEpoch) {
        return with(
                freshEpoch, false, replicas, membersSince, references, hint, lastWriter, exposed);
    }

    /**
     * Records that a majority of the replicas is sealed in the current epoch, so that no evicted
     * session can access the chunk any more.
     */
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
     * Hands the open chunk over to readers. Nobody writes in this epoch any more.
     *
     * @param digest the digest of every replica, or null if it is not known
     */
    public ChunkRow handedOver(@Nullable Digest digest) {
        Hint next = digest == null ? null : new Hint(epoch, digest);
        return with(epoch, opened, replicas, membersSince, references, next, 0, exposed);
    }

    /** Makes this session the writer of the current epoch. */
    public ChunkRow takenOver(long writer) {
        return with(epoch, opened, replicas, membersSince, references, null, writer, exposed);
    }

    /** Records that an evicted session had a capability for the chunk. */
    public ChunkRow withExposed() {
        return with(epoch, opened, replicas, membersSince, references, hint, lastWriter, true);
    }

    /** Records that the chunk is fenced, so that no evicted session can access it. */
    public ChunkRow withFence() {
        return with(epoch, opened, replicas, membersSince, references, hint, lastWriter, false);
    }

    /**
     * Returns the chunk OPEN for readers on a new replica set, which was committed in the chunk's
     * current epoch (R9).
     */
    public ChunkRow withReplicas(ReplicaSet set) {
        return with(epoch, true, set, epoch, references, null, 0, false);
    }

    /**
     * Returns the chunk on the nodes where its replicas were found after a restore, in a fresh
     * epoch and not open. A non-voting member stays non-voting, because {@link #membersSince} is
     * unchanged.
     */
    public ChunkRow foundAt(ReplicaSet set, long freshEpoch) {
        return with(freshEpoch, false, set, membersSince, references, null, 0, exposed);
    }

    /** The hint, if the chunk is OPEN for readers, who may then rely on its digest (R14). */
    public @Nullable Hint contents() {
        return isFreezable() ? hint : null;
    }

    /** Whether its epoch is SHARED (R8). */
    public boolean isShared() {
        return lastWriter == SHARED;
    }

    /**
     * Returns whether the chunk can never get a writer again. It stays frozen even with one
     * reference left, because a metadata backup may have the chunk in another file.
     */
    public boolean isFrozen() {
        return references > 1 || frozenEpoch != 0;
    }

    /** Whether the chunk may be frozen: it is OPEN in an epoch without a writer. */
    public boolean isFreezable() {
        return opened && lastWriter == 0;
    }

    /**
     * Returns the chunk with one more reference. It must already be frozen, or be in an epoch in
     * which it may be frozen.
     */
    public ChunkRow frozen() {
        Invariant.check(isFrozen() || isFreezable(), "%s is written and cannot be frozen", id);
        return sharing(references + 1, isFrozen() ? frozenEpoch : epoch, origin, copies);
    }

    /**
     * Detaches a copy from its origin once the copy is recorded as OPEN, because a majority of the
     * replicas then has the origin's data. The caller drops the reference to the origin.
     */
    public ChunkRow withoutOrigin() {
        return sharing(references, frozenEpoch, null, copies);
    }

    /** This row with another value of {@link #copies()}. */
    public ChunkRow withCopies(int count) {
        return sharing(references, frozenEpoch, origin, count);
    }

    /**
     * Returns whether the replica set may change. The sets of a copy and of its origin are fixed
     * until the copy is OPEN.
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
