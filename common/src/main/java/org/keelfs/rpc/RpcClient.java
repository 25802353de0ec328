package org.keelfs.rpc;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.TransferProgress;

/**
 * A pool of connections to one peer. The pool connects for the first call, and again after a
 * connection broke. Calls wait while the pool connects. When that fails, they end UNREACHABLE, or
 * REFUSED when a certificate is the reason. Further calls end in the same way, without waiting,
 * until the next attempt.
 */
public interface RpcClient extends RpcCaller, AutoCloseable {
    /** Host and port for logs. */
    String address();

    /** Whether at least one connection is up now. */
    boolean isConnected();

    /** Whether the pool has closed its connections only for lack of calls. */
    default boolean isIdle() {
        return false;
    }

    /**
     * Why the last attempt to connect by QUIC has failed, or null. A firewall often blocks only
     * UDP, and the cluster looks healthy then.
     */
    default @Nullable String quicFailure() {
        return null;
    }

    /** Of the connections to this peer. */
    default TransferProgress progress() {
        return TransferProgress.NONE;
    }

    /** Ends the connections. Unanswered calls end UNREACHABLE. */
    @Override
    void close();
}
