package org.keelfs.metadata.lease.table;

import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Leasable;

/** The lease of one session on one object. Owned by the lease table. */
final class HeldLease {
    final LeaseSession session;
    final Leasable object;
    final long since;
    LeaseMode mode;
    long generation;

    /**
     * Mode that the holder may keep after the recall, or null if the lease is not being recalled.
     */
    @Nullable LeaseMode recallKeep;

    long recalledNs;

    /** The session's last renewal before the lease was last granted. */
    long grantedNs;

    HeldLease(LeaseSession session, Leasable object, LeaseMode mode, long since) {
        this.session = session;
        this.object = object;
        this.since = since;
        this.mode = mode;
    }

    LeaseState state() {
        return new LeaseState(object.inode(), mode, generation, since);
    }

    /** Whether {@code other} must wait until this lease is returned. */
    boolean conflicts(LeaseSession other, LeaseNeed.Kind needed) {
        if (!session.id.equals(other.id)) {
            return needed == LeaseNeed.Kind.RECALL_OTHERS || !mode.isCompatible(needed.mode());
        }
        // A recalled lease cannot be upgraded.
        return needed == LeaseNeed.Kind.WRITE && recallKeep != null;
    }
}
