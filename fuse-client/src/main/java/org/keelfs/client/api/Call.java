package org.keelfs.client.api;

import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.model.Caller;
import org.keelfs.model.LinuxCapability;

/**
 * The caller of an operation, and whether the current thread may wait.
 *
 * <p>An operation first runs on the adapter's reader thread, with {@link #mayBlock()} false. When
 * it has to wait, it throws {@link WouldBlock} before it has changed anything. The adapter then
 * runs it again with {@code mayBlock()} true, on a thread that may wait. There an interrupt of the
 * thread (FUSE_INTERRUPT) ends the wait with EINTR. Decision 0121 has the reason.
 *
 * @param pid process id for messages and locks, 0 if unknown
 * @param umask the umask of the caller, for calls that create inodes
 * @param job the caller's job, which the file system looks up for calls that change or lock
 *     something
 */
public record Call(Caller caller, int pid, int umask, boolean mayBlock, Job job) {
    /**
     * Answers the program with an error while the call goes on. Bound by the adapter for the thread
     * of the call.
     */
    public static final ScopedValue<Consumer<Errno>> EARLY_ANSWER = ScopedValue.newInstance();

    /** A call as an adapter makes it, before its job is known. */
    public Call(Caller caller, int pid, int umask, boolean mayBlock) {
        this(caller, pid, umask, mayBlock, Job.NONE);
    }

    /**
     * The program need not wait for the end of a step that must not end half-way: later calls on
     * the same file wait for its lock.
     *
     * @param errno EINTR when the program was killed, EIO at the deadline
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

    /** Whether to clear setuid and setgid, in calls where the kernel does not say this. */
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
