package org.keelfs.fuse;

import java.time.Duration;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.fuse.kernel.MountException;

/**
 * A file system that is mounted through an adapter. Mounting takes two steps, because the file
 * system needs {@link #cache} before it can be passed to {@link #start}. Thread-safe.
 *
 * <p>After {@link #unmount}, requests (write-back, forgets) keep arriving until {@link #awaitEnd}
 * returns true. A thread that serves the mount must never access files in it.
 */
public interface FuseMount extends AutoCloseable {
    /** The kernel's caches of this mount. Calls before the start and after the end do nothing. */
    KernelCache cache();

    /** Counts the operations of applications on this mount. */
    Activity activity();

    /**
     * Mounts the file system and starts serving it. Returns when the mount can be used. Call it
     * once.
     *
     * @param inspector serves queries about the mount
     * @throws MountException with a message for the user
     */
    void start(FileSystem fileSystem, Inspector inspector);

    /**
     * Mounts and serves a file system without an inspector, so that every query gets an empty
     * reply.
     */
    default void start(FileSystem fileSystem) {
        start(fileSystem, (_, _, _) -> new byte[0]);
    }

    /**
     * Returns why the kernel does not tell this mount of sync(2) and umount(2), or an empty string
     * if it does. Known before the first request arrives. Never waits.
     */
    String obstacleToSync();

    /** Whether requests can still come. */
    boolean isMounted();

    /**
     * Unmounts. Requests still come until {@link #awaitEnd}.
     *
     * @throws MountException when the mount is busy; the message names its users
     */
    void unmount();

    /**
     * Detaches the mount from the directory tree. The mount terminates when the last application
     * stops using it.
     */
    void detach();

    /**
     * Forcibly closes the connection to the kernel, even of a detached mount. All requests of
     * applications fail immediately. Problems are logged.
     */
    void abort();

    /** Waits until the last request has been replied to. Returns false on timeout. */
    boolean awaitEnd(Duration timeout);

    /** Unmounts, lazily if the mount is busy, and waits a limited time for it to terminate. */
    @Override
    void close();
}
