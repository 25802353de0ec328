package org.keelfs.fuse.kernel;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.keelfs.base.Errno;
import org.keelfs.base.Plural;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.activity.Inspector;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A mount that speaks the kernel's FUSE protocol directly. {@link #prepare} checks the directory,
 * and {@link #start} mounts it and serves requests on its own threads. The file system uses {@link
 * #cache} to invalidate the kernel's caches. Thread-safe.
 */
public final class KernelMount extends MountLife {
    private static final Logger LOG = LoggerFactory.getLogger(KernelMount.class);

    /**
     * Interval between checks for killed processes with a waiting request. Such a process exits
     * within about this time.
     */
    private static final int KILL_PERIOD_MS = 100;

    private final MountOptions options;
    private final ExecutorService waiters =
            Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name("fuse-wait-", 0).factory());
    private final Requests requests = new Requests();
    private final Activity activity = new Activity(requests::underWay);
    private final Notifier notifier =
            new Notifier(
                    Executors.newCachedThreadPool(
                            Thread.ofPlatform().daemon().name("fuse-notify-", 0).factory()),
                    threads(Notifier.NAME_THREADS, "fuse-names-"),
                    requests);
    private final KillWatchdog watchdog = new KillWatchdog();
    private final List<Device> devices = new ArrayList<>();
    private final AtomicInteger readersLeft = new AtomicInteger();
    private final ScheduledExecutorService watch =
            Executors.newSingleThreadScheduledExecutor(
                    Thread.ofPlatform().daemon().name("fuse-watch").factory());

    private KernelMount(Path dir, MountOptions options) {
        super(dir);
        this.options = options;
    }

    private static ExecutorService threads(int count, String name) {
        return Executors.newFixedThreadPool(
                count, Thread.ofPlatform().daemon().name(name, 0).factory());
    }

    /**
     * Checks that the directory can be used as a mount point. {@link #start} replaces a dead mount
     * there.
     *
     * @throws MountException with a message for the user
     */
    public static KernelMount prepare(Path dir, MountOptions options) {
        return new KernelMount(MountPoint.checked(dir, options.ownDirectories()), options);
    }

    @Override
    public KernelCache cache() {
        return notifier;
    }

    @Override
    public Activity activity() {
        return activity;
    }

    @Override
    public void start(FileSystem fileSystem, Inspector inspector) {
        MountOptions allowed = options.within(fileSystem.privileges());
        Device device = Mounting.mount(dir(), allowed);
        devices.add(device);
        onMounted();
        try {

            Negotiation negotiation = negotiate(device, allowed);
            notifier.connect(device, negotiation, dir());
            LOG.info(
                    "mounted on {}: FUSE 7.{} (kernel 7.{}), flags {}, {}",
                    dir(),
                    negotiation.minor(),
                    negotiation.kernelMinor(),
                    Long.toHexString(negotiation.flags()),
                    Plural.of(options.readersOrDefault(), "reader"));
            var dispatch = new Dispatch(fileSystem, notifier, inspector, negotiation);
            startReaders(device, new Serving(dispatch, requests, activity, waiters, options));
        } catch (RuntimeException e) {
            onUnmounted();
            Mounting.unmount(dir(), true);
            endThreads();
            devices.forEach(Device::close);
            throw e;
        }
        MountPoint.Mounted mounted = onServed();
        Mounting.setReadAhead(mounted, options.readAheadKb());
        watch(requests::interruptKilled);
        if (mounted != null) {
            var limit = new BackgroundLimit(mounted);
            watch(() -> limit.allowFor(requests.stalled()));
        }
    }

    private void watch(Runnable check) {
        var _ =
                watch.scheduleWithFixedDelay(
                        check, KILL_PERIOD_MS, KILL_PERIOD_MS, TimeUnit.MILLISECONDS);
    }

    /**
     * Reads and replies to INIT, the first request. The kernel sends nothing else before the reply.
     */
    static Negotiation negotiate(Device device, MountOptions options) {
        var x =
                new Exchange(
                        device,
                        new NativeBuffer(Serving.BUFFER_BYTES),
                        new NativeBuffer(NativeBuffer.PAGE * 2));
        int n;
        do {
            n = x.readRequest();
        } while (n == -Errno.EINTR.number() || n == -Errno.EAGAIN.number());
        if (n < 0 || x.opcode() != Opcode.INIT) {
            throw new MountException(
                    n < 0
                            ? "cannot read from /dev/fuse: " + Libc.CALLS.strerror(-n)
                            : "the kernel's first request is " + x + ", not INIT");
        }
        ByteBuffer body = x.bytesAt(0, x.bodyLength()).order(x.reply().order());
        Negotiation result = Negotiation.answer(body, 0, x.reply(), Exchange.BODY_AT, options);
        if (!x.replyOk(org.keelfs.fuse.kernel.protocol.FuseStructs.InitOut.SIZE)) {
            throw new MountException("the kernel refused the reply to INIT");
        }
        return result;
    }

    private void startReaders(Device first, Serving serving) {
        int count = options.readersOrDefault();
        for (int i = 1; i < count; i++) {
            devices.add(first.cloned());
        }
        watchdog.start(dir(), devices);
        readersLeft.set(count);
        for (int i = 0; i < count; i++) {
            Thread.ofPlatform()
                    .daemon()
                    .name("fuse-reader-" + i)
                    .start(new Reader(devices.get(i), serving, this::onReaderEnd));
        }
    }

    private void onReaderEnd() {
        // The first reader to exit shuts the mount down, because the others may be waiting for
        // unresponsive servers.
        if (readersLeft.getAndDecrement() < devices.size()) {
            return;
        }
        LOG.info("the mount on {} has ended", dir());
        onUnmounted();
        requests.interruptLockWaits();
        if (!awaitIdle()) {
            requests.interruptAll();
        }
        boolean idle = endThreads();
        // Close the devices only when idle. A reply or notification in progress still uses the
        // descriptor number, which could belong to another file after the close.
        if (awaitIdle() && idle) {
            devices.forEach(Device::close);
        } else {
            LOG.warn(
                    "The ended mount on {} still has {}",
                    dir(),
                    Plural.of(requests.size(), "waiting request"));
        }
        onEnd();
    }

    /** Waits for at most a second, and returns whether all readers and requests have finished. */
    private boolean awaitIdle() {
        for (int i = 0; i < 100; i++) {
            if (readersLeft.get() == 0 && requests.size() == 0) {
                return true;
            }
            LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
        }
        return false;
    }

    /** Returns false while a notification is still in progress. */
    @CanIgnoreReturnValue
    private boolean endThreads() {
        watchdog.stop();
        watch.shutdown();
        waiters.shutdown();
        return notifier.end();
    }

    @Override
    public void close() {
        if (isMounted()) {
            super.close();
        } else {
            endThreads();
        }
    }
}
