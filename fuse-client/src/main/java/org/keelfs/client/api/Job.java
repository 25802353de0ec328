package org.keelfs.client.api;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * The processes of one POSIX session (credentials(7)), such as a terminal, a cron job or a service.
 *
 * <p>When a mount loses a change or a lock during a suspension, the application that made it still
 * believes that it succeeded, and its next change could destroy another host's work. The mount
 * therefore stops the whole job (docs/design/suspension.md). A process group would be too small a
 * unit, because timeout(1) and interactive shells start new groups. A stop also covers the jobs
 * that a job has started, because sudo(8) starts a new session. Thread-safe.
 */
public final class Job {
    /** The mount's own work, and clients without a kernel mount. It is never stopped. */
    public static final Job NONE = new Job(0, null);

    /**
     * Callers that act for many users, such as smbd, or whose process the mount cannot see. A stop
     * would affect all of those users and would never end, so this job is never stopped. Instead,
     * the metadata server commits each of its changes to directory entries and attributes before
     * the reply is sent.
     */
    public static final Job GATEWAY = new Job(0, null);

    private final int id;
    private final @Nullable Job parent;
    private volatile boolean stopped;
    private volatile long lastChangeNs = System.nanoTime() - 1;

    /**
     * @param id the session ID, as getsid(2) returns it
     * @param parent the job whose process has started this one, or null
     */
    public Job(int id, @Nullable Job parent) {
        this.id = id;
        this.parent = parent;
    }

    /** The session ID; 0 for {@link #NONE} and {@link #GATEWAY}. */
    public int id() {
        return id;
    }

    /** The session ID of the job that has started this one, or 0 if there is none. */
    public int parentId() {
        return parent == null ? 0 : parent.id;
    }

    /** False for {@link #NONE} and {@link #GATEWAY}. */
    public boolean canBeStopped() {
        return id != 0;
    }

    /** Whether this is the other job, or one of its descendants. */
    public boolean isWithin(Job other) {
        return equals(other) || (parent != null && parent.isWithin(other));
    }

    /** Whether this is the other job, or one of the two has started the other. */
    public boolean isRelatedTo(Job other) {
        return isWithin(other) || other.isWithin(this);
    }

    /** Whether this job or one of its ancestors is stopped. */
    public boolean isStopped() {
        return stopped || (parent != null && parent.isStopped());
    }

    /** Begins or ends the stop of this job. */
    public void setStopped(boolean nowStopped) {
        stopped = nowStopped;
    }

    /**
     * Throws if this job may change nothing.
     *
     * @throws FsException EIO while the job {@link #isStopped}
     */
    public void requireRunning() {
        if (isStopped()) {
            throw new FsException(Errno.EIO, "job " + id + " is stopped after a conflict");
        }
    }

    /** Notes that the job changes something, at this {@link System#nanoTime}. */
    public void onChange(long nowNs) {
        lastChangeNs = nowNs;
        if (parent != null) {
            parent.onChange(nowNs);
        }
    }

    /** Whether the job or a descendant has changed anything since this {@link System#nanoTime}. */
    public boolean hasChangedSince(long sinceNs) {
        return lastChangeNs - sinceNs >= 0;
    }
}
