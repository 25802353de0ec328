package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.model.InodeId;

/**
 * The holder of WRITE has stored the {@link QueuedAppends} of a file at a majority of its replicas.
 * The queue becomes empty.
 *
 * @param inode the file
 * @param start {@link QueuedAppends#start} of the stored appends
 * @param end their {@link QueuedAppends#end}. A queue with more appends stays: the mount has lost
 *     its lease. A shorter queue has lost its last append in a power cut, and goes too
 */
public record AppendsStoredCommand(InodeId inode, long start, long end)
        implements NamespaceCommand<InodeRow> {

    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        return NamespaceReads.inode(tables, origin.volume(), inode);
    }

    /** The version grows: a mount may have cached what the nodes had below the queue. */
    @Override
    public CommandOutcome apply(InodeRow row, NamespaceTables tables, Origin origin) {
        InodeEdit edit = InodeEdit.of(row);
        if (row.appends().start() == start && row.appends().end() <= end) {
            edit.appends = QueuedAppends.NONE;
        }
        return CommandOutcome.ofInode(edit.put(tables));
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
