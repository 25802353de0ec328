package org.keelfs.client.api;

/**
 * The operation must wait, and has changed nothing. The adapter runs it again on a thread that may
 * wait. Has no stack trace.
 */
public final class WouldBlock extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public WouldBlock() {
        super("would block", null, false, false);
    }
}
