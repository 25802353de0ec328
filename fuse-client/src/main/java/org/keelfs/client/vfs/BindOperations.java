package org.keelfs.client.vfs;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.restart.Fact.Bound;
import org.keelfs.model.InodeId;

/**
 * Begins and ends the bind mounts of pods. The end of one saves the files below its directory, and
 * does not wait for the data of other pods. Thread-safe.
 */
public final class BindOperations {
    private final VfsParts parts;
    private final FinalFlush flush;

    BindOperations(VfsParts parts, FinalFlush flush) {
        this.parts = parts;
        this.flush = flush;
    }

    /** Applies the options of a bind mount. Never waits. */
    public void bind(Bound bound) {
        parts.binds().add(bound);
    }

    /**
     * Makes durable what may have been written through a bind mount, and forgets it. Any file may
     * belong to one that was never announced. Leaves losses to be reported later.
     */
    public void unbind(long key) {
        Bound bound = parts.binds().find(key);
        try {
            if (bound == null) {
                flush.syncOnly(_ -> true);
            } else if (!bound.isReadOnly()) {
                Map<InodeId, Set<InodeId>> asked = new HashMap<>();
                Function<InodeId, Set<InodeId>> quotas =
                        inode -> asked.computeIfAbsent(inode, parts.quotas()::limitedAbove);
                flush.syncOnly(inode -> mayBeBelow(inode, bound.directory(), quotas));
            }
        } catch (FsException e) {
            if (e.errno() != Errno.EINTR) { // The successor of a killed driver asks again.
                parts.binds().remove(key);
            }
            throw e;
        }
        parts.binds().remove(key);
    }

    /** A file is under all quotas of each directory above it, and each claim has its own quota. */
    private boolean mayBeBelow(
            InodeId inode, InodeId directory, Function<InodeId, Set<InodeId>> quotas) {
        return switch (parts.binds().place(inode, directory)) {
            case INSIDE -> true;
            case OUTSIDE -> false;
            case UNKNOWN ->
                    quotas.apply(inode).isEmpty()
                            || quotas.apply(inode).containsAll(quotas.apply(directory));
        };
    }
}
