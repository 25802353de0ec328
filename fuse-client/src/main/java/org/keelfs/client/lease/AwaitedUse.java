package org.keelfs.client.lease;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reserves the first use of a lease for the thread that requested it. The use begins when the grant
 * arrives, so a recall that immediately follows the grant waits for this thread. Without this rule
 * two mounts could pass a lease back and forth and make no progress. Thread-safe.
 */
public final class AwaitedUse implements AutoCloseable {
    private @Nullable LeaseUse use;
    private boolean over;

    /** The grant arrived. */
    synchronized void begin(Supplier<@Nullable LeaseUse> grant) {
        if (use == null && !over) {
            use = grant.get();
        }
    }

    /**
     * Returns the use, which the caller must close, or null if no grant arrived or the lease was
     * already recalled.
     */
    public synchronized @Nullable LeaseUse take() {
        LeaseUse taken = use;
        use = null;
        over = true;
        return taken;
    }

    /** Ends a use that was not taken. */
    @Override
    public void close() {
        LeaseUse left = take();
        if (left != null) {
            left.close();
        }
    }
}
