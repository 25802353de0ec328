package org.keelfs.node.store;

/**
 * Thrown when the store is unusable after a failed write or sync. The store never retries, and the
 * process exits.
 */
public final class StoreFailedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public StoreFailedException(String message, Throwable cause) {
        super(message, cause);
    }
}
