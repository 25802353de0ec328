package org.keelfs.client.transfer;

import org.keelfs.base.Errno;

/**
 * Ends a whole export, import or restore. An {@link org.keelfs.base.FsException} may concern one
 * entry only.
 */
public final class TransferException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final Errno errno;

    TransferException(Errno errno, String message) {
        super(message, null, false, false);
        this.errno = errno;
    }

    /** The kind of the failure. */
    public Errno errno() {
        return errno;
    }
}
