package org.keelfs.it.system.kernel;

import static org.keelfs.it.system.host.VirtualTime.US;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.job.ProcessTable;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.it.system.host.IntervalLock;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Models the part of Linux with which a mount can deadlock: the locks that the kernel holds during
 * a request, and the cache invalidations that wait for them. Only dirty mapped pages are cached, so
 * every other call reaches the daemon.
 */
public final class KernelModel implements KernelCache {
    public static final int PAGE_BYTES = 4096;

    /** A page that a process has changed through a shared mapping of this handle. */
    record DirtyPage(byte[] bytes, long handle) {}

    private static final class CachedInode {
        /** i_rwsem. */
        final IntervalLock lock = new IntervalLock();

        /** A page stays locked until the reply to its READ or WRITE. */
        final IntervalLock pages = new IntervalLock();

        /** fuse_set_nowrite: a truncation holds it exclusively, and write-back waits for that. */
        final IntervalLock writeBack = new IntervalLock();

        final TreeMap<Long, DirtyPage> dirty = new TreeMap<>();

        /** The processes that have stored into a mapping. */
        final Set<Integer> mappedBy = new HashSet<>();
    }

    final FuseConnection connection;
    final ProcessTree processes = new ProcessTree();

    /** The processes to which the daemon has sent SIGKILL. */
    final Set<Integer> killed = new HashSet<>();

    final List<OpenDirectory> openDirectories = new ArrayList<>();

    /** s_vfs_rename_mutex, for renames between directories. */
    final IntervalLock renames = new IntervalLock();

    private final Map<InodeId, CachedInode> inodes = new HashMap<>();
    private final Consumer<FailedCall> onPageLost;

    /** The threads of the daemon that are inside an invalidation. */
    private final List<Thread> notifying = new ArrayList<>();

    /**
     * @param onPageLost gets the error of a dirty page's write-back, which no process waits for
     */
    public KernelModel(FuseConnection connection, Consumer<FailedCall> onPageLost) {
        this.connection = connection;
        this.onPageLost = onPageLost;
    }

    public FuseConnection connection() {
        return connection;
    }

    public ProcessTable processTable() {
        return processes;
    }

    /** Ends the invalidations of a daemon that has died, and keeps its requests for the next. */
    public void onDaemonDied() {
        connection.onDaemonDied(notifying);
        for (CachedInode inode : inodes.values()) {
            List.of(inode.lock, inode.pages, inode.writeBack)
                    .forEach(lock -> lock.releaseAllOf(notifying));
        }
        notifying.clear();
    }

    /**
     * Ends the connection. The locks that the daemon's invalidations hold must not block anybody.
     */
    public void abort() {
        connection.abort();
        for (CachedInode inode : inodes.values()) {
            List.of(inode.lock, inode.pages, inode.writeBack).forEach(IntervalLock::disable);
        }
    }

    /** Starts a process in a session of its own. */
    public UserProcess startProcess() {
        return new UserProcess(this, processes.start(ProcessTree.INIT, true));
    }

    /** Starts a process whose session the mount cannot see, and which thus counts as a gateway. */
    public UserProcess startGateway() {
        return new UserProcess(this, processes.start(ProcessTree.INIT, false));
    }

    private CachedInode cached(InodeId inode) {
        return inodes.computeIfAbsent(inode, _ -> new CachedInode());
    }

    Held lockInode(@Nullable InodeId inode, boolean exclusive) {
        return inode == null ? Held.NONE : cached(inode).lock.lock(exclusive);
    }

    /** Locks two inodes exclusively, in the order of their numbers. */
    Held lockInodes(InodeId one, @Nullable InodeId other) {
        boolean inOrder = other == null || one.value() < other.value();
        Held first = lockInode(inOrder ? one : other, true);
        Held second = lockInode(inOrder ? other : one, true);
        return () -> {
            second.close();
            first.close();
        };
    }

    /** Locks the pages of the bytes from {@code from} up to, but not including, {@code to}. */
    Held lockPages(InodeId inode, long from, long to) {
        return cached(inode).pages.lock(from / PAGE_BYTES, (to - 1) / PAGE_BYTES + 1, true);
    }

    Held blockWriteBack(InodeId inode) {
        return cached(inode).writeBack.lock(true);
    }

    Set<Integer> mappedBy(InodeId inode) {
        return cached(inode).mappedBy;
    }

    TreeMap<Long, DirtyPage> dirtyPages(InodeId inode) {
        return cached(inode).dirty;
    }

    /** Writes all dirty pages of a file. Linux may do so at any time. */
    void writeBack(InodeId inode) {
        for (long offset : List.copyOf(dirtyPages(inode).keySet())) {
            try (Held _ = lockPages(inode, offset, offset + PAGE_BYTES)) {
                writeLockedPage(inode, offset);
            }
        }
    }

    private void writeLockedPage(InodeId inode, long offset) {
        if (!(dirtyPages(inode).get(offset) instanceof DirtyPage page)) {
            return;
        }
        try (Held _ = cached(inode).writeBack.lock(false)) {
            connection.ask(
                    0,
                    inode,
                    "writepage " + offset,
                    (files, call) -> {
                        var bytes = ByteBuffer.wrap(page.bytes);
                        return files.write(call, inode, page.handle, offset, bytes, 0, false, true);
                    });
        } catch (FailedCall e) {
            onPageLost.accept(e);
        }
        dirtyPages(inode).remove(offset);
    }

    @Override
    public boolean invalidateData(InodeId inode, long offset, long length) {
        SeededScheduler.active().stall(30 * US);
        long end = length == 0 ? Long.MAX_VALUE : offset + length;
        try (Held _ = beginNotification();
                Held _ = lockPages(inode, offset, end)) {
            for (long page :
                    List.copyOf(dirtyPages(inode).subMap(offset & -PAGE_BYTES, end).keySet())) {
                writeLockedPage(inode, page);
            }
        }
        return true;
    }

    @Override
    public void expireNames(InodeId directory, Collection<Name> names) {
        try (Held _ = beginNotification()) {
            lockInode(directory, true).close();
        }
    }

    private Held beginNotification() {
        notifying.add(Thread.currentThread());
        return () -> notifying.remove(Thread.currentThread());
    }

    @Override
    public BooleanSupplier watchReply() {
        return connection.watchReply();
    }

    @Override
    public boolean checksOnlyPermissions(int thread, Runnable beforeWait) {
        return connection.isAsking(thread, "permission");
    }

    /** The process is only marked as killed. Its caller decides what to make of that. */
    @Override
    public boolean killIfMapping(int thread, InodeId inode) {
        boolean maps = cached(inode).mappedBy.contains(thread);
        if (maps) {
            killed.add(thread);
        }
        return maps;
    }

    @Override
    public List<OpenDirectory> findDescriptors(int thread, InodeId directory, Runnable beforeWait) {
        return openDirectories.stream().filter(open -> open.isOf(thread, directory)).toList();
    }

    @Override
    public boolean obeysTimeouts() {
        return true;
    }

    @Override
    public boolean mapsDirectHandles() {
        return true;
    }
}
