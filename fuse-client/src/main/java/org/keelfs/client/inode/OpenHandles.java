package org.keelfs.client.inode;

import java.util.concurrent.atomic.AtomicInteger;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;

/**
 * Counts the open handles of an inode and tracks its pin, which makes the metadata server keep the
 * inode after its last link is removed. Thread-safe without the file's lock, because a recall must
 * pin an open file while a thread that holds that lock may be waiting for the recall.
 */
public final class OpenHandles {
    private volatile int all;
    private volatile int writable;

    /** How many of the handles only stand for a grace period ({@link UnlinkGrace}). */
    final AtomicInteger graces = new AtomicInteger();

    /** Requests that are filling pages, and began while the file was open for writing. */
    private int fillsBesideWriters;

    private volatile boolean pinned;
    private volatile boolean pinAcknowledged;
    private volatile boolean gone;

    /**
     * Number of unpins that have been decided on and have neither received a reply nor been
     * abandoned.
     */
    private volatile int unpins;

    /**
     * The size of the file when this mount removed its last link, or a negative number if it has
     * not done so.
     */
    volatile long unnamedBytes = -1;

    synchronized void onOpen(boolean forWriting) {
        all++;
        if (forWriting) {
            writable++;
        }
    }

    /** Whether this was the last handle of a pinned inode, which the caller must now unpin. */
    synchronized boolean onRelease(boolean forWriting) {
        all--;
        if (forWriting) {
            writable--;
        }
        boolean unpin = !isOpen() && isPinned();
        if (unpin) {
            pinned(false);
            unpins++;
        }
        return unpin;
    }

    /**
     * Handles a pin that the server may still have although this object has released it. Returns
     * whether the caller must now unpin.
     */
    synchronized boolean onStrayPin() {
        if (isOpen()) {
            pinned = true;
            return false;
        }
        pinned(false);
        unpins++;
        return true;
    }

    /**
     * Records that an unpin has received its reply or was abandoned. The pin is no longer
     * considered acknowledged, because the unpin may have cancelled a later pin.
     */
    synchronized void onUnpinned() {
        unpins--;
        pinAcknowledged = false;
        notifyAll();
    }

    /**
     * Returns whether an unpin is in flight. No application may open the file during that time,
     * because a new pin could overtake the unpin.
     */
    public boolean isUnpinning() {
        return unpins > 0;
    }

    /**
     * Waits, without the file's lock, until no unpin is in flight. Fails with EINTR if interrupted.
     */
    public synchronized void awaitUnpinned() {
        LockOrder.beforeWait(WaitRank.FILE); // The unpin may have to wait for the lock of any file.
        try {
            while (unpins > 0) {
                wait();
            }
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted");
        }
    }

    public boolean isOpen() {
        return all > 0;
    }

    /** Like {@link #isOpen}, but false for a file that is only kept for a grace period. */
    public boolean isOpenByApplication() {
        return all > graces.get();
    }

    public boolean isOpenForWriting() {
        return writable > 0;
    }

    /**
     * Announces that the kernel is waiting for a page. If the result is true, the request needs the
     * WRITE lease, and the caller must call {@link #endFillBesideWriters}.
     */
    public synchronized boolean beginFillBesideWriters() {
        boolean beside = fillsOnlyUnderWrite();
        fillsBesideWriters += beside ? 1 : 0;
        return beside;
    }

    public synchronized void endFillBesideWriters() {
        fillsBesideWriters--;
    }

    /**
     * Whether the kernel's pages may be filled only under WRITE, because applications could modify
     * them unnoticed. This outlasts the last writable handle for as long as a request that began
     * before its release may be waiting for that lease.
     */
    public synchronized boolean fillsOnlyUnderWrite() {
        return writable > 0 || fillsBesideWriters > 0;
    }

    public boolean isPinned() {
        return pinned;
    }

    public synchronized void pinned(boolean nowPinned) {
        pinAcknowledged = false;
        pinned = nowPinned;
    }

    /**
     * Returns whether the server may lack the pin. If so, the caller must pin the inode again
     * before its link is removed.
     */
    public boolean isPinUncertain() {
        return !pinAcknowledged;
    }

    /** The server has dropped all pins of the session. */
    public void onSessionLost() {
        pinAcknowledged = false;
    }

    /** The server has the pin. */
    public synchronized void pinAcknowledged() {
        pinAcknowledged = pinned;
    }

    /**
     * Marks the inode as pinned if it is open, and returns whether the caller must send the pin to
     * the server. Several callers may do so until the server has replied to one of them.
     */
    public synchronized boolean pinIfOpen() {
        if (!isOpen() || gone) {
            return false;
        }
        pinned = true;
        return !pinAcknowledged;
    }

    /** The inode does not exist any more. */
    public void markGone() {
        gone = true;
    }

    boolean isGone() {
        return gone;
    }
}
