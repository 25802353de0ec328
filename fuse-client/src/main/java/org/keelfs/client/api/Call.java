package org.keelfs.client.api;

import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.model.Caller;
import org.keelfs.model.LinuxCapability;

/**
 * The context of a file system operation: who is calling, and whether the current thread may block.
 *
 * <p>An operation first runs on the adapter's reader thread, with {@link #mayBlock()} false. If it
 * has to wait, it throws {@link WouldBlock} before it has changed anything. The adapter then runs
 * it again with {@code mayBlock()} true, on a thread that may block. On that thread, an interrupt
 * (FUSE_INTERRUPT) aborts the wait with EINTR. Decision 0121 explains this design.
 *
 * @param pid process ID for messages and locks, or 0 if unknown
 * @param umask the umask of the caller, for calls that create inodes
 * @param job the caller's job, which the file system looks up for calls that change or lock
 *     something
 */
public record Call(Caller caller, int pid, int umask, boolean mayBlock, Job job) {
    /**
     * Sends an error reply to the application while the call continues. The adapter binds it for
     * the thread of the call.
     */
    public static final ScopedValue<Consumer<Errno>> EARLY_ANSWER = ScopedValue.newInstance();

    /** A call as an adapter makes it, before its job is known. */
    public Call(Caller caller, int pid, int umask, boolean mayBlock) {
        this(caller, pid, umask, mayBlock, Job.NONE);
    }

    /**
     * Replies with an error now, so that the application need not wait for a step that cannot be
     * abandoned halfway. Later calls on the same file wait for the file's lock.
     *
     * @param errno EINTR if the application was killed, or EIO if the deadline has passed
     */
    public static void answerEarly(Errno errno) {
        if (EARLY_ANSWER.isBound()) {
            EARLY_ANSWER.get().accept(errno);
        }
    }

    /** A copy of this call with another caller. */
    public Call as(Caller other) {
        return new Call(other, pid, umask, mayBlock, job);
    }

    /** A copy of this call that belongs to the given job. */
    public Call in(Job other) {
        return new Call(caller, pid, umask, mayBlock, other);
    }

    /**
     * Returns whether to clear setuid and setgid, for calls in which the kernel does not specify
     * it.
     */
    public boolean mustKillSuidGid() {
        return !caller.has(LinuxCapability.FSETID);
    }

    /**
     * Declares a wait, before the operation has changed anything. {@link LockOrder} checks that the
     * thread holds nothing that forbids it.
     *
     * @throws WouldBlock on a thread that must not wait
     */
    public void beforeWait(WaitRank rank) {
        LockOrder.beforeWait(rank);
        requireMayBlock();
    }

    /**
     * Moves the operation to a thread that may wait, for a step that declares its wait itself.
     *
     * @throws WouldBlock on a thread that must not wait
     */
    public void requireMayBlock() {
        if (!mayBlock) {
            throw new WouldBlock();
        }
    }
}
