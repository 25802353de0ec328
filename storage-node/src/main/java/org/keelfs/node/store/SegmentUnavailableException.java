package org.keelfs.node.store;

import java.io.IOException;

/**
 * Thrown when a segment's file exists but cannot be read at the moment, because the process has too
 * many open files or is shutting down. This does not indicate corruption, so the caller should
 * retry later and must not mark anything as damaged.
 */
public final class SegmentUnavailableException extends IOException {
    private static final long serialVersionUID = 1L;

    SegmentUnavailableException(String message, IOException cause) {
        super(message, cause);
    }
}
