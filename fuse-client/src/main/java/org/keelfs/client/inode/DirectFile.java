package org.keelfs.client.inode;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.data.JoinedEpochs;
import org.keelfs.model.InodeId;

/**
 * What a mount knows under one DIRECT lease on a file: its attributes at the grant, the epochs that
 * it has joined, and the writes that it has not reported to the metadata server. None of this
 * outlives the lease, so that the next lease cannot continue in an epoch that was meant to end.
 * Thread-safe.
 */
public final class DirectFile {
    final CachedInode inode;

    private final BooleanSupplier isHeld;
    private final JoinedEpochs epochs;
    private final AtomicBoolean modified = new AtomicBoolean();
    private final AtomicLong allocatedSectors = new AtomicLong();

    /** Held during a report, so that the return of the lease cannot overtake one. */
    private final ReentrantLock reporting = new ReentrantLock();

    private final CompletableFuture<Void> dropped = new CompletableFuture<>();

    private volatile long usedNs = System.nanoTime();
    private volatile boolean wasReported;

    DirectFile(CachedInode inode, BooleanSupplier isHeld, JoinedEpochs epochs) {
        this.inode = inode;
        this.isHeld = isHeld;
        this.epochs = epochs;
    }

    public InodeId id() {
        return inode.attributes().inode();
    }

    /** The size in bytes, which cannot change under this lease. */
    public long size() {
        return inode.attributes().size();
    }

    /** Whether the mount still has this lease, even if it is being recalled. */
    public boolean isHeld() {
        return isHeld.getAsBoolean();
    }

    /** Returns the joined epochs, for a read or a write. */
    public JoinedEpochs epochs() {
        usedNs = System.nanoTime();
        return epochs;
    }

    /** Nanoseconds since the last read or write, or else since the grant. */
    public long idleNs() {
        return System.nanoTime() - usedNs;
    }

    /**
     * Notes that the file has changed, or may have.
     *
     * @param sectors the number of holes that the change has filled
     */
    public void onModified(long sectors) {
        allocatedSectors.addAndGet(sectors);
        modified.set(true);
    }

    /** Takes over the changes that were not reported under the previous lease. */
    void inherit(DirectFile previous) {
        if (previous.modified.getAndSet(false)) {
            onModified(previous.allocatedSectors.getAndSet(0));
        }
    }

    /** Completes when the mount has given up the lease without returning it. */
    public CompletableFuture<Void> dropped() {
        return dropped;
    }

    /** Whether there are changes that no report has taken yet. */
    public boolean isModified() {
        return modified.get();
    }

    /** Whether a report is waiting for the server. */
    public boolean isReporting() {
        return reporting.isLocked();
    }

    /** Whether the server has been told of any write under this lease. */
    public boolean wasReported() {
        return wasReported;
    }

    /**
     * Reports the changes since the last report, if there are any. They stay pending if that fails.
     *
     * @param send sends a new modification time with the given change of the allocated sectors, and
     *     waits for the server
     */
    public void report(LongConsumer send) {
        reporting.lock();
        try {
            if (modified.getAndSet(false)) {
                sendOrKeep(send, allocatedSectors.getAndSet(0));
            }
        } finally {
            reporting.unlock();
        }
    }

    private void sendOrKeep(LongConsumer send, long sectors) {
        try {
            send.accept(sectors);
            wasReported = true;
        } catch (RuntimeException e) {
            onModified(sectors);
            throw e;
        }
    }
}
