package org.keelfs.it.system.workload;

import static org.keelfs.client.api.OpenFlags.EXCLUSIVE;
import static org.keelfs.client.api.OpenFlags.WRITE_ONLY;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * A lock file or lock directory, and the process that believes that it holds it. The invariant is
 * that of docs/operations/outages.md: <b>a lock by name is not granted twice</b>, even if its
 * holder's host is absent, and whether or not the holder writes anything.
 */
final class LockByName {
    private static final Name LOCK = Name.of("lock");

    private record Holder(UserProcess process, long losses) {}

    private final Journal journal;
    private final InodeId directory;
    private final boolean isDirectory;
    private final boolean isQueued;
    private @Nullable Holder holder;
    private boolean isAbandoned;

    /**
     * @param isQueued whether the directory is new, so that an eviction or a conflict can undo the
     *     lock
     */
    LockByName(Journal journal, InodeId directory, boolean isDirectory, boolean isQueued) {
        this.journal = journal;
        this.directory = directory;
        this.isDirectory = isDirectory;
        this.isQueued = isQueued;
    }

    /** Counts the events in which a mount loses changes that it has acknowledged. */
    static long losses(Journal journal) {
        return journal.count("is evicted") + journal.count("Conflict at");
    }

    /** Returns false if another process has the lock. */
    boolean tryLock(UserProcess process) {
        long losses = losses(journal);
        try {
            if (isDirectory) {
                process.mkdir(directory, LOCK);
            } else {
                process.create(directory, LOCK, WRITE_ONLY | EXCLUSIVE).close();
            }
        } catch (FailedCall e) {
            if (e.errno() != Errno.EEXIST) {
                throw e;
            }
            return false;
        }
        Holder earlier = holder;
        journal.check(
                earlier == null
                        || isAbandoned
                        || !earlier.process.isConnected()
                        || (isQueued && losses(journal) > Math.min(losses, earlier.losses)),
                "a lock by name is granted twice",
                directory::toString);
        holder = new Holder(process, losses);
        return true;
    }

    /** Ends the checks, because the directory is being removed while others may still lock it. */
    void abandon() {
        isAbandoned = true;
    }

    /** Removes the lock, whoever holds it. */
    void unlock(UserProcess process) {
        holder = null;
        process.remove(directory, LOCK, isDirectory);
    }
}
