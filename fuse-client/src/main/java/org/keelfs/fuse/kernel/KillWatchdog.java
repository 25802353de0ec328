package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A child process that aborts the FUSE connection when this process is killed and cannot exit.
 *
 * <p>A notification can wait in the kernel for a request to this mount, and SIGKILL does not end
 * that wait. The waiting thread keeps /dev/fuse open, so the request never fails. Programs would
 * hang for ever, and systemd would not see the end of the process. Only another process can end
 * this deadlock (Linux, Documentation/filesystems/fuse.rst, "Aborting a filesystem connection").
 */
final class KillWatchdog {
    private static final Logger LOG = LoggerFactory.getLogger(KillWatchdog.class);

    /**
     * Standard input ends when the last thread of the parent has exited. Until then a killed parent
     * has the state Z. The abort file is opened first, because its path is reused by later mounts.
     */
    private static final String SCRIPT =
            """
            exec 3>"$1" || exit
            until read -r -t 1 || [ $? -le 128 ]; do
                read -r _ _ state _ </proc/$PPID/stat
                [ "$state" != Z ] || echo 1 >&3
            done
            """;

    private volatile @Nullable Process child;

    /** Starts the child. A mount works without it, so a failure is only logged. */
    void start(Path mountPoint) {
        MountPoint.Mounted mounted = MountPoint.mountedOn(mountPoint);
        if (mounted == null) {
            return;
        }
        Path abort = Mounting.abortFile(mounted);
        if (!Files.isWritable(abort)) {
            LOG.info("kill -9 may leave this mount hanging: cannot write {}", abort);
            return;
        }
        try {
            // In a session of its own, the child outlives a kill of the process group.
            child =
                    new ProcessBuilder(
                                    "setsid",
                                    "bash",
                                    "-c",
                                    SCRIPT,
                                    "keelfs-watchdog",
                                    abort.toString())
                            .directory(Path.of("/").toFile())
                            .redirectErrorStream(true)
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .start();
        } catch (IOException e) {
            LOG.warn("kill -9 may leave this mount hanging: {}", e.getMessage());
        }
    }

    /** Ends the child, if it runs. */
    void stop() {
        Process running = child;
        if (running != null) {
            running.destroy();
        }
    }
}
