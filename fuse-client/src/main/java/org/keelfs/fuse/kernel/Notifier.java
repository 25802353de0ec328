package org.keelfs.fuse.kernel;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.client.api.SystemCall;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Notify;
import org.keelfs.fuse.kernel.protocol.FuseStructs.OutHeader;
import org.keelfs.fuse.kernel.protocol.InitFlag;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the FUSE notifications that invalidate the kernel's caches. A notification is a write(2)
 * that may block until requests in progress have finished. It therefore runs on a platform thread
 * while the caller waits, because a virtual thread would block a carrier thread that these requests
 * need. Before the mount starts and after it terminates, the methods do nothing. Thread-safe.
 */
final class Notifier implements KernelCache {
    private static final Logger LOG = LoggerFactory.getLogger(Notifier.class);

    /**
     * Number of concurrent directory entry invalidations, which have their own threads. Each may
     * wait for a call in its directory, which in turn may wait for the pages of a file.
     */
    static final int NAME_THREADS = 8;

    /** Time between two checks whether a directory is in use. */
    private static final long IN_USE_NS = 1_000_000;

    private static final int IN_USE_LOOKS = 100;

    /**
     * Time after which a directory is considered locked. Expiring an entry normally takes
     * microseconds.
     */
    private static final long LOCKED_NS = 100_000_000;

    /**
     * How long a call waits for an attribute refresh. It then continues, even if another mount has
     * taken the file's lease again.
     */
    private static final long REFRESH_TIMEOUT_MS = 1_000;

    /** How long a call waits for a name to be dropped. It may have locked the directory itself. */
    private static final long DROP_TIMEOUT_MS = 200;

    /** Stands for the result of a notification that has not ended yet. */
    private static final int PENDING = 1;

    /**
     * Limit on concurrent refreshes. A refresh keeps its thread after it times out, and its caller
     * can point it at a hung file system by replacing the descriptor. Ordinary applications stay
     * far below this limit.
     */
    private static final int REFRESHES_MAX = 256;

    /** Large enough for the configuration files that containers mount one by one. */
    private static final long UNPRUNED_BYTES_MAX = 16L << 20;

    private static final long ALL_PAGES = 0;
    private static final long ATTRIBUTES_ONLY = -1;
    private static final int END_WAIT_S = 10;

    private final BlockingCalls threads;
    private final ExecutorService nameThreads;
    private final Requests requests;

    /** The number of running invalidations of each file's pages. */
    private final Map<InodeId, Integer> dropping = new ConcurrentHashMap<>();

    private final Semaphore refreshes = new Semaphore(REFRESHES_MAX);

    /**
     * For each thread that is currently expiring a directory entry, the directory and the start
     * time.
     */
    private final ConcurrentHashMap<Thread, Expiring> expiring = new ConcurrentHashMap<>();

    private final ThreadLocal<NativeBuffer> buffers =
            ThreadLocal.withInitial(() -> new NativeBuffer(NativeBuffer.PAGE));
    private final NativeBuffer attributesBuffer = new NativeBuffer(NativeBuffer.PAGE);
    private volatile @Nullable Device device;
    private volatile @Nullable Path mountPoint;
    private volatile MountPoint.@Nullable Mounted mounted;
    private volatile Negotiation negotiation = new Negotiation(0, 0, 0);
    private final boolean mayInspectAll = FuseSupport.mayInspectAll();
    private final AtomicBoolean wasDenied = new AtomicBoolean();

    /**
     * @param threads an unbounded pool of platform threads, shut down by {@link #end}
     * @param nameThreads {@link #NAME_THREADS} platform threads, shut down by {@link #end}
     * @param requests the requests in progress, whose directories the kernel may have locked
     */
    Notifier(ExecutorService threads, ExecutorService nameThreads, Requests requests) {
        this.threads = new BlockingCalls(threads);
        this.nameThreads = nameThreads;
        this.requests = requests;
    }

    /** Sets the connection to the kernel, and the directory that it is mounted on. */
    void connect(Device to, Negotiation agreed, Path directory) {
        mountPoint = directory;
        negotiation = agreed;
        device = to;
    }

    /** Sets the mount, whose device number identifies its files in the mappings of processes. */
    void onMounted(MountPoint.Mounted own) {
        mounted = own;
    }

    /** Whether the file system is still mounted somewhere, and its connection is not aborted. */
    synchronized boolean isConnected() {
        return sendInode(attributesBuffer, InodeId.ROOT, ATTRIBUTES_ONLY, 0) == 0;
    }

    /** Has the kernel queue all requests again that have been read, but have no reply. */
    synchronized void resendRequests() {
        int result = send(attributesBuffer, Notify.RESEND, 0);
        if (result != 0 && isConnected()) {
            throw new MountException(
                    "the kernel does not resend requests: " + Libc.CALLS.strerror(-result));
        }
    }

    @Override
    public boolean mapsDirectHandles() {
        return negotiation.has(InitFlag.DIRECT_IO_ALLOW_MMAP);
    }

    @Override
    public boolean mayInspect(int thread) {
        if (thread == 0 || mayInspectAll || SystemCall.isVisible(thread)) {
            return thread != 0;
        }
        if (!wasDenied.getAndSet(true)) {
            LOG.warn(
                    "The mount may not inspect all programs in /proc, so their files bypass the page cache. `keelfs doctor` names the remedy");
        }
        return false;
    }

    @Override
    public boolean invalidateData(InodeId inode, long offset, long length) {
        long bytes = length == 0 ? ALL_PAGES : length;
        Supplier<Integer> sending = () -> sendInode(buffers.get(), inode, offset, bytes);
        dropping.merge(inode, 1, Integer::sum);
        try {
            return isKnown(inode, run(() -> threads.start(sending)));
        } finally {
            dropping.computeIfPresent(inode, (_, count) -> count == 1 ? null : count - 1);
        }
    }

    @Override
    public boolean isDroppingPages(InodeId inode) {
        return dropping.containsKey(inode);
    }

    /**
     * Sends the notification on the caller's thread, because the kernel waits for no request in
     * this case.
     */
    @Override
    public synchronized boolean invalidateAttributes(InodeId inode) {
        return threads.isShutdown()
                || isKnown(inode, sendInode(attributesBuffer, inode, ATTRIBUTES_ONLY, 0));
    }

    /**
     * Returns whether the kernel still references an inode. The kernel also keeps an inode for an
     * expired directory entry, for example after another mount has renamed the file. Older kernels
     * cannot be told to drop such entries, so on them only small files are reported.
     */
    @Override
    public synchronized boolean isReferenced(InodeId inode, long bytes) {
        boolean canPrune = negotiation.kernelMinor() >= Notify.PRUNE_MINOR;
        if (device == null || threads.isShutdown() || (!canPrune && bytes > UNPRUNED_BYTES_MAX)) {
            return false;
        }
        if (canPrune) {
            ByteBuffer body = attributesBuffer.bytes();
            Encoder.clear(body, OutHeader.SIZE, Notify.PRUNE_SIZE);
            body.putInt(OutHeader.SIZE, 1)
                    .putLong(OutHeader.SIZE + Notify.PRUNE_SIZE, inode.value());
            report(send(attributesBuffer, Notify.PRUNE, Notify.PRUNE_SIZE + Long.BYTES), inode);
        }
        return sendInode(attributesBuffer, inode, ATTRIBUTES_ONLY, 0) == 0;
    }

    private static boolean isKnown(InodeId inode, int result) {
        report(result, inode);
        return Errno.of(-result) != Errno.ENOENT;
    }

    @Override
    public void expireNames(InodeId directory, Collection<Name> names) {
        if (!negotiation.mayKeepNames()) {
            return; // This kernel would ignore the flag, drop the entries and detach their mounts.
        }
        Supplier<Integer> sending = () -> sendNames(directory, names, Notify.EXPIRE_ONLY);
        report(run(() -> CompletableFuture.supplyAsync(sending, nameThreads)), directory);
    }

    @Override
    public boolean dropName(InodeId directory, Name name) {
        Supplier<Integer> sending = () -> sendNames(directory, List.of(name), 0);
        Supplier<CompletableFuture<Integer>> start =
                () ->
                        CompletableFuture.supplyAsync(sending, nameThreads)
                                .completeOnTimeout(PENDING, DROP_TIMEOUT_MS, TimeUnit.MILLISECONDS);
        int result = run(start);
        if (result != PENDING) {
            report(result, directory);
        }
        return result != PENDING;
    }

    @Override
    public boolean isLockedByAsker(InodeId directory) {
        long now = System.nanoTime();
        return expiring.values().stream()
                        .anyMatch(
                                each ->
                                        each.directory.equals(directory)
                                                && now - each.sinceNs > LOCKED_NS)
                && !requests.mayLock(directory);
    }

    @Override
    public boolean killIfMapping(int thread, InodeId inode) {
        if (thread <= 0 || !(mounted instanceof MountPoint.Mounted own)) {
            return false;
        }
        Supplier<Integer> killing =
                () ->
                        SharedMappings.exists(thread, own, inode)
                                        && Libc.CALLS.kill(thread, Libc.SIGKILL) == 0
                                ? 1
                                : 0;
        return run(() -> threads.start(killing)) == 1;
    }

    @Override
    public List<ProcessDescriptor> findDescriptors(int thread, InodeId inode, Runnable beforeWait) {
        return mounted instanceof MountPoint.Mounted own
                ? ProcessDescriptor.find(thread, own.device(), inode, beforeWait)
                : List.of();
    }

    @Override
    public boolean repeatsAfterStale(int thread) {
        return requests.retries.repeats(thread);
    }

    @Override
    public boolean checksOnlyPermissions(int thread, Runnable beforeWait) {
        return thread != 0 && SystemCall.of(thread, beforeWait).showsNoAttributes();
    }

    @Override
    public boolean obeysTimeouts() {
        return true;
    }

    @Override
    public BooleanSupplier watchReply() {
        return ReplyDelivery.CURRENT.isBound()
                ? ReplyDelivery.CURRENT.get()::isApplied
                : () -> true;
    }

    @Override
    public boolean refreshAttributes(int thread) {
        return thread != 0 && refresh(() -> AttributeRefresh.run(thread, buffers.get()));
    }

    @Override
    public boolean refreshAttributes(InodeId inode, int opener) {
        Path directory = mountPoint;
        return directory != null
                && refresh(
                        () ->
                                AttributeRefresh.run(directory, inode.value(), buffers.get())
                                        || findDescriptors(opener, inode, () -> {}).stream()
                                                .anyMatch(
                                                        open ->
                                                                AttributeRefresh.run(
                                                                        open, buffers.get())));
    }

    private boolean refresh(BooleanSupplier action) {
        if (!refreshes.tryAcquire()) {
            return false;
        }
        Supplier<Boolean> refresh =
                () -> {
                    try {
                        return action.getAsBoolean();
                    } finally {
                        refreshes.release();
                    }
                };
        try {
            return threads.start(refresh)
                    .completeOnTimeout(false, REFRESH_TIMEOUT_MS, TimeUnit.MILLISECONDS)
                    .join();
        } catch (RejectedExecutionException _) {
            return false; // The mount has ended.
        }
    }

    private record Expiring(InodeId directory, long sinceNs) {}

    /**
     * Runs a notification and returns its result: 0 or a negative errno, and 0 if nothing is
     * mounted. An interrupt does not end the wait, because a recall may continue only after the
     * kernel has dropped the pages.
     */
    private int run(Supplier<CompletableFuture<Integer>> start) {
        try {
            return device == null ? 0 : start.get().join();
        } catch (RejectedExecutionException e) {
            return 0;
        }
    }

    private int sendInode(NativeBuffer buffer, InodeId inode, long offset, long length) {
        putInode(buffer, inode, offset, length);
        return send(buffer, Notify.INVAL_INODE, Notify.INVAL_INODE_SIZE);
    }

    private static void putInode(NativeBuffer buffer, InodeId inode, long offset, long length) {
        ByteBuffer bytes = buffer.bytes();
        bytes.putLong(OutHeader.SIZE + Notify.INO, inode.value());
        bytes.putLong(OutHeader.SIZE + Notify.OFF, offset);
        bytes.putLong(OutHeader.SIZE + Notify.LEN, length);
    }

    /**
     * Expires directory entries. This needs the directory's lock, and no signal can interrupt the
     * wait for it. If this process is killed during that wait, it can exit only after the call that
     * holds the lock, which this mount would have to reply to. Such a call is therefore given some
     * time to finish first.
     */
    private int sendNames(InodeId directory, Collection<Name> names, int flags) {
        for (Name name : names) {
            for (int i = 0; i < IN_USE_LOOKS && requests.mayLock(directory); i++) {
                LockSupport.parkNanos(IN_USE_NS);
            }
            expiring.put(Thread.currentThread(), new Expiring(directory, System.nanoTime()));
            int result = sendName(directory, name, flags);
            expiring.remove(Thread.currentThread());
            if (result != 0 && Errno.of(-result) != Errno.ENOENT) {
                return result;
            }
        }
        return 0;
    }

    private int sendName(InodeId directory, Name name, int flags) {
        NativeBuffer buffer = buffers.get();
        ByteBuffer bytes = buffer.bytes();
        int nameAt = OutHeader.SIZE + Notify.INVAL_ENTRY_SIZE;
        bytes.putLong(OutHeader.SIZE + Notify.PARENT, directory.value());
        bytes.putInt(OutHeader.SIZE + Notify.NAMELEN, name.length());
        bytes.putInt(OutHeader.SIZE + Notify.ENTRY_FLAGS, flags);
        bytes.put(nameAt, name.bytes());
        bytes.put(nameAt + name.length(), (byte) 0);
        return send(buffer, Notify.INVAL_ENTRY, Notify.INVAL_ENTRY_SIZE + name.length() + 1);
    }

    /**
     * Sends a notification, overwriting the buffer, and returns 0 or a negative errno. Newer
     * kernels return EINVAL both for a malformed notification and for any notification after the
     * unmount (fs/fuse/dev.c). A second notification, which a live connection always accepts,
     * distinguishes the two cases, and the latter is reported as ENOTCONN.
     */
    int send(NativeBuffer buffer, int code, int bodyBytes) {
        int result = write(buffer, code, bodyBytes);
        if (result != -Errno.EINVAL.number()) {
            return result;
        }
        putInode(buffer, InodeId.ROOT, ATTRIBUTES_ONLY, 0);
        boolean ended = write(buffer, Notify.INVAL_INODE, Notify.INVAL_INODE_SIZE) == result;
        return ended ? -Errno.ENOTCONN.number() : result;
    }

    private int write(NativeBuffer buffer, int code, int bodyBytes) {
        Device to = device;
        if (to == null) {
            return 0;
        }
        int total = OutHeader.SIZE + bodyBytes;
        buffer.bytes().putInt(OutHeader.LEN, total);
        buffer.bytes().putInt(OutHeader.ERROR, code);
        buffer.bytes().putLong(OutHeader.UNIQUE, 0);
        return to.write(buffer, 0, total);
    }

    /**
     * Logs an unexpected result. ENOENT means that the kernel does not know the inode, and ENODEV
     * and ENOTCONN mean that the mount is gone.
     */
    private static void report(int result, InodeId inode) {
        Errno errno = Errno.of(-result);
        if (result != 0
                && errno != Errno.ENOENT
                && errno != Errno.ENODEV
                && errno != Errno.ENOTCONN) {
            LOG.error("the kernel refused to drop its cache of {}: errno {}", inode, -result);
        }
    }

    /** Shuts down the threads. If this returns true, the device may be closed. */
    boolean end() {
        synchronized (this) {
            threads.shutdown();
        }
        nameThreads.shutdown();
        try {
            return threads.awaitTermination(END_WAIT_S)
                    && nameThreads.awaitTermination(END_WAIT_S, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
