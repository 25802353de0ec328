package org.keelfs.lock;

/**
 * Limits how many locks the lock table compares while it handles one input. Without a limit, many
 * waiters and many owners of one file could occupy the server for minutes.
 */
public final class LockSteps {
    /** About a tenth of a second. */
    private static final long INPUT_MAX = 2_000_000;

    private long left = Long.MAX_VALUE;

    /** Resets the budget. There is no limit before the first call. */
    public void beginInput() {
        left = INPUT_MAX;
    }

    /** Counts one comparison. */
    public void take() {
        left--;
    }

    /** Whether the budget allows another comparison. */
    public boolean areLeft() {
        return left > 0;
    }
}
