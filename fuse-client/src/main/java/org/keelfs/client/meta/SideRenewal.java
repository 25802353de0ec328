package org.keelfs.client.meta;

import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Clock;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.Rpcs;

/**
 * Renews a session over a second connection while the regular renewal is stuck behind large frames.
 * It only picks up new keys and extends the lease term. Recalls, restarts and the termination of
 * the session are still handled on the session's own connection. Thread-safe; never blocks.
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
     * Sends a renewal, unless one is in flight. Its timeout is the whole lease term, because a
     * packet can wait for seconds in a modem's queue and a late reply is still valid.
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
