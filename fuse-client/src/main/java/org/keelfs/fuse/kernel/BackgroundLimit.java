package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises {@code max_background} of a connection by its stalled requests (fusectl; Linux,
 * Documentation/filesystems/fuse.rst). All files share that limit, so one file without nodes would
 * stop the others. A high fixed limit would cost memory on a healthy cluster too. Confined to one
 * thread.
 */
final class BackgroundLimit {
    private static final Logger LOG = LoggerFactory.getLogger(BackgroundLimit.class);

    private final Path file;
    private int extra;

    BackgroundLimit(MountPoint.Mounted mounted) {
        this.file = Mounting.abortFile(mounted).resolveSibling("max_background");
    }

    /** Leaves {@link Negotiation#BACKGROUND_MAX} places beside this many stalled requests. */
    void allowFor(int stalled) {
        try {
            while (extra != stalled) {
                // The limit rises in single steps, because each write wakes only one program.
                extra = Math.min(extra + 1, stalled);
                Files.writeString(file, Integer.toString(Negotiation.BACKGROUND_MAX + extra));
            }
        } catch (IOException e) {
            extra = stalled;
            LOG.debug("cannot write {}: {}", file, e.getMessage());
        }
    }
}
