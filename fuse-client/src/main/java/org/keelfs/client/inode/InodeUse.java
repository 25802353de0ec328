package org.keelfs.client.inode;

import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.LeaseUse;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * An inode whose lease the current thread uses. Until {@link #close} the mount does not return the
 * lease, so the thread must not wait for another mount. Confined to that thread.
 */
public final class InodeUse implements AutoCloseable {
    private final InodeId inode;
    private final LeaseUse lease;
    private final InodeReader reader;
    private boolean closed;

    InodeUse(InodeId inode, LeaseUse lease, InodeReader reader) {
        this.inode = inode;
        this.lease = lease;
        this.reader = reader;
        LockOrder.onAcquired(WaitRank.LEASE, 0);
    }

    public InodeId inode() {
        return inode;
    }

    /** Whether the lease has the mode DIRECT. Only a caller that has accepted it can get it. */
    public boolean isDirect() {
        return lease.isDirect();
    }

    /**
     * Returns the current attributes. If they are not cached, they are fetched from the server,
     * which replies to a lease holder immediately.
     *
     * @throws org.keelfs.base.FsException ESTALE if the inode is gone
     */
    public Attributes attributes(Call call) {
        return isDirect() && reader.shared().file(inode) instanceof DirectFile file
                ? file.inode.attributes()
                : reader.underLease(call, inode);
    }

    /** Ends the use. Does nothing the second time. */
    @Override
    public void close() {
        if (!closed) {
            closed = true;
            LockOrder.onReleased(WaitRank.LEASE, 0);
            lease.close();
        }
    }
}
