package org.keelfs.base;

/**
 * Signals a bug: an invariant does not hold. Servers log it and halt. A mount fails the operation
 * with EIO, drops the lease and keeps running.
 */
public final class InvariantViolation extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    public InvariantViolation(String law) {
        super(law);
    }
}
