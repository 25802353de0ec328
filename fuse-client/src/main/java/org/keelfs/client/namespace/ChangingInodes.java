package org.keelfs.client.namespace;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.keelfs.model.InodeId;

/**
 * Tracks the inodes that a command in flight to the server is changing, and whose cached state may
 * therefore be stale. Thread-safe.
 */
final class ChangingInodes {
    private final Map<InodeId, Integer> commands = new ConcurrentHashMap<>();
    private final List<GrantWatch> watches = new CopyOnWriteArrayList<>();

    /**
     * Marks inodes that the server is about to change. The caller closes the result once the caches
     * reflect the reply.
     */
    NamespaceWriter.PendingChange begin(Collection<InodeId> inodes) {
        List<InodeId> marked = List.copyOf(inodes);
        marked.forEach(inode -> commands.merge(inode, 1, Integer::sum));
        return () -> marked.forEach(this::end);
    }

    private void end(InodeId inode) {
        commands.computeIfPresent(inode, (_, count) -> count == 1 ? null : count - 1);
    }

    GrantWatch watchGrants() {
        var watch = new GrantWatch(watches::remove);
        watches.add(watch);
        return watch;
    }

    void onWriteGranted(InodeId inode) {
        watches.forEach(watch -> watch.onGranted(inode));
    }

    boolean contains(InodeId inode) {
        for (GrantWatch watch : watches) {
            if (watch.mayChange(inode)) {
                return true;
            }
        }
        return commands.containsKey(inode);
    }
}
