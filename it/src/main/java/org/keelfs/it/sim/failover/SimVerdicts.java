package org.keelfs.it.sim.failover;

import java.util.Map;
import java.util.OptionalLong;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;

/**
 * Decides which unsent changes a simulated mount keeps after its suspension. The model has no jobs,
 * and treats each lock that it has lost or released like an exposed lock of a real mount.
 *
 * @param verdicts of the server; an inode without one counts as lost
 * @param lockLostNs the last time at which the mount held a lock that another one may have got
 *     since
 */
record SimVerdicts(Map<InodeId, LeaseVerdict> verdicts, OptionalLong lockLostNs) {
    /** Whether dirty data, the oldest of which is from {@code sinceNs}, may be written. */
    boolean keepsData(InodeId inode, long sinceNs) {
        return switch (verdicts.getOrDefault(inode, LeaseVerdict.LOST)) {
            case KEPT -> true;
            case LOST -> false;
            case UNCHANGED, CHANGED -> lockLostNs.isEmpty() || sinceNs - lockLostNs.getAsLong() > 0;
        };
    }

    /** Whether a command that was queued at {@code sinceNs} may be applied. */
    boolean keepsCommand(InodeId inode, long sinceNs) {
        return verdicts.get(inode) != LeaseVerdict.CHANGED && keepsData(inode, sinceNs);
    }
}
