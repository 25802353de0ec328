package org.keelfs.it.history;

/**
 * An interval in which a mount may have lost unsynced data, because it was killed, or paused until
 * its session was suspended.
 *
 * @param mount counted from 1
 * @param begunNs the loss happened after this time, CLOCK_MONOTONIC
 * @param endedNs the loss happened before this time
 * @param newLifeNs calls that begin after this time are not affected by the loss
 * @param killed whether the process is gone, in which case the kernel's results for the mount are
 *     meaningless
 */
public record Loss(int mount, long begunNs, long endedNs, long newLifeNs, boolean killed) {
    /** The process was killed. */
    public static Loss ofKill(int mount, long begunNs, long endedNs) {
        return new Loss(mount, begunNs, endedNs, endedNs, true);
    }

    /**
     * The process was paused.
     *
     * @param resumedNs when it continued
     * @param endedNs when it had resumed for certain
     */
    public static Loss ofPause(int mount, long begunNs, long resumedNs, long endedNs) {
        return new Loss(mount, begunNs, endedNs, resumedNs, false);
    }
}
