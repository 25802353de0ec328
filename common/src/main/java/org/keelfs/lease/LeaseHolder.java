package org.keelfs.lease;

import org.keelfs.base.Invariant;

/**
 * The mount's state machine for the lease on one inode. A lease lets the mount cache or change the
 * inode until the server recalls it. This class counts the uses of the lease and tracks the steps
 * of returning it, while its driver performs the I/O. Guarded by the driver's lock.
 *
 * <p>A lease is held, then <em>recalled</em>, then <em>closing</em>. A recalled lease accepts no
 * new calls, but still accepts reads and writes from the kernel, because the invalidation of the
 * kernel's pages waits for them. A closing lease accepts no new use at all. After the last use the
 * driver flushes and returns the lease (DESIGN, "Leases"). Grants, recalls and replies arrive in
 * the order in which the server sent them.
 */
public final class LeaseHolder {
    private enum Phase {
        HELD,
        /** Recalled, but still used as if it were not. */
        LAST_TIME_SLICE,
        RECALLED,
        CLOSING,
        /** Still closing. The return has been sent, and the mount keeps no lease. */
        RETURN_SENT,
        /** Still closing. The return has been sent, and the mount keeps READ. */
        DOWNGRADE_SENT,
        /** Still closing. The lease is lost, but the driver may still be flushing it. */
        LOST
    }

    private static final class ReturnProgress {
        final long number;
        long ioWhileRecalled;

        ReturnProgress(long number) {
            this.number = number;
        }
    }

    /** Volatile: other threads read it without the driver's lock. */
    private volatile LeaseMode mode = LeaseMode.NONE;

    private Phase phase = Phase.HELD;
    private LeaseMode keep = LeaseMode.NONE;
    private long generation;
    private int users;

    /** Number of active uses other than reads and writes from the kernel. */
    private int calls;

    /** The current return, or else the last one. */
    private ReturnProgress latest = new ReturnProgress(0);

    /** This mount created the inode, and the server has not granted the lease yet. */
    private boolean grantPending;

    /** The held mode, also while the lease is being returned. Any thread. */
    public LeaseMode mode() {
        return mode;
    }

    /** Generation of the newest grant; 0 before the first. */
    public long generation() {
        return generation;
    }

    /** Returns the mode that the mount keeps after the current recall. */
    public LeaseMode keep() {
        return keep;
    }

    /**
     * Records that the mount created an inode that the server does not know yet. The mount holds
     * WRITE from now on.
     */
    public void onMade() {
        Invariant.check(mode == LeaseMode.NONE && phase == Phase.HELD, "a new inode is leased");
        mode = LeaseMode.WRITE;
        grantPending = true;
    }

    /** Whether the server has still to grant the lease of this new inode. */
    public boolean isGrantPending() {
        return grantPending;
    }

    /** The mode that new calls may use: NONE while the lease is being returned. */
    public LeaseMode usable() {
        return takesCalls() ? mode : LeaseMode.NONE;
    }

    private boolean takesCalls() {
        return phase == Phase.HELD || phase == Phase.LAST_TIME_SLICE;
    }

    /** Whether the return has passed the point at which the lease accepts any new use. */
    public boolean isClosing() {
        return phase.compareTo(Phase.CLOSING) >= 0;
    }

    /** Returns whether applications may see state that is cached under {@code needed}. */
    boolean covers(LeaseMode needed) {
        return takesCalls() && mode.covers(needed);
    }

    /**
     * Uses the lease until {@link #endUse} with the same {@code kernelIo}.
     *
     * @param kernelIo a READ or WRITE of the kernel, which the invalidation of its pages may wait
     *     for
     * @return false when the caller needs a new grant first
     */
    public boolean tryUse(LeaseMode needed, boolean kernelIo) {
        boolean open = takesCalls() || (phase == Phase.RECALLED && kernelIo);
        if (!open || !mode.covers(needed)) {
            return false;
        }
        if (phase == Phase.RECALLED) {
            latest.ioWhileRecalled++;
        }
        users++;
        calls += kernelIo ? 0 : 1;
        return true;
    }

    /**
     * Uses the lease for a single read of cached state, until {@link #endUse} (called as for kernel
     * I/O). The caller retains nothing, so this is also allowed on a recalled lease.
     *
     * @return false when the caller needs a new grant first
     */
    public boolean tryLook(LeaseMode needed) {
        if (isClosing() || !mode.covers(needed)) {
            return false;
        }
        users++;
        return true;
    }

    public void endUse(boolean kernelIo) {
        Invariant.check(users > 0 && (kernelIo || calls > 0), "a lease use ended that never began");
        users--;
        calls -= kernelIo ? 0 : 1;
    }

    /**
     * Returns whether the lease is used by nothing but kernel I/O. For a recalled lease, this means
     * that no further call will open the file.
     */
    public boolean isWithoutCalls() {
        return calls == 0;
    }

    public boolean isIdle() {
        return users == 0;
    }

    /**
     * Reads and writes of the kernel since the recall began. While this number grows, the driver
     * must repeat the invalidation.
     */
    public long ioWhileRecalled() {
        return latest.ioWhileRecalled;
    }

    /**
     * A grant arrived, possibly for a lease that is held already.
     *
     * @return whether the lease is held and not being returned: the mount may then cache what came
     *     with the grant
     */
    public boolean onGrant(LeaseMode granted, long grantGeneration) {
        if (phase == Phase.LAST_TIME_SLICE) {
            return grantGeneration == generation && granted == mode;
        }
        if (phase != Phase.HELD || grantGeneration < generation) {
            return false;
        }
        grantPending = false;
        generation = grantGeneration;
        mode = granted;
        return granted != LeaseMode.NONE;
    }

    /**
     * Handles a recall, which allows the mount to keep {@code keepMode}. The mount returns even a
     * lease that it does not hold, because the server waits for the return.
     *
     * @return whether the driver must start the return now
     */
    public boolean onRecall(long recalledGeneration, LeaseMode keepMode) {
        if (grantPending || recalledGeneration < generation) {
            // After a broken connection: the first grant is still to come, or the lease was
            // reclaimed.
            return false;
        }
        generation = recalledGeneration;
        if (phase != Phase.HELD) {
            keep = keep.covers(keepMode) ? keepMode : keep;
            return false;
        }
        begin(mode.covers(keepMode) ? keepMode : LeaseMode.NONE);
        return true;
    }

    /**
     * Starts a return that the server did not ask for.
     *
     * @return false when no granted lease is held, or a return has begun already
     */
    public boolean giveBack() {
        if (mode == LeaseMode.NONE || phase != Phase.HELD || grantPending) {
            return false;
        }
        begin(LeaseMode.NONE);
        return true;
    }

    private void begin(LeaseMode keepMode) {
        phase = Phase.RECALLED;
        latest = new ReturnProgress(latest.number + 1);
        keep = keepMode;
    }

    /**
     * Lets applications keep using the lease until {@link #endTimeSlice}. Call this only
     * immediately after the recall.
     */
    public void beginLastTimeSlice() {
        Invariant.check(phase == Phase.RECALLED, "a last time slice without a recall");
        phase = Phase.LAST_TIME_SLICE;
    }

    /** Whether {@link #beginLastTimeSlice} is in effect. */
    public boolean isInLastTimeSlice() {
        return phase == Phase.LAST_TIME_SLICE;
    }

    /** Ends the last time slice, if there is one. From now on the lease accepts no new calls. */
    public void endTimeSlice() {
        phase = isInLastTimeSlice() ? Phase.RECALLED : phase;
    }

    /** Called once the kernel's caches are empty. From now on the lease accepts no new use. */
    public void beginClosing() {
        Invariant.check(phase != Phase.HELD, "a lease closes without a recall");
        phase = Phase.CLOSING;
    }

    /**
     * Records that the lease has been flushed and its return is being sent. The mount keeps {@code
     * keepMode}.
     */
    public void onReturnSent(LeaseMode keepMode) {
        if (isClosing() && phase != Phase.LOST) {
            phase = keepMode == LeaseMode.READ ? Phase.DOWNGRADE_SENT : Phase.RETURN_SENT;
        }
    }

    /**
     * Returns the mode to reclaim from a restarted server. A mode whose return was sent is not
     * reclaimed, because the previous server may have processed the return without replying, and
     * granted the lease to another mount. Nor is the lease on a new inode, which comes with the
     * reply to the create command, or a lease in a shared mode, under which nothing is buffered.
     */
    public LeaseMode toReclaim() {
        if (grantPending || phase == Phase.RETURN_SENT || mode.isShared()) {
            return LeaseMode.NONE;
        }
        return phase == Phase.DOWNGRADE_SENT && mode != LeaseMode.NONE ? LeaseMode.READ : mode;
    }

    /** Whether the server may have processed a return of the lease. */
    public boolean isReturnSent() {
        return phase == Phase.RETURN_SENT || phase == Phase.DOWNGRADE_SENT;
    }

    /** Whether the lease is being returned. */
    public boolean isReturning() {
        return phase != Phase.HELD;
    }

    /**
     * Identifies the latest return, from 1. Unlike the generation, a reclaim does not change it.
     */
    public long returnNumber() {
        return latest.number;
    }

    /** Whether this return has still to be completed: its lease is neither returned nor lost. */
    public boolean isReturnPending(long number) {
        return number == latest.number && isReturning() && phase != Phase.LOST;
    }

    /**
     * Records that the server has accepted the return of this generation. The mount keeps {@code
     * left}.
     *
     * @return false if the lease was lost in the meantime, or recalled under another generation
     */
    public boolean onReturned(long returned, LeaseMode left, long leftGeneration) {
        if (!isClosing() || phase == Phase.LOST || returned != generation) {
            return false;
        }
        Invariant.check(users == 0, "a lease was returned with %d users", users);
        phase = Phase.HELD;
        keep = LeaseMode.NONE;
        mode = left == LeaseMode.READ ? LeaseMode.READ : LeaseMode.NONE;
        generation = Math.max(generation, leftGeneration);
        return true;
    }

    /**
     * Records that a restarted server has granted the lease again, under a new generation. All uses
     * continue, and so does a return that has begun.
     *
     * @return false if the lease was returned in the meantime, in which case the server must be
     *     told
     */
    public boolean onReclaimed(long newGeneration) {
        if (mode == LeaseMode.NONE) {
            return false;
        }
        generation = Math.max(generation, newGeneration);
        return true;
    }

    /**
     * Records that the lease is lost, alone or with the session. Current users continue with the
     * data that they have. A closing lease stays closed until {@link #endLostReturn}, because its
     * return would empty the caches of the next lease. Any other lease can be granted again at
     * once, because the invalidation of the kernel's pages may wait for I/O that needs the next
     * lease.
     */
    public void onLost() {
        phase = isClosing() ? Phase.LOST : Phase.HELD;
        mode = LeaseMode.NONE;
        keep = LeaseMode.NONE;
        grantPending = false;
        generation = 0;
    }

    /**
     * The driver has stopped working on this return. If the lease was lost while it was closing,
     * grants are accepted again.
     *
     * @return whether the driver must start another return, for a recall that came after the loss
     */
    public boolean endLostReturn(long number) {
        if (phase != Phase.LOST || number != latest.number) {
            return false;
        }
        phase = Phase.HELD;
        return generation != 0 && onRecall(generation, LeaseMode.NONE);
    }

    /**
     * Records that the lease was broken, or is not going to be reclaimed. A return that is already
     * flushing runs to completion first, because it would otherwise empty the caches of the next
     * lease.
     */
    public void onBroken() {
        if (isClosing()) {
            mode = LeaseMode.NONE;
            keep = LeaseMode.NONE;
        } else {
            onLost();
        }
    }

    /** Checks the invariants that hold between any two inputs. */
    public void invariants() {
        Invariant.check(users >= calls && calls >= 0, "%d users, %d calls", users, calls);
    }
}
