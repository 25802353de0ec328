package org.keelfs.client.transfer;

import org.keelfs.base.Errno;

/**
 * A failure that aborts a whole export, import or restore. In contrast, an {@link
 * org.keelfs.base.FsException} may affect only one entry.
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
