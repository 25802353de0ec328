package org.keelfs.client.namespace;

import java.util.Collection;
import org.keelfs.model.InodeId;

/**
 * Learns what has become of the commands that a mount had queued before its suspension. No method
 * waits.
 */
public interface ReplayTarget {
    /** The server has cancelled a command, although the application received a successful reply. */
    void onDropped(QueuedCommand command);

    /**
     * All commands have their replies. The cached rows of these inodes may differ from the
     * server's.
     */
    void onReplayed(Collection<InodeId> inodes);
}
