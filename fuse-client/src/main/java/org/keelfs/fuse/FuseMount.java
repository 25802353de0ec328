package org.keelfs.fuse;

import java.time.Duration;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.fuse.kernel.MountException;

/**
 * A file system that is mounted through an adapter. The mount is made in two steps, because the
 * file system needs {@link #cache} before {@link #start} gets the file system. Thread-safe.
 *
 * <p>After {@link #unmount}, requests (write-back, forgets) still come until {@link #awaitEnd}
 * returns true. A thread that serves the mount must never touch files in it.
 */
public interface FuseMount extends AutoCloseable {
    /** The kernel's caches of this mount. Calls before the start and after the end do nothing. */
    KernelCache cache();

    /** Counts the operations of programs on this mount. */
    Activity activity();

    /**
     * Mounts and serves. Returns when the mount can be used. Call it once.
     *
     * @param inspector answers questions about the mount
     * @throws MountException with a message for the user
     */
    void start(FileSystem fileSystem, Inspector inspector);

    /** The same for a file system that has nothing to tell. */
    default void start(FileSystem fileSystem) {
        start(fileSystem, (_, _, _) -> new byte[0]);
    }

    /** Whether requests can still come. */
    boolean isMounted();

    /**
     * Unmounts. Requests still come until {@link #awaitEnd}.
     *
     * @throws MountException when the mount is busy; the message names its users
     */
    void unmount();

    /** Removes the mount from the tree. The mount ends when the last program stops using it. */
    void detach();

    /**
     * Ends the connection by force, also of a detached mount. All requests of programs fail at
     * once. Problems are logged.
     */
    void abort();

    /** Waits until the last request is answered. Returns false when the time is over. */
    boolean awaitEnd(Duration timeout);

    /** Unmounts, lazily when the mount is busy, and waits some time for the end. */
    @Override
    void close();
}
