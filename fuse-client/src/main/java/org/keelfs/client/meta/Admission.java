package org.keelfs.client.meta;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers that the metadata server has rejected this mount's certificate or its request for a new
 * session, so that applications get an error immediately. The mount keeps retrying, because an
 * administrator may admit it again. Thread-safe.
 */
final class Admission {
    private static final Logger LOG = LoggerFactory.getLogger(Admission.class);

    /**
     * Delay between two requests for a session that was refused. Each request causes an event in
     * the audit log.
     */
    private static final long ASK_AGAIN_NS = 5_000_000_000L;

    private record Refusal(Errno errno, String message, boolean ofSession, long atNs) {}

    private volatile @Nullable Refusal refusal;

    /** Clears the refusal, because the server has accepted a renewal or opened a session. */
    void onAdmitted() {
        refusal = null;
    }

    /** Records that no new session could be opened. A missing reply is not treated as a refusal. */
    void onOpenFailed(FsException why) {
        if (why.errno() == Errno.EACCES || why.errno() == Errno.ENODEV) {
            note(why.errno(), why, true);
        }
    }

    /**
     * Records a failed renewal. Only the status REFUSED means that the certificate was rejected.
     */
    void onRenewalFailed(RpcException why, boolean limited) {
        Refusal last = refusal;
        if (why.status() == RpcStatus.REFUSED) {
            note(limited ? Errno.EACCES : Errno.EIO, why, false);
        } else if (last != null && !last.ofSession) {
            refusal = null;
        }
    }

    private void note(Errno errno, Exception why, boolean ofSession) {
        if (refusal == null) {
            LOG.warn("The metadata server refuses this mount: {}", why.getMessage());
        }
        refusal =
                new Refusal(errno, String.valueOf(why.getMessage()), ofSession, System.nanoTime());
    }

    /** Whether a new session was refused a moment ago. */
    boolean isPausing() {
        Refusal last = refusal;
        return last != null && last.ofSession && System.nanoTime() - last.atNs < ASK_AGAIN_NS;
    }

    /**
     * Returns the error to give to applications, or null. A mount is not treated as refused while
     * its leases are still valid.
     */
    @Nullable FsException error(LeaseTerm term) {
        Refusal last = refusal;
        return last == null || term.leftNs() > 0 ? null : new FsException(last.errno, last.message);
    }
}
