package org.keelfs.client.namespace;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.keelfs.model.InodeId;

/**
 * Collects the inodes whose WRITE lease arrives during an unlink or a rename. Another mount may
 * have moved such an inode under the name since its lookup, so the server may change it too. No
 * other inode of this mount can be there, because that move would have recalled its lease.
 * Thread-safe.
 */
public final class GrantWatch implements AutoCloseable {
    private final Set<InodeId> granted = ConcurrentHashMap.newKeySet();
    private final Consumer<GrantWatch> onClose;
    private volatile boolean isSubmitted;

    GrantWatch(Consumer<GrantWatch> onClose) {
        this.onClose = onClose;
    }

    /**
     * The server will decide the command. From now on the mount queues no changes of those inodes.
     */
    public void beforeSubmit() {
        isSubmitted = true;
    }

    void onGranted(InodeId inode) {
        granted.add(inode);
    }

    boolean mayChange(InodeId inode) {
        return isSubmitted && granted.contains(inode);
    }

    /** Stops watching. Call this once the caches reflect the outcome of the command. */
    @Override
    public void close() {
        onClose.accept(this);
    }
}
