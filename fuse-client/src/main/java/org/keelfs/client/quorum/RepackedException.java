package org.keelfs.client.quorum;

import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * A chunk was packed while it was read. Its bytes are the same, and a new layout tells where they
 * are.
 */
public final class RepackedException extends FsException {
    private static final long serialVersionUID = 1L;

    /** Attempts of a read that meets this exception. */
    public static final int ATTEMPTS_MAX = 8;

    public RepackedException() {
        super(Errno.EIO, "the chunk was packed while it was read");
    }

    /** Runs a read, again if it meets this exception. */
    public static <T> T retrying(Supplier<T> read) {
        for (int attempt = 1; ; attempt++) {
            try {
                return read.get();
            } catch (RepackedException e) {
                if (attempt == ATTEMPTS_MAX) {
                    throw e;
                }
            }
        }
    }
}
