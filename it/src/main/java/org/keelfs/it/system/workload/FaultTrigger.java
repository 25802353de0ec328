package org.keelfs.it.system.workload;

import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualTime;

/**
 * Lets a fault begin at a chosen step of a {@link LockingApplication} or a {@link
 * BuildingApplication}. Most of these steps last only microseconds, so a fault at a random time
 * would hardly ever hit a host in one of them.
 */
final class FaultTrigger {
    /** The moments at which the loss of a host endangers an update. */
    enum Moment {
        /** The host has just taken a lock by name. */
        LOCKED,
        /** The host has just made the name that declares its closed files complete. */
        MARKED,
        /** The host has the lock, and has read the file. */
        READ,
        /** The host has written the new contents, but has neither renamed nor synced the file. */
        WRITTEN,
        /** Another host has just got the lock that this host has released. */
        HANDED_OVER
    }

    private final SplittableRandom random;
    private @Nullable Moment awaited;
    private CompletableFuture<@Nullable MountHost> reached = new CompletableFuture<>();

    FaultTrigger(SplittableRandom random) {
        this.random = random;
    }

    /**
     * Picks a random {@link Moment}, waits until a host reaches it, and returns that host. Returns
     * null on timeout.
     */
    @Nullable MountHost await(long limitNs) {
        if (awaited != null) {
            return null; // Another fault is waiting.
        }
        awaited = Moment.values()[random.nextInt(Moment.values().length)];
        reached = new CompletableFuture<>();
        var timeout = SeededScheduler.active().startLater(() -> reached.complete(null), limitNs);
        MountHost mount = reached.join();
        timeout.cancel(false);
        awaited = null;
        return mount;
    }

    /** Called by the applications. */
    void onMoment(Moment moment, MountHost mount) {
        if (moment == awaited && reached.complete(mount)) {
            VirtualTime.sleep(US); // The fault begins before the application's next call.
        }
    }
}
