package org.keelfs.client.data;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.data.RunSplitter.ChunkRun;

/**
 * The write-back of one run of dirty sectors, while it is in flight. Its pages do not change until
 * it finishes, so that it can be encrypted again for another epoch.
 */
final class FlushOp {
    final FilePages file;
    final ChunkRun where;
    final long from;

    /**
     * One page for each sector. The operation becomes the owner of a page when the sector gets a
     * newer one.
     */
    final int[] frames;

    /** Completes when the result has been applied to the file's pages. */
    final CompletableFuture<@Nullable Void> done = new CompletableFuture<>();

    /** {@link System#nanoTime} when the run was taken for sending. */
    final long sinceNs = System.nanoTime();

    /** Set once by the sender. */
    long deadlineNs;

    /** Its share of {@link FilePages#window}. Set once by the sender. */
    int permits;

    /**
     * Whether the run is sent in one network frame with other runs, in which case all of them must
     * fit into the window.
     */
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
