package org.keelfs.client.api;

/**
 * Signals that an operation has to wait, and has changed nothing yet. The adapter then runs it
 * again on a thread that may block. It has no stack trace.
 */
public final class WouldBlock extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public WouldBlock() {
        super("would block", null, false, false);
    }
}
