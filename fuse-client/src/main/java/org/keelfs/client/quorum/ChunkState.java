package org.keelfs.client.quorum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.model.ChunkPosition;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ReadRound;
import org.keelfs.register.WholeChunk;

/**
 * The mount's knowledge of one chunk position of a file: open, absent, erasure-coded (packed), or
 * being opened. Concurrent callers share an opening in progress through this object. Guarded by its
 * own monitor.
 */
final class ChunkState {
    final ChunkPosition position;

    private final ReadRound.ReadLease lease;

    /** Changed under the monitor. Volatile, because a round reads it under the chunk's monitor. */
    private volatile @Nullable OpenChunk open;

    /** The lookup result while the chunk has no replicas, because it is absent or packed. */
    @GuardedBy("this")
    private @Nullable LookupResult bare;

    @GuardedBy("this")
    private @Nullable CompletableFuture<LookupResult> opening;

    @GuardedBy("this")
    private boolean openingCreates;

    @GuardedBy("this")
    private ChunkIo.Use openingFor = ChunkIo.Use.READ;

    @GuardedBy("this")
    private boolean forgotten;

    @GuardedBy("this")
    private @Nullable WholeChunk closed;

    /** When an opening has last asked for this state. */
    volatile long wantedNs = System.nanoTime();

    /**
     * Creates the state of a position that has yet to be opened.
     *
     * @param closed the chunk as this mount closed it under its current lease, or null
     * @param lease the lease that was held before the first request for a layout
     */
    ChunkState(ChunkPosition position, @Nullable WholeChunk closed, ReadRound.ReadLease lease) {
        this.lease = lease;
        this.position = position;
        this.closed = closed;
    }

    /** Epoch in which this mount has closed the chunk, or 0. */
    synchronized long closedEpoch() {
        return closed == null ? 0 : closed.epoch();
    }

    /**
     * The chunk as this mount has closed it in this epoch, or null. Only one caller gets the chunk:
     * of two sessions in one epoch, neither would know the missed runs of the other (R5).
     */
    synchronized @Nullable WholeChunk takeClosed(ChunkGrant grant) {
        WholeChunk whole = closed;
        closed = null;
        return whole != null
                        && whole.chunk().equals(grant.chunk())
                        && whole.epoch() == grant.epoch()
                ? whole
                : null;
    }

    /** Whether the chunk is absent or failed to open, and was not asked for since this time. */
    synchronized boolean isUnused(long sinceNs) {
        return open == null && opening == null && wantedNs - sinceNs < 0;
    }

    @Nullable OpenChunk open() {
        return open;
    }

    /**
     * Returns whether this chunk is still the open one and its lease is valid, so that no write, by
     * this mount or another, can have bypassed it.
     */
    boolean isLeased(OpenChunk chunk) {
        return chunk.equals(open) && lease.isValid();
    }

    /** Returns the known lookup result if it is suitable for this use, otherwise null. */
    synchronized @Nullable LookupResult usable(boolean create, ChunkIo.Use use, boolean writeHeld) {
        OpenChunk chunk = open;
        if (chunk != null) {
            chunk.touch();
            return isGood(chunk, use, writeHeld) && chunk.stale() == 0
                    ? new LookupResult(chunk)
                    : null;
        }
        return bare == null || create || (bare.pack() != 0 && use == ChunkIo.Use.CHANGE)
                ? null
                : bare;
    }

    /** The server has said that the position has another pack. */
    synchronized void forgetPack(long pack) {
        if (bare != null && bare.pack() == pack) {
            bare = null;
        }
        if (open != null && open.pack() == pack) {
            open.endEpoch();
        }
    }

    private static boolean isGood(OpenChunk chunk, ChunkIo.Use use, boolean writeHeld) {
        boolean written = chunk.grant().mode() == ChunkGrant.Mode.WRITE;
        return switch (use) {
            case READ -> !writeHeld || written || chunk.isFrozen();
            case CHANGE -> !writeHeld || written;
            case FREEZE -> chunk.isCloneable() && chunk.grant().mode() == ChunkGrant.Mode.READ;
        };
    }

    /**
     * Joins an opening in progress. Returns null when there is none, and the caller has to begin
     * one.
     */
    synchronized @Nullable CompletableFuture<LookupResult> join(
            boolean create, ChunkIo.Use use, CompletableFuture<LookupResult> mine) {
        boolean does = use == ChunkIo.Use.READ || use == openingFor;
        if (opening != null && does && (openingCreates || !create)) {
            return opening;
        }
        opening = mine;
        openingCreates = create;
        openingFor = use;
        return null;
    }

    /** Completes an opening. A null chunk means that there is no such chunk. */
    void opened(CompletableFuture<LookupResult> mine, @Nullable OpenChunk chunk) {
        answered(mine, new LookupResult(chunk));
    }

    void answered(CompletableFuture<LookupResult> mine, LookupResult answer) {
        OpenChunk chunk = answer.chunk();
        synchronized (this) {
            // A later opening may already have stored a chunk here. A reader's reply may also
            // arrive after the writer's copy of its chunk.
            boolean isLate = chunk != null && open != null && open.epoch() > chunk.epoch();
            if (!isLate && (chunk != null || mine.equals(opening))) {
                open = chunk;
                bare = chunk == null ? answer : null;
            }
            ended(mine);
            if (forgotten && chunk != null) {
                chunk.forget();
            }
        }
        mine.complete(answer);
    }

    void failed(CompletableFuture<LookupResult> mine, FsException failure) {
        ended(mine);
        mine.completeExceptionally(failure);
    }

    private synchronized void ended(CompletableFuture<LookupResult> mine) {
        if (mine.equals(opening)) {
            opening = null;
        }
    }

    /**
     * Forgets the chunk because the lease is gone. The result of an opening still in flight is
     * invalidated too.
     */
    synchronized void forget() {
        forgotten = true;
        if (open != null) {
            open.forget();
        }
    }
}
