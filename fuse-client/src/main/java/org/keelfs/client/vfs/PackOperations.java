package org.keelfs.client.vfs;

import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.keelfs.client.api.Call;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.pack.PackedFiles;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Gives the packer, which converts chunks to erasure-coded chunks (packs), access to files: it
 * acquires their leases and updates their counts of allocated sectors.
 */
record PackOperations(VfsParts parts, WriteBacks writeBacks, UnaryOperator<InodeId> in)
        implements PackedFiles {
    @Override
    public <T> T underLease(Call call, InodeId inode, Function<InodeId, T> query) {
        InodeId id = in.apply(inode);
        try (InodeUse _ = parts.access().use(call, id, LeaseMode.READ, false)) {
            return query.apply(id);
        }
    }

    @Override
    public void onInserted(Call call, InodeId inode, long index, int sectors) {
        InodeId id = in.apply(inode);
        try (InodeUse _ = parts.access().use(call, id, LeaseMode.WRITE, false);
                FileState state = parts.access().lock(call, id)) {
            var _ = state.owned();
            parts.data().replaced(id, index, index + 1);
            state.addAllocated(sectors, 0);
        }
        writeBacks.note(id);
    }
}
