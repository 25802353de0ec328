package org.keelfs.client.inode;

import java.util.List;
import java.util.Objects;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;

/**
 * Creates and releases pins at the metadata server. A pin keeps an open file alive after its last
 * link is removed.
 */
public record Pins(
        Leases leases,
        NamespaceWriter writer,
        MetadataCache cache,
        FileData data,
        FileStates states,
        InodeAccess access) {
    /**
     * Pins a file whose state the caller has locked, and waits for the server. Fails with ESTALE if
     * the file no longer exists.
     */
    public void pin(FileState state) {
        var _ = writer.submit(List.of(writer.issuePin(state.inode, true))).getFirst().orThrow();
        state.handles.pinned(true);
        state.handles.pinAcknowledged();
    }

    /**
     * Unpins files whose last handles have been closed. A file without links is deleted at this
     * point.
     */
    public void unpin(List<InodeId> inodes) {
        if (inodes.isEmpty()) {
            return;
        }
        try (NamespaceWriter.PendingChange _ = writer.change(inodes)) {
            inodes.stream().filter(cache::hasNoLink).forEach(states::beginDeleting);
            var outcomes =
                    writer.submit(
                            inodes.stream().map(inode -> writer.issuePin(inode, false)).toList());
            for (int i = 0; i < inodes.size(); i++) {
                // A refusal means that the session has no pin there, so it needs no retry.
                if (outcomes.get(i).errno() == null && outcomes.get(i).inode() == null) {
                    forgetGone(inodes.get(i));
                }
            }
        } finally {
            // An open(2) that waits for the unpin must find that its file is gone.
            inodes.forEach(this::onUnpinned);
        }
    }

    private void onUnpinned(InodeId inode) {
        states.endDeleting(inode);
        Objects.requireNonNull(states.ifPresent(inode)).handles.onUnpinned();
        if (access.tryLock(inode) instanceof FileState state) {
            state.close(); // Drops the state if it is idle now.
        }
    }

    /** The inode does not exist any more. Drops its bytes, its state and its lease. */
    public void forgetGone(InodeId inode) {
        data.markDeleted(inode);
        try (FileState state = access.lock(inode)) {
            state.handles.markGone();
            state.disown();
        }
        boolean _ = data.abandon(inode);
        cache.forget(inode);
        leases.drop(inode);
    }
}
