package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the connection's {@code max_background} by the number of its stalled requests (through
 * fusectl; see Documentation/filesystems/fuse.rst in Linux). All files share that limit, so one
 * file whose storage nodes are unavailable would otherwise block all others. A high fixed limit
 * would cost memory even on a healthy cluster. Confined to one thread.
 */
final class BackgroundLimit {
    private static final Logger LOG = LoggerFactory.getLogger(BackgroundLimit.class);

    private final Path file;

    /** Unknown at first, because an earlier process of this mount may have raised the limit. */
    private int extra = -1;

    BackgroundLimit(ControlFiles files) {
        this.file = files.file("max_background");
    }

    /**
     * Sets the limit to leave {@link Negotiation#BACKGROUND_MAX} slots in addition to this many
     * stalled requests.
     */
    void allowFor(int stalled) {
        try {
            while (extra != stalled) {
                // Raise the limit in steps of one, because each write wakes only one waiting
                // process.
                extra = Math.min(extra + 1, stalled);
                Files.writeString(file, Integer.toString(Negotiation.BACKGROUND_MAX + extra));
            }
        } catch (IOException e) {
            extra = stalled;
            LOG.debug("cannot write {}: {}", file, e.getMessage());
        }
    }
}
