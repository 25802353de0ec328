package org.keelfs.client.lease;

import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.lease.LeaseHolder;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/** What the mount's record has of one lease. Guarded by the lock of its {@link LeaseEntry}. */
final class RecordedLease {
    private final InodeId inode;
    private final Cell recorded;
    private Fact.@Nullable Lease fact;

    RecordedLease(InodeId inode, MountRecord record) {
        this.inode = inode;
        this.recorded = record.cell();
    }

    /** A successor may rely on the lease until its return is sent. */
    void update(LeaseHolder holder) {
        LeaseMode held = holder.mode();
        if (held == LeaseMode.NONE || held == LeaseMode.PERMISSIONS) {
            fact = null;
            recorded.clear();
            return;
        }
        LeaseMode mode = holder.isReturnSent() ? LeaseMode.NONE : held;
        long generation = holder.isGrantPending() ? 0 : holder.generation();
        if (fact == null || fact.mode() != mode || fact.generation() != generation) {
            fact = new Fact.Lease(inode, mode, generation);
            recorded.set(fact);
        }
    }
}
