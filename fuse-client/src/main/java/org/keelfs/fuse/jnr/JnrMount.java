package org.keelfs.fuse.jnr;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.fuse.kernel.MountLife;
import org.keelfs.fuse.kernel.MountOptions;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.FuseException;

/**
 * A mount that uses jnr-fuse and libfuse 2, for systems where the kernel's own protocol is not
 * available. It is used like {@code KernelMount}, but works with paths and is slower. Thread-safe.
 *
 * <p>It does not support names that are not UTF-8 (EINVAL), rename flags, O_TMPFILE, SEEK_HOLE and
 * SEEK_DATA (files appear to have no holes), copy_file_range in the daemon, btime, ACLs, locks
 * across hosts, or interrupts. The kernel caches no directory entries or attributes, so nothing has
 * to be invalidated. The pages of an open file stay cached until the file is opened again.
 */
public final class JnrMount extends MountLife {
    private static final Logger LOG = LoggerFactory.getLogger(JnrMount.class);

    private static final Duration START_WAIT = Duration.ofSeconds(20);

    /** The largest write of libfuse 2. */
    private static final int WRITE_BYTES_MAX = 128 * 1024;

    private final MountOptions options;
    private final Activity activity = new Activity(List::of);
    private volatile @Nullable Throwable failure;

    private JnrMount(Path dir, MountOptions options) {
        super(dir);
        this.options = options;
    }

    /**
     * Checks that the directory can be used as a mount point.
     *
     * @throws MountException with a message for the user
     */
    public static JnrMount prepare(Path dir, MountOptions options) {
        if (options.syncfs() == MountOptions.Syncfs.ON) {
            throw new MountException("the option syncfs needs adapter=kernel");
        }
        return new JnrMount(MountPoint.checked(dir, options.ownDirectories()), options);
    }

    @Override
    public String obstacleToSync() {
        return "it uses the adapter jnr";
    }

    /** Does nothing: the kernel caches nothing of this mount. */
    @Override
    public KernelCache cache() {
        return KernelCache.NONE;
    }

    /** Nothing is counted. */
    @Override
    public Activity activity() {
        return activity;
    }

    @Override
    public void start(FileSystem fileSystem, Inspector inspector) {
        if (fileSystem.privileges().isUnprivileged() || fileSystem.privileges().isLoggedInUser()) {
            throw new MountException(
                    "adapter jnr needs a host with the role root; use adapter=kernel");
        }
        JnrOperations operations = operations(withSync(fileSystem, inspector));
        MountPoint.unmountIfDead(dir());
        Thread.ofPlatform().daemon().name("fuse-jnr").start(() -> serve(operations));
        try {
            long deadline = System.nanoTime() + START_WAIT.toNanos();
            while (!operations.initialised().await(100, TimeUnit.MILLISECONDS)) {
                if (hasEnded()) {
                    throw new MountException(
                            "libfuse could not mount on %s; it said why on standard error"
                                    .formatted(dir()),
                            failure);
                }
                if (System.nanoTime() > deadline) {
                    throw new MountException("libfuse has not mounted on " + dir() + " in time");
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MountException("interrupted while mounting on " + dir(), e);
        }
        onMounted();
        onServed(MountPoint.mountedOn(dir()), this::isMounted);
        operations.disownShutdownHook();
        LOG.info("mounted on {} with libfuse 2", dir());
    }

    /**
     * Wraps the file system to serve {@link MountInspector#SYNC}, the only mount query that this
     * adapter supports.
     */
    private static FileSystem withSync(FileSystem files, Inspector inspector) {
        return new ForwardingFileSystem(files) {
            @Override
            public byte[] getXattr(Call call, InodeId inode, Name name) {
                return inode.equals(InodeId.ROOT) && name.toString().equals(MountInspector.SYNC)
                        ? inspector.answer(name, call.caller().uid(), call.pid())
                        : super.getXattr(call, inode, name);
            }
        };
    }

    private static JnrOperations operations(FileSystem fileSystem) {
        try {
            return new JnrOperations(fileSystem);
        } catch (LinkageError e) {
            throw new MountException(
                    "adapter jnr needs libfuse.so.2. Install it: sudo apt-get install libfuse2", e);
        }
    }

    private void serve(JnrOperations operations) {
        try {
            operations.mount(dir(), true, false, arguments());
        } catch (FuseException e) {
            failure = e;
        } finally {
            operations.disownShutdownHook();
            onUnmounted();
            LOG.info("the mount on {} has ended", dir());
            onEnd();
        }
    }

    private String[] arguments() {
        var words = new ArrayList<String>();
        words.add("fsname=" + options.source().replace("\\", "\\\\").replace(",", "\\,"));
        words.addAll(
                List.of(
                        "subtype=keelfs",
                        "hard_remove",
                        "use_ino",
                        "entry_timeout=0",
                        "negative_timeout=0",
                        "attr_timeout=0",
                        "ac_attr_timeout=0",
                        "big_writes",
                        "no_remote_lock",
                        "max_write=" + WRITE_BYTES_MAX));
        words.addAll(options.words());
        words.add("default_permissions");
        if (options.allowOther()) {
            words.add("allow_other");
        }
        return new String[] {"-o", String.join(",", words)};
    }
}
