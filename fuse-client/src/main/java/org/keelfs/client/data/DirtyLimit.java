package org.keelfs.client.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.function.LongSupplier;
import org.keelfs.base.TransferProgress;

/**
 * Limits the dirty bytes to what the network link can write back in a few seconds. This bounds the
 * delay of an fsync, an unmount, or another host that needs a file, all of which wait for these
 * bytes. Thread-safe.
 *
 * <p>The limit starts low and grows by each byte stored, as in TCP's slow start, so on a fast link
 * it reaches the size of the whole buffer after a few round trips. While the link is slow the limit
 * also decays, and settles at the throughput times {@link #DRAIN_NS}.
 */
final class DirtyLimit {
    /** The dirty bytes are stored within about this time. */
    private static final long DRAIN_NS = 4_000_000_000L;

    /** Smaller runs would spend a slow link on headers and round trips. */
    private static final long BYTES_MIN = 256 << 10;

    /**
     * On a link that was slow within this time, only a pause of this length means that the nodes
     * are unresponsive.
     */
    private static final long NARROW_NS = 10_000_000_000L;

    /**
     * Writers poll, because truncation and deletion also reduce the dirty bytes but wake no writer.
     */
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

    /** Returns whether writers have to wait for the link. A full buffer is handled elsewhere. */
    boolean isReached() {
        long limit = bytes;
        return limit < bytesMax && dirtyBytes.getAsLong() >= limit;
    }

    /** Records that this many bytes have been stored at a majority of replicas. */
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
     * Waits until the dirty bytes are below the limit. If nothing makes progress, the cause is not
     * a slow link but unreachable or full nodes, and writers then get the whole buffer.
     *
     * @param flush starts the write-back of all files
     */
    void awaitCapacity(Runnable flush) throws InterruptedException {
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
