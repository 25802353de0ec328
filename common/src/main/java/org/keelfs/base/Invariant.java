package org.keelfs.base;

import com.google.errorprone.annotations.FormatMethod;

/**
 * Checks conditions that must always hold. The checks run in production too. A violation is always
 * a bug, never an expected result.
 */
public final class Invariant {
    private Invariant() {}

    /** Throws {@link InvariantViolation} when the rule does not hold. */
    @Contract("false, _ -> fail")
    public static void check(boolean holds, String law) {
        if (!holds) {
            throw new InvariantViolation(law);
        }
    }

    /**
     * Throws {@link InvariantViolation} with a formatted message when the rule does not hold. The
     * message is formatted only on failure.
     */
    @FormatMethod
    @Contract("false, _, _ -> fail")
    public static void check(boolean holds, String format, Object... arguments) {
        if (!holds) {
            throw new InvariantViolation(String.format(format, arguments));
        }
    }
}
