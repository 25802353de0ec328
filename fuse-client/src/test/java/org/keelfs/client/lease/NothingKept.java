package org.keelfs.client.lease;

import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/** A mount that keeps nothing. */
public class NothingKept implements RecallTarget {
    @Override
    public void beforeReturns(Collection<InodeId> inodes) {}

    @Override
    public void beforeMoreRecalls() {}

    @Override
    public boolean mayFillPages(InodeId inode) {
        return false;
    }

    @Override
    public boolean fillsOnlyUnderWrite(InodeId inode) {
        return false;
    }

    @Override
    public void onDropped(InodeId inode) {}

    @Override
    public @Nullable PageGate gateOf(InodeId inode) {
        return null;
    }

    @Override
    public boolean mayBeDirectory(InodeId inode) {
        return false;
    }

    @Override
    public LeaseMode modeToKeep(InodeId inode, LeaseMode keep) {
        return keep;
    }

    @Override
    public void beforeReturn(
            InodeId inode, LeaseMode held, LeaseMode keep, ReturnLeaseRequest.Builder request) {}

    @Override
    public void forget(InodeId inode) {}

    @Override
    public void onLost(InodeId inode) {}

    @Override
    public void onReadKept(InodeId inode) {}
}
