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
        boolean own = session.id.equals(other.id);
        return switch (needed) {
            case RECALL_WRITER -> !own && mode == LeaseMode.WRITE;
            case RECALL_CACHES -> !own && !mode.isShared();
            case RECALL_OTHERS -> !own || mode.isShared();
            case PERMISSIONS, READ, WRITE, DIRECT ->
                    own ? blocksOwn(needed.mode()) : blocksOther(needed.mode());
        };
    }

    /** A recalled lease cannot be upgraded, and DIRECT is never converted from or to a mode. */
    private boolean blocksOwn(LeaseMode needed) {
        return (mode == LeaseMode.DIRECT) != (needed == LeaseMode.DIRECT)
                || isEndingDirect()
                || (recallKeep != null && (needed == LeaseMode.WRITE || !mode.covers(needed)));
    }

    private boolean blocksOther(LeaseMode needed) {
        return !mode.isCompatible(needed) || isEndingDirect();
    }

    /**
     * Whether this is a DIRECT lease that is about to end. No session may join it, because the new
     * holder would continue in epochs that are meant to end with it.
     */
    private boolean isEndingDirect() {
        return mode == LeaseMode.DIRECT && (recallKeep != null || session.isRecording());
    }
}
