package org.keelfs.client.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.function.LongSupplier;
import org.keelfs.base.TransferProgress;

/**
 * Keeps the dirty bytes at what the line stores in some seconds. An fsync, an unmount and another
 * host that wants a file all wait for these bytes. Thread-safe.
 *
 * <p>The limit starts low and grows by each stored byte, as in TCP's slow start. So on a fast line
 * the limit is the whole buffer after a few round trips. While the line is slow the limit also
 * decays, and settles at the rate times {@link #DRAIN_NS}.
 */
final class DirtyLimit {
    /** The dirty bytes are stored within about this time. */
    private static final long DRAIN_NS = 4_000_000_000L;

    /** Smaller runs would spend a slow link on headers and round trips. */
    private static final long BYTES_MIN = 256 << 10;

    /** On a line that was slow within this time, only a pause this long counts as silence. */
    private static final long NARROW_NS = 10_000_000_000L;

    /** Dirty bytes also go by truncation and deletion, which wake no writer. */
    private static final long POLL_INTERVAL_MS = 50;

    private final long bytesMax;
    private final LongSupplier dirtyBytes;
    private final TransferProgress progress;
    private final LongSupplier nanoTime;

    /** Changed under the lock. */
    private volatile long bytes;

    @GuardedBy("this")
    private long storedNs;

    @GuardedBy("this")
    private long tickNs;

    DirtyLimit(
            DataConfig config,
            LongSupplier dirtyBytes,
            TransferProgress progress,
            LongSupplier nanoTime) {
        this.bytesMax = config.dirtyBytesMax();
        this.bytes = Math.min(config.dirtyBytesFirst(), bytesMax);
        this.dirtyBytes = dirtyBytes;
        this.progress = progress;
        this.nanoTime = nanoTime;
        this.tickNs = nanoTime.getAsLong();
        this.storedNs = tickNs;
    }

    /** Whether writers have to wait for the line. A full buffer is not this class's concern. */
    boolean isReached() {
        long limit = bytes;
        return limit < bytesMax && dirtyBytes.getAsLong() >= limit;
    }

    /** So many bytes are at a majority now. */
    void onStored(long stored) {
        if (bytes < bytesMax) {
            synchronized (this) {
                storedNs = nanoTime.getAsLong();
                bytes = Math.min(bytesMax, bytes + stored);
                notifyAll();
            }
        }
    }

    /** Called every few hundred milliseconds. */
    synchronized void onTick() {
        long nowNs = nanoTime.getAsLong();
        if (progress.isUnderWay() && dirtyBytes.getAsLong() > 0) {
            double kept = Math.exp((double) (tickNs - nowNs) / DRAIN_NS);
            bytes = Math.max(BYTES_MIN, (long) (bytes * kept));
        }
        tickNs = nowNs;
    }

    /**
     * Waits until the dirty bytes are below the limit. If nothing moves, the nodes are silent or
     * full, and the line is not the reason. Writers then get the whole buffer.
     *
     * @param flush starts the write-back of all files
     */
    void awaitRoom(Runnable flush) throws InterruptedException {
        long beganNs = nanoTime.getAsLong();
        while (isReached()) {
            flush.run();
            awaitChange(beganNs);
        }
    }

    @SuppressWarnings("WaitNotInLoop") // the loop is the caller's
    private synchronized void awaitChange(long beganNs) throws InterruptedException {
        long nowNs = nanoTime.getAsLong();
        long idleNs = Math.min(progress.idleNs(), Math.min(nowNs - beganNs, nowNs - storedNs));
        if (idleNs >= TransferProgress.PAUSE_MAX_NS && progress.idleNs() >= NARROW_NS) {
            bytes = bytesMax;
        } else if (isReached()) {
            wait(POLL_INTERVAL_MS);
        }
    }
}
