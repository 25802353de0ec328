package org.keelfs.client.quorum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.ChunkIo.Opened;
import org.keelfs.model.InodeId;
import org.keelfs.register.ChunkGrant;

/** One chunk of a file: open, absent, or being opened. Guarded by itself. */
final class ChunkState {
    /** The chunk's file and index. */
    record Place(InodeId inode, long index) implements Comparable<Place> {
        @Override
        public int compareTo(Place other) {
            int files = Long.compare(inode.value(), other.inode.value());
            return files != 0 ? files : Long.compare(index, other.index);
        }
    }

    final Place place;

    @GuardedBy("this")
    private @Nullable OpenChunk open;

    @GuardedBy("this")
    private boolean absent;

    @GuardedBy("this")
    private @Nullable CompletableFuture<Opened> opening;

    @GuardedBy("this")
    private boolean openingCreates;

    @GuardedBy("this")
    private ChunkIo.Use openingFor = ChunkIo.Use.READ;

    @GuardedBy("this")
    private boolean forgotten;

    /** When an opening has last asked for this state. */
    volatile long wantedNs = System.nanoTime();

    ChunkState(Place place) {
        this.place = place;
    }

    /** Whether the chunk is absent or failed to open, and was not asked for since this time. */
    synchronized boolean isUnused(long sinceNs) {
        return open == null && opening == null && wantedNs - sinceNs < 0;
    }

    synchronized @Nullable OpenChunk open() {
        return open;
    }

    /** The known answer if it is good for this use, otherwise null. */
    synchronized @Nullable Opened usable(boolean create, ChunkIo.Use use, boolean writeHeld) {
        OpenChunk chunk = open;
        if (chunk != null) {
            chunk.touch();
            return isGood(chunk, use, writeHeld) && chunk.stale() == 0 ? new Opened(chunk) : null;
        }
        return absent && !create ? Opened.ABSENT : null;
    }

    private static boolean isGood(OpenChunk chunk, ChunkIo.Use use, boolean writeHeld) {
        boolean written = chunk.grant().mode() == ChunkGrant.Mode.WRITE;
        return switch (use) {
            case READ -> !writeHeld || written || chunk.isFrozen();
            case CHANGE -> !writeHeld || written;
            case FREEZE -> chunk.isFrozen() && chunk.grant().mode() == ChunkGrant.Mode.READ;
        };
    }

    /**
     * Joins an opening in progress. Returns null when there is none, and the caller has to begin
     * one.
     */
    synchronized @Nullable CompletableFuture<Opened> join(
            boolean create, ChunkIo.Use use, CompletableFuture<Opened> mine) {
        boolean does = use == ChunkIo.Use.READ || use == openingFor;
        if (opening != null && does && (openingCreates || !create)) {
            return opening;
        }
        opening = mine;
        openingCreates = create;
        openingFor = use;
        return null;
    }

    /** The opening has ended. Null: there is no such chunk. */
    void opened(CompletableFuture<Opened> mine, @Nullable OpenChunk chunk) {
        synchronized (this) {
            ended(mine);
            open = chunk;
            absent = chunk == null;
            if (forgotten && chunk != null) {
                chunk.forget();
            }
        }
        mine.complete(new Opened(chunk));
    }

    void failed(CompletableFuture<Opened> mine, FsException failure) {
        ended(mine);
        mine.completeExceptionally(failure);
    }

    private synchronized void ended(CompletableFuture<Opened> mine) {
        if (mine.equals(opening)) {
            opening = null;
        }
    }

    /** The lease is gone. An answer that is still on its way does not count either. */
    synchronized void forget() {
        forgotten = true;
        if (open != null) {
            open.forget();
        }
    }
}
