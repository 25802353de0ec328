package org.keelfs.client.namespace;

import java.util.Collection;
import java.util.List;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.NamespaceCommand;

/**
 * Learns what has become of the commands that a mount had queued before its suspension. No method
 * waits.
 */
public interface ReplayTarget {
    /**
     * A command is dropped, although its program got an answer.
     *
     * @param subjects the inodes that it would have created, changed, moved or removed
     * @param parents the directories whose names it would have changed
     */
    void onDropped(NamespaceCommand<?> command, List<InodeId> subjects, List<InodeId> parents);

    /** All commands are answered. The cached rows of these inodes may differ from the server's. */
    void onReplayed(Collection<InodeId> inodes);
}
