package org.keelfs.fuse.kernel;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.fuse.FuseMount;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lifecycle of a mount, shared by all adapters: unmounting, detaching, aborting, and waiting
 * for termination. The adapter reports when the mount starts and terminates. Thread-safe.
 */
public abstract class MountLife implements FuseMount {
    private static final Logger LOG = LoggerFactory.getLogger(MountLife.class);

    /** {@link #close} waits this long for the end of the mount. */
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(10);

    private final Path dir;
    private final CountDownLatch end = new CountDownLatch(1);
    private volatile boolean mounted;

    /** The mount's entry in mountinfo. */
    private volatile MountPoint.@Nullable Mounted connection;

    /** Aborts even a detached mount. Stays open until the process ends. */
    private volatile @Nullable ControlFiles control;

    /**
     * @param dir as {@link MountPoint#checked} returns it
     */
    protected MountLife(Path dir) {
        this.dir = dir;
    }

    /** Records that requests can arrive from now on. */
    protected final void onMounted() {
        mounted = true;
    }

    /**
     * Records that requests are now being served.
     *
     * @param entry the mount's entry in mountinfo, if there is one
     * @param isAlive whether the connection still exists
     */
    protected final void onServed(MountPoint.@Nullable Mounted entry, BooleanSupplier isAlive) {
        if (entry != null && control == null) {
            control = new ControlFiles(entry, isAlive);
        }
        connection = entry;
    }

    /** Only for a mount with an entry in mountinfo, after {@link #onServed}. */
    final ControlFiles control() {
        return Objects.requireNonNull(control);
    }

    /** Records that no more requests will arrive. */
    protected final void onUnmounted() {
        mounted = false;
    }

    /** Records that the last request has been replied to. */
    protected final void onEnd() {
        end.countDown();
    }

    protected final boolean hasEnded() {
        return end.getCount() == 0;
    }

    protected final Path dir() {
        return dir;
    }

    @Override
    public final boolean isMounted() {
        return mounted;
    }

    @Override
    public final void unmount() {
        if (isAttached()) {
            Mounting.unmount(dir, false);
        }
    }

    @Override
    public final void detach() {
        if (isAttached()) {
            Mounting.unmount(dir, true);
        }
    }

    /**
     * Returns whether this mount is still on its directory. It is not if only a container still has
     * it, in which case the directory may by now hold a different mount.
     */
    private boolean isAttached() {
        return mounted
                && (connection == null || Objects.equals(connection, MountPoint.mountedOn(dir)));
    }

    @Override
    public final void abort() {
        if (mounted && control instanceof ControlFiles files) {
            files.abort(dir);
        }
    }

    @Override
    public final boolean awaitEnd(Duration timeout) {
        try {
            return end.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    @Override
    public void close() {
        if (!mounted) {
            return;
        }
        try {
            unmount();
        } catch (MountException e) {
            LOG.warn("{}; taking it out of the tree", e.getMessage());
            detach();
        }
        if (!awaitEnd(CLOSE_WAIT)) {
            LOG.warn("the mount on {} is still in use after {} s", dir, CLOSE_WAIT.toSeconds());
        }
    }
}
