package org.keelfs.client.meta;

import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Clock;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.Rpcs;

/**
 * Renews a session over a second connection, while the usual renewal waits behind long frames. It
 * only takes new keys, and extends the term. Recalls, restarts and the end of the session stay with
 * the session's own connection. Thread-safe; never blocks.
 */
final class SideRenewal {
    private final RpcCaller side;
    private final LeaseTerm term;
    private final Clock clock;
    private final SessionListener listener;
    private final Executor blocking;
    private final AtomicBoolean underWay = new AtomicBoolean();

    SideRenewal(
            RpcCaller side,
            LeaseTerm term,
            Clock clock,
            SessionListener listener,
            Executor blocking) {
        this.side = side;
        this.term = term;
        this.clock = clock;
        this.listener = listener;
        this.blocking = blocking;
    }

    /**
     * Sends a renewal, unless one is under way. Its timeout is the whole term: in the queue of a
     * modem a packet can wait for seconds, and a late answer still counts.
     */
    void renew(OpenSession session, long progress) {
        if (!underWay.compareAndSet(false, true)) {
            return;
        }
        long askedNs = clock.sinceBootNs();
        var request = session.renewal(progress).setAside(true).build();
        var _ =
                side.call(Rpcs.RENEW, request, session.leaseTermMs)
                        .thenAcceptAsync(
                                reply -> {
                                    listener.onKeys(reply.getKeys());
                                    listener.onRevoked(reply.getRevokedNodesList());
                                    if (session.isExtendedBy(request, reply)) {
                                        term.extend(askedNs, session.leaseTermMs);
                                    }
                                },
                                blocking)
                        .whenComplete((_, _) -> underWay.set(false));
    }
}
