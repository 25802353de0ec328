package org.keelfs.client.quota;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Room in quotas for one call. The room is free again at the close, unless the call has used it.
 * Confined to the call's thread.
 */
public final class Reservation implements AutoCloseable {
    private final @Nullable Consumer<Boolean> onEnd;
    private final boolean needsServer;
    private boolean used;

    /**
     * @param onEnd hears whether the room was used
     */
    Reservation(@Nullable Consumer<Boolean> onEnd, boolean needsServer) {
        this.needsServer = needsServer;
        this.onEnd = onEnd;
    }

    /** For a call that no quota limits. */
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

    /** The call has made its change. */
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
