package org.keelfs.client.quota;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Quota headroom reserved for one call. Closing the reservation releases the headroom, unless the
 * call has used it. Confined to the call's thread.
 */
public final class Reservation implements AutoCloseable {
    private final @Nullable Consumer<Boolean> onEnd;
    private final boolean needsServer;
    private boolean used;

    /**
     * @param onEnd is told whether the reservation was used
     */
    Reservation(@Nullable Consumer<Boolean> onEnd, boolean needsServer) {
        this.needsServer = needsServer;
        this.onEnd = onEnd;
    }

    /** Returns an empty reservation, for a call that no quota limits. */
    public static Reservation none() {
        return new Reservation(null, false);
    }

    /**
     * Whether the amount is more than a mount may add on its own. The call must then make its
     * change with a command that the server checks against the quotas, and must not queue it.
     */
    public boolean needsServer() {
        return needsServer;
    }

    /** Records that the call has made its change. */
    public void use() {
        used = true;
    }

    void end(boolean wasUsed) {
        if (onEnd != null) {
            onEnd.accept(wasUsed);
        }
    }

    @Override
    public void close() {
        end(used);
    }
}
