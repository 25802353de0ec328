package org.keelfs.client.inode;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;

/**
 * Number of open handles of an inode, and the pin at the server that keeps an inode without a name.
 * Thread-safe without the file's lock: a recall must pin an open file, and a thread with this lock
 * may be waiting for the recall.
 */
public final class OpenHandles {
    private volatile int all;
    private volatile int writable;
    private volatile boolean pinned;
    private volatile boolean pinAcknowledged;
    private volatile boolean gone;

    /** Unpins that are decided, and not yet answered or given up. */
    private volatile int unpins;

    /** The size of the file when this mount removed its last name; negative if it has not. */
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
     * The server may have a pin that this object has given up. Returns whether the caller must now
     * unpin.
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

    /** An unpin is answered or given up. The unpin may have ended a later pin. */
    synchronized void onUnpinned() {
        unpins--;
        pinAcknowledged = false;
        notifyAll();
    }

    /**
     * Whether an unpin is on its way. A new pin could overtake it, so no program opens the file.
     */
    public boolean isUnpinning() {
        return unpins > 0;
    }

    /** Waits, without the file's lock, until no unpin is on its way. EINTR at an interrupt. */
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

    public boolean isOpenForWriting() {
        return writable > 0;
    }

    public boolean isPinned() {
        return pinned;
    }

    public synchronized void pinned(boolean nowPinned) {
        pinAcknowledged = false;
        pinned = nowPinned;
    }

    /** Whether the server may have no pin. Then pin the inode again before its name is removed. */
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
     * Marks an open inode as pinned. Returns whether the caller must tell the server. Several
     * callers may do so until the server has answered one of them.
     */
    public synchronized boolean pinIfOpen() {
        if (!isOpen() || gone) {
            return false;
        }
        pinned = true;
        return !pinAcknowledged;
    }

    /** The inode does not exist any more. */
    void markGone() {
        gone = true;
    }

    boolean isGone() {
        return gone;
    }
}
