package org.keelfs.it.history;

/**
 * A mount may have lost unsynced data: it was killed, or paused until its suspension.
 *
 * @param mount counted from 1
 * @param begunNs the loss came after this time, CLOCK_MONOTONIC
 * @param endedNs the loss came before this time
 * @param newLifeNs calls that begin later are not lost with it
 * @param killed whether the process is gone; answers of the kernel for it mean nothing then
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
