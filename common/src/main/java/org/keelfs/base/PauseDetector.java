package org.keelfs.base;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects that this process was paused, for example by SIGSTOP, a frozen cgroup or a migration, so
 * that timeouts can restart afterwards. A long gap between two ticks indicates a pause. The class
 * wraps a {@link TransferProgress} and adds this information to it. Thread-safe.
 */
public final class PauseDetector implements TransferProgress {
    /** The owner calls {@link #tick} this often. */
    public static final long TICK_MS = 250;

    private static final long GAP_NS = 2_000_000_000L;

    private final TransferProgress transfers;
    private final LongSupplier nanoTime;
    private volatile long tickedNs;
    private volatile @Nullable Long wokenNs;

    public PauseDetector(TransferProgress transfers, LongSupplier nanoTime) {
        this.transfers = transfers;
        this.nanoTime = nanoTime;
        this.tickedNs = nanoTime.getAsLong();
    }

    /** Records that the process is running. */
    public void tick() {
        long nowNs = nanoTime.getAsLong();
        if (nowNs - tickedNs > GAP_NS) {
            wokenNs = nowNs;
        }
        tickedNs = nowNs;
    }

    @Override
    public long idleNs() {
        return transfers.idleNs();
    }

    @Override
    public long sincePauseNs() {
        long nowNs = nanoTime.getAsLong();
        if (nowNs - tickedNs > GAP_NS) {
            return 0; // This thread has woken before the ticker.
        }
        Long woken = wokenNs;
        return woken == null ? Long.MAX_VALUE : Math.max(0, nowNs - woken);
    }
}
