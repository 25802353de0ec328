package org.keelfs.client.lock;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.meta.MetadataSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the changes that were made under a file lock before the server is told of the lock's
 * release (rule 4 of docs/design/suspension.md). The next holder then sees them even if this host
 * becomes unreachable. Thread-safe.
 */
final class UnlockBarrier {
    private static final Logger LOG = LoggerFactory.getLogger(UnlockBarrier.class);

    private static final long POLL_MS = 250;

    /**
     * Polls after which the lock is released although the storage nodes have not taken the data: 10
     * s, well below the 30 s for which the server waits for a recalled delegation. Counting polls
     * leaves out the time during which this process is paused.
     */
    private static final int POLLS_MAX = 40;

    /**
     * Time after a lock's last release at which the mapped pages under it are stored, so that the
     * lock can be forgotten. That empties the page cache of those files, so a busy job is spared.
     */
    private static final long IDLE_NS = 5_000_000_000L;

    private final MetadataSession session;
    private final Executor blocking;
    private volatile LockedChanges changes = LockedChanges.NONE;

    UnlockBarrier(MetadataSession session, Executor blocking) {
        this.session = session;
        this.blocking = blocking;
    }

    void connect(LockedChanges tracked) {
        changes = tracked;
    }

    LockedChanges changes() {
        return changes;
    }

    /** Forgets the released locks whose changes are saved, and returns the others. Never waits. */
    List<ReleasedLock> unsaved(LockedInode s) {
        List<ReleasedLock> released;
        synchronized (s) {
            released = s.holders.released();
        }
        Map<Boolean, List<ReleasedLock>> isSaved =
                released.stream()
                        .collect(
                                Collectors.partitioningBy(lock -> changes.unsaved(lock).isEmpty()));
        synchronized (s) {
            s.holders.forget(isSaved.getOrDefault(true, List.of()));
        }
        return isSaved.getOrDefault(false, List.of());
    }

    /** Forgets the released locks whose changes are saved. Called periodically. Never waits. */
    void sweep(LockedInode s) {
        unsaved(s).stream()
                .filter(lock -> System.nanoTime() - lock.untilNs() > IDLE_NS)
                .forEach(changes::storeMappedPagesLater);
    }

    /**
     * Waits until the server may be told of the locks that have been released so far. If their
     * changes cannot be stored, nothing is lost: the changes stay with this mount under its leases,
     * and the locks are marked as {@linkplain ReleasedLock#exposed exposed}.
     *
     * @throws FsException EINTR if the caller is interrupted, EIO at its deadline
     */
    void await(LockedInode s) {
        List<ReleasedLock> due = unsaved(s).stream().filter(lock -> !lock.exposed()).toList();
        if (due.isEmpty()) {
            return;
        }
        boolean stored = succeeds(storeLater(due));
        synchronized (s) {
            if (stored) {
                s.holders.forget(due);
            } else {
                LOG.warn("{}: a lock is released before the changes under it are stored", s.inode);
                s.holders.expose(due);
            }
        }
    }

    /** Begins to store the changes under these locks. */
    CompletableFuture<Void> storeLater(List<ReleasedLock> locks) {
        return CompletableFuture.runAsync(() -> locks.forEach(changes::store), blocking);
    }

    /**
     * Waits for the changes to be stored, and returns whether they were. The wait is abandoned only
     * just after a renewal of the session, because without the metadata server the unlock could not
     * be delivered anyway, and the lock should continue to protect the changes.
     */
    private boolean succeeds(CompletableFuture<Void> storing) {
        long deadlineNs = session.deadlines().next();
        long lastLeftNs = 0;
        for (int polls = 0; !session.deadlines().isOver(deadlineNs); polls++) {
            try {
                storing.get(POLL_MS, TimeUnit.MILLISECONDS);
                return true;
            } catch (TimeoutException _) {
                long leftNs = session.leasesLeftNs();
                if (leftNs == 0) {
                    polls = 0;
                } else if (polls >= POLLS_MAX && leftNs > lastLeftNs) {
                    return false;
                }
                lastLeftNs = leftNs;
            } catch (ExecutionException _) {
                break;
            } catch (InterruptedException _) {
                throw new FsException(Errno.EINTR, "interrupted");
            }
        }
        FsException.require(session.leasesLeftNs() > 0, Errno.EIO, "the servers are unreachable");
        return false;
    }
}
