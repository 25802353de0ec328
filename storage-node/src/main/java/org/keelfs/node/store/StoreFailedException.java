package org.keelfs.node.store;

/** The store is dead after a failed write or sync. It never tries again, and the process ends. */
public final class StoreFailedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public StoreFailedException(String message, Throwable cause) {
        super(message, cause);
    }
}
