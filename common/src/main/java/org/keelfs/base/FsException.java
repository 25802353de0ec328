package org.keelfs.base;

import org.jspecify.annotations.Nullable;

/**
 * An expected failure of a file-system operation. It has no stack trace, because an error such as
 * ENOENT is a normal result. The message is for logs and the command line; the kernel sees only the
 * errno.
 */
public class FsException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final Errno errno;

    public FsException(Errno errno) {
        this(errno, errno.name());
    }

    public FsException(Errno errno, String message) {
        this(errno, message, null);
    }

    /** Creates an exception for a failure with an external cause, for example a dead node. */
    public FsException(Errno errno, String message, @Nullable Throwable cause) {
        super(message, cause, false, false);
        this.errno = errno;
    }

    /** Throws when the condition does not hold. */
    public static void require(boolean holds, Errno otherwise, String why) {
        if (!holds) {
            throw new FsException(otherwise, why);
        }
    }

    public Errno errno() {
        return errno;
    }
}
