package org.keelfs.lock;

/**
 * The comparisons of locks that one input of the lock table may still make. Waits times owners
 * would be minutes.
 */
final class LockSteps {
    /** About a tenth of a second. */
    private static final long INPUT_MAX = 2_000_000;

    private long left = Long.MAX_VALUE;

    void beginInput() {
        left = INPUT_MAX;
    }

    void take() {
        left--;
    }

    boolean areLeft() {
        return left > 0;
    }
}
