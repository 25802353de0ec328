package org.keelfs.client.quorum;

import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;

/** Calls rounds at their deadlines. Thread-safe. */
final class RoundTicker implements AutoCloseable {
    /** Deliberately coarse, because attempts and hedges take tenths of a second. */
    private static final long TICK_MS = 20;

    private final Set<RoundDriver<?>> drivers = ConcurrentHashMap.newKeySet();
    private final ScheduledFuture<?> ticking;

    RoundTicker(ScheduledExecutorService timer) {
        this.ticking =
                timer.scheduleWithFixedDelay(this::tick, TICK_MS, TICK_MS, TimeUnit.MILLISECONDS);
    }

    void add(RoundDriver<?> driver) {
        drivers.add(driver);
    }

    void remove(RoundDriver<?> driver) {
        drivers.remove(driver);
    }

    /** Returns the union of {@link RoundDriver#awaited} over all running rounds. */
    Set<NodeId> awaited(@Nullable InodeId inode, long ns) {
        var nodes = new TreeSet<NodeId>();
        drivers.forEach(driver -> nodes.addAll(driver.awaited(inode, ns)));
        return nodes;
    }

    private void tick() {
        if (drivers.isEmpty()) {
            return;
        }
        long nowNs = System.nanoTime();
        for (RoundDriver<?> driver : drivers) {
            driver.onTime(nowNs);
        }
    }

    @Override
    public void close() {
        ticking.cancel(false);
    }
}
