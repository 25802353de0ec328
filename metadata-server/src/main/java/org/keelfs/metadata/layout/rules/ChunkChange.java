package org.keelfs.metadata.layout.rules;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.namespace.Evicted;
import org.keelfs.namespace.InodeEdit;
import org.keelfs.namespace.Packs;
import org.keelfs.namespace.SectorCount;
import org.keelfs.namespace.Suspensions;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;

/**
 * A change to a chunk's metadata, applied to the tables in metadata log order. The tables may have
 * changed since the change was planned, so it checks its preconditions again when it is applied.
 */
public sealed interface ChunkChange {
    /**
     * Applies the change and returns the resulting chunk, or null if the change no longer applies.
     */
    @Nullable ChunkRow apply(Tables tables);

    /**
     * Creates a chunk at a file position that has none. The writer may not have created the file
     * yet ({@link EarlyChunks}).
     *
     * @param epoch the chunk's first epoch, in which it is OPEN unless it is SHARED
     * @param writer holder of the WRITE lease, or {@link ChunkRow#SHARED}
     * @param wrappedKey must not be modified
     */
    record Create(
            InodeId inode,
            long index,
            long epoch,
            long writer,
            byte[] wrappedKey,
            ReplicaSet replicas)
            implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            InodeRow file = tables.inode(inode);
            boolean exists =
                    file != null
                            || (writer != ChunkRow.SHARED
                                    && EarlyChunks.areAllowed(
                                            tables, new SessionId(writer), inode));
            if (!exists || tables.chunkAt(inode, index) != null) {
                return null;
            }
            ChunkId id = new ChunkId(tables.draw(Counter.CHUNK));
            ChunkRow row = ChunkRow.created(id, inode, index, epoch, wrappedKey, replicas, writer);
            if (row.isShared()) {
                row = row.withEpoch(epoch); // The rounds of R8 count only sealed replicas.
            }
            Chunks.add(tables, row);
            if (file == null) {
                tables.putPin(inode, new SessionId(writer));
            } else {
                beforeWrites(tables, SectorCount.withdraw(tables, file), row);
            }
            return row;
        }
    }

    /**
     * Replaces a frozen chunk of a file with a copy.
     *
     * @param frozen the chunk currently at this position
     * @param created first epoch of the copy, in which nobody writes
     * @param epoch the epoch in which the copy is to be sealed
     * @param writer holder of the WRITE lease
     */
    record Copy(InodeId inode, long index, ChunkId frozen, long created, long epoch, long writer)
            implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            InodeRow file = tables.inode(inode);
            ChunkRow origin = tables.chunk(frozen);
            boolean there = frozen.equals(tables.chunkAt(inode, index));
            if (file == null || origin == null || !there) {
                return null;
            }
            if (!origin.isFrozen()) {
                if (!origin.isFreezable() || !tables.snapshots().shares(inode, index)) {
                    return null;
                }
                // The snapshot's reference, which is the second one, is added when the position is
                // saved.
                origin = origin.frozen();
                tables.putChunk(origin.withReferences(1));
            }
            ChunkId id = new ChunkId(tables.draw(Counter.CHUNK));
            ChunkRow row = origin.copy(id, inode, index, created, epoch, writer);
            Copies.put(tables, row);
            beforeWrites(tables, SectorCount.withdraw(tables, file), row);
            return row;
        }
    }

    /**
     * Replaces an erasure-coded (packed) chunk of a file with an empty chunk that overlays its
     * pack.
     *
     * @param epoch the new chunk's first epoch, in which it is to be sealed
     * @param writer holder of the WRITE lease, or {@link ChunkRow#SHARED}
     */
    record OverPack(ChunkPosition at, ChunkId packed, long epoch, long writer, ReplicaSet replicas)
            implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            InodeRow file = tables.inode(at.inode());
            PackedChunkRow below = tables.packs().packed(packed);
            if (file == null
                    || below == null
                    || !packed.equals(tables.chunkAt(at.inode(), at.index()))) {
                return null;
            }
            var id = new ChunkId(tables.draw(Counter.CHUNK));
            ChunkRow row =
                    ChunkRow.over(
                            Packs.packOrThrow(tables, below.pack()),
                            id,
                            at,
                            epoch,
                            replicas,
                            writer);
            Chunks.addOver(tables, below, row);
            beforeWrites(tables, SectorCount.withdraw(tables, file), row);
            return row;
        }
    }

    /**
     * Moves a chunk to a new epoch. Refused for a writer while the chunk is frozen.
     *
     * @param inode the file named in the request; a writer's chunk belongs to this file alone
     * @param index the chunk's position in that file
     * @param expectedEpoch the epoch that ends; the change is refused if the chunk has another one
     * @param writer holder of the WRITE lease, {@link ChunkRow#SHARED}, or 0 for readers
     */
    record Draw(
            ChunkId chunk, InodeId inode, long index, long expectedEpoch, long epoch, long writer)
            implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow row = inEpoch(tables, chunk, inode, index, expectedEpoch);
            if (row == null || (writer != 0 && isFrozen(tables, row, inode, index))) {
                return null;
            }
            ChunkRow fresh = row.withEpoch(epoch).withLastWriter(writer);
            if (Evicted.couldReach(tables, row)) {
                fresh = fresh.withExposed();
            }
            tables.putChunk(fresh);
            InodeRow file = tables.inode(row.inode());
            if (writer != 0 && file != null) {
                // The holder of a WRITE lease withdraws the count itself, and may only be reading.
                beforeWrites(
                        tables,
                        fresh.isShared() ? SectorCount.withdraw(tables, file) : file,
                        fresh);
            }
            return fresh;
        }
    }

    /**
     * Lets the next writer continue in the epoch of the previous writer, which left all replicas
     * complete (R2).
     *
     * @param inode the file named in the request; the chunk belongs to this file alone
     * @param index the chunk's position in that file
     */
    record TakeOver(ChunkId chunk, InodeId inode, long index, long epoch, long writer)
            implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow known = inEpoch(tables, chunk, inode, index, epoch);
            if (known == null || !known.isFreezable() || isFrozen(tables, known, inode, index)) {
                return null;
            }
            ChunkRow row = known.takenOver(writer);
            tables.putChunk(row);
            InodeRow file = tables.inode(inode);
            if (file != null) {
                raiseTrimBound(tables, Suspensions.stamp(tables, file, true), index);
            }
            return row;
        }
    }

    /**
     * Turns a writer's epoch into a readers' epoch, after the writer has returned its lease with
     * every replica complete (R2).
     *
     * @param trusted false if the writer may still use its capability. In that case the epoch gets
     *     no other writer and is not frozen, and the writer's digest is not kept as a hint, because
     *     the writer could later bring a single replica to that digest
     */
    record HandOver(WholeChunk whole, long writer, boolean trusted) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow row = tables.chunk(whole.chunk());
            if (row == null
                    || !row.opened()
                    || row.epoch() != whole.epoch()
                    || row.lastWriter() != writer) {
                return null;
            }
            ChunkRow next =
                    trusted ? row.handedOver(whole.digest()) : row.withExposed().handedOver(null);
            tables.putChunk(next);
            return next;
        }
    }

    /**
     * Clears the trim bound after a writer has returned its lease and the nodes hold nothing beyond
     * the end of the file, so that the next writer has nothing to erase before it extends the file.
     * Changes no chunk.
     *
     * <p>This applies only if the last chunk was handed over, because the next writer must then get
     * a new epoch, which raises the bound again before any byte is stored. Otherwise the same
     * writer could continue in its own epoch.
     */
    record Trimmed(InodeId inode) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            InodeRow file = tables.inode(inode);
            if (file != null && file.trimBound() != 0 && isHandedOver(tables, file)) {
                var _ = InodeEdit.of(file).trimBound(0).putUnseen(tables);
            }
            return null;
        }

        private static boolean isHandedOver(Tables tables, InodeRow file) {
            int chunkBytes = Chunks.chunkBytes(tables, file);
            long index = file.attributes().size() / chunkBytes;
            ChunkId id = tables.chunkAt(file.id(), index);
            ChunkRow last = id == null ? null : tables.chunk(id);
            boolean reachesFurther = file.trimBound() > FileSize.chunkEnd(index, chunkBytes);
            return !reachesFurther && last != null && last.lastWriter() == 0;
        }
    }

    /** Discards a spare chunk that a session has returned ({@link EarlyChunks#discard}). */
    record Discard(SessionId session, InodeId inode, byte[] wrappedKey) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            EarlyChunks.discard(tables, session, inode, wrappedKey);
            return null;
        }
    }

    /** Records the sealer's report that the chunk is OPEN in this epoch. */
    record Open(ChunkId chunk, long epoch) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow row = tables.chunk(chunk);
            if (row == null || row.epoch() != epoch) {
                return null;
            }
            if (!row.opened()) {
                Copies.opened(tables, row);
            }
            return tables.chunk(chunk);
        }
    }

    /**
     * Assigns a new epoch to a chunk that an evicted session could still reach. This is recorded
     * before a majority of the replicas promises the epoch (rule R11). The chunk is not OPEN in it.
     */
    record Fence(ChunkId chunk, long epoch) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow row = tables.chunk(chunk);
            if (row == null || row.epoch() >= epoch) {
                return null;
            }
            ChunkRow fresh = row.withEpoch(epoch).withLastWriter(0).withExposed();
            tables.putChunk(fresh);
            return fresh;
        }
    }

    /**
     * Records that a majority has promised the epoch of a fence. If the chunk has become garbage in
     * the meantime, it may be dropped under that epoch.
     */
    record Fenced(ChunkId chunk, long epoch) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            GarbageRow garbage = tables.garbage(chunk);
            if (garbage != null && garbage.fencedEpoch() == 0) {
                tables.putGarbage(garbage.withFence(epoch));
            }
            ChunkRow row = tables.chunk(chunk);
            if (row == null || row.epoch() != epoch) {
                return null;
            }
            tables.putChunk(row.withFence());
            return row.withFence();
        }
    }

    /**
     * Commits a change of the replica set (R9). Refused unless the epoch is still the chunk's
     * current one and the old set is in effect. Also refused while a copy of the chunk is not OPEN,
     * or the chunk itself is such a copy, and if a new member has the same certificate as another
     * member.
     *
     * @param sealed the chunk as it was sealed on the new set in that epoch
     */
    record ChangeReplicas(WholeChunk sealed, ReplicaSet from, ReplicaSet to)
            implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow row = tables.chunk(sealed.chunk());
            if (row == null
                    || row.epoch() != sealed.epoch()
                    || !row.replicas().equals(from)
                    || !row.isMovable()
                    || !CertificateRule.allows(tables, from.nodes(), to.nodes())) {
                return null;
            }
            ChunkRow changed = row.withReplicas(to).handedOver(sealed.digest());
            tables.putChunk(changed);
            return changed;
        }
    }

    /**
     * Records the result of searching for the replicas of a row restored from a backup. The nodes
     * may have promised later epochs than the row knows, and may hold bytes beyond the end of the
     * file.
     *
     * @param at the new replica set, or null if the chunk is missing
     * @param epoch a newly allocated epoch
     */
    record Searched(ChunkId chunk, @Nullable ReplicaSet at, long epoch) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            ChunkRow row = tables.chunk(chunk);
            if (row == null) {
                return null;
            }
            tables.putMissing(chunk, at == null);
            if (at == null) {
                return row;
            }
            ChunkRow known = Evicted.couldReach(tables, row) ? row.withExposed() : row;
            ChunkRow found = known.foundAt(at, Math.max(epoch, row.epoch()));
            tables.putChunk(found);
            InodeRow file = tables.inode(row.inode());
            if (file != null && !row.isFrozen()) {
                raiseTrimBound(tables, SectorCount.withdraw(tables, file), row.index());
            }
            return found;
        }
    }

    /** Records where the fragments of a restored pack were found. Changes no chunk. */
    record FragmentsFound(PackRow found) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            if (tables.packs().pack(found.id()) instanceof PackRow row) {
                putFound(tables, row.withFragments(found.fragments()));
            }
            return null;
        }
    }

    /**
     * Records that the chunk of a restored row was packed after the backup was taken.
     *
     * @param pack the pack's row, in case the tables lack it
     * @param copies copies of the chunk that the tables show as not OPEN. They were opened or
     *     deleted before the packing, and are marked missing until they are found
     */
    record Repacked(ChunkId chunk, PackRow pack, List<ChunkId> copies) implements ChunkChange {
        @Override
        public @Nullable ChunkRow apply(Tables tables) {
            for (ChunkId id : copies) {
                if (tables.chunk(id) instanceof ChunkRow copy && chunk.equals(copy.origin())) {
                    Copies.opened(tables, copy);
                    tables.putMissing(id, true);
                }
            }
            ChunkRow row = tables.chunk(chunk);
            if (row == null) {
                return null;
            }
            if (tables.packs().pack(pack.id()) == null) {
                putFound(tables, pack.withReferences(0));
            }
            Packs.replace(tables, row, pack.id(), row.inode(), row.index());
            // The chunk was fenced before it was packed. Node reports will reveal any leftover
            // replicas.
            tables.deleteGarbage(chunk);
            if (tables.inode(row.inode()) instanceof InodeRow file && !row.isFrozen()) {
                raiseTrimBound(tables, SectorCount.withdraw(tables, file), row.index());
            }
            return null;
        }
    }

    /**
     * Stores a pack that was found. Its fragments may have been listed as garbage since the
     * restore, but no node has been told to delete them.
     */
    private static void putFound(Tables tables, PackRow pack) {
        tables.packs().putPack(pack);
        pack.fragments().forEach(fragment -> tables.deleteGarbage(fragment.id()));
    }

    /**
     * Returns the chunk if it is still in this epoch and at this position of the file, else null.
     */
    private static @Nullable ChunkRow inEpoch(
            Tables tables, ChunkId chunk, InodeId inode, long index, long epoch) {
        ChunkRow row = tables.chunk(chunk);
        // A chunk that was removed from its position still exists for a while.
        boolean there = chunk.equals(tables.chunkAt(inode, index));
        return row != null && there && row.epoch() == epoch ? row : null;
    }

    private static boolean isFrozen(Tables tables, ChunkRow row, InodeId inode, long index) {
        return row.isFrozen() || tables.snapshots().shares(inode, index);
    }

    /**
     * Updates the file before a chunk is written. Writers in a SHARED epoch report nothing, so
     * mounts must stop trusting their cached data.
     */
    private static void beforeWrites(Tables tables, InodeRow file, ChunkRow chunk) {
        raiseTrimBound(
                tables,
                chunk.isShared()
                        ? InodeEdit.of(file).put(tables)
                        : Suspensions.stamp(tables, file, true),
                chunk.index());
    }

    /**
     * Raises the trim bound to the end of the chunk, because the writer may store bytes up to there
     * before it reports a size.
     */
    static void raiseTrimBound(Tables tables, InodeRow file, long index) {
        long end = FileSize.chunkEnd(index, Chunks.chunkBytes(tables, file));
        if (file.trimBound() < end && file.attributes().size() < end) {
            var _ = InodeEdit.of(file).trimBound(end).putUnseen(tables);
        }
    }
}
