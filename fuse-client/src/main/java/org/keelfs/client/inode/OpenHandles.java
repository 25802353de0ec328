package org.keelfs.client.inode;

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
        }
        return unpin;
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
