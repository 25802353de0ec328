package org.keelfs.buffer;

/** Thrown when the requested memory does not fit into a pool's budget. */
public final class BudgetExceededException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public BudgetExceededException(String message) {
        super(message, null, false, false);
    }
}
