package org.keelfs.client.data;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.data.RunSplitter.ChunkRun;

/**
 * A dirty run in flight. Its frames do not change before it ends, so that it can be encrypted again
 * for another epoch.
 */
final class FlushOp {
    final FilePages file;
    final ChunkRun where;
    final long from;

    /** One for each sector. The operation owns a frame when the page has a newer one. */
    final int[] frames;

    /** Completes when the pages know the result. */
    final CompletableFuture<@Nullable Void> done = new CompletableFuture<>();

    /** {@link System#nanoTime} when the run was taken for sending. */
    final long sinceNs = System.nanoTime();

    /** Set once by the sender. */
    long deadlineNs;

    /** Its part of {@link FilePages#window}. Set once by the sender. */
    int permits;

    /** It leaves in one frame with other runs, so all of them must fit into the window. */
    boolean isHeldBack;

    FlushOp(FilePages file, ChunkRun where, long from, int[] frames) {
        this.file = file;
        this.where = where;
        this.from = from;
        this.frames = frames;
    }

    int count() {
        return frames.length;
    }

    long end() {
        return from + frames.length;
    }
}
