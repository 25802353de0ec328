package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number of unauthenticated connections to a port. Refusing new connections at the limit
 * would let idle connections lock everybody out. Instead, the oldest connection from the address
 * with the most connections is closed. Thread-safe.
 *
 * @param <C> a connection
 */
public final class UnauthenticatedPeers<C> {
    private final int max;

    /** The address of each connection, the oldest first. */
    @GuardedBy("this")
    private final Map<C, String> addresses = new LinkedHashMap<>();

    @GuardedBy("this")
    private final Map<String, Integer> counts = new HashMap<>();

    public UnauthenticatedPeers(int max) {
        this.max = max;
    }

    /**
     * Adds a connection. Returns the connection that the caller must close to stay within the
     * limit, or null.
     */
    public synchronized @Nullable C add(C connection, String address) {
        addresses.put(connection, address);
        counts.merge(address, 1, Integer::sum);
        if (addresses.size() <= max) {
            return null;
        }
        int most = Collections.max(counts.values());
        for (Map.Entry<C, String> each : addresses.entrySet()) {
            if (counts.getOrDefault(each.getValue(), 0) == most) {
                C oldest = each.getKey();
                remove(oldest);
                return oldest;
            }
        }
        return null;
    }

    /** Removes a connection that has closed or authenticated. */
    public synchronized void remove(C connection) {
        String address = addresses.remove(connection);
        if (address != null) {
            counts.computeIfPresent(address, (_, count) -> count == 1 ? null : count - 1);
        }
    }
}
