package org.keelfs.client.inode;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.client.api.Job;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.kernel.AppendFlags;
import org.keelfs.model.InodeId;

/** Open handles by number. Numbers of before a restart are unknown. */
public final class Handles {
    /** An open file, and the write-back errors that were reported through it. */
    public static final class FileHandle {
        public final InodeId inode;

        /** The job that opened a writable handle. Stores into mapped pages count for this job. */
        public final Job job;

        final int flags;

        private final long openedNs = System.nanoTime();

        /** Whether the kernel may keep pages that it reads or writes through this handle. */
        public final boolean cached;

        public final AppendFlags appendFlags = new AppendFlags();

        /** Guarded by the lock of the inode's FileState. */
        public int errorsSeen;

        /** Whether its lease was prefetched, and no write has come through it since. */
        volatile boolean prefetchUnused;

        public FileHandle(InodeId inode, Job job, int flags, boolean cached, int errorsSeen) {
            this.job = job;
            this.inode = inode;
            this.flags = flags;
            this.cached = cached;
            this.errorsSeen = errorsSeen;
        }

        public boolean isWritable() {
            return (flags & OpenFlags.ACCESS_MASK) != OpenFlags.READ_ONLY;
        }
    }

    /** Stands for no handle. */
    public static final long NONE = 0;

    /** Pages of listings, up to 180 kB each. A listing that has lost its page reads it again. */
    static final int PAGES_MAX = 128;

    private final ConcurrentHashMap<Long, FileHandle> files = new ConcurrentHashMap<>();

    /** Kept apart from {@link #files}, so that handles cost no periodic work once pinned. */
    private final Set<FileHandle> awaitingPin = ConcurrentHashMap.newKeySet();

    /** The writable handles, in the order in which they were opened. */
    private final ConcurrentSkipListMap<Long, InodeId> writable = new ConcurrentSkipListMap<>();

    private final ConcurrentHashMap<Long, Long> ends = new ConcurrentHashMap<>();

    /** The least recently used page comes first. Guarded by this. */
    private final Map<Long, DirectoryPage> pages = BoundedMap.lru(PAGES_MAX);

    private final AtomicLong next = new AtomicLong(NONE + 1);

    public long add(FileHandle handle) {
        long number = next.getAndIncrement();
        files.put(number, handle);
        awaitingPin.add(handle);
        if (handle.isWritable()) {
            writable.put(number, handle.inode);
        }
        return number;
    }

    public @Nullable FileHandle file(long number) {
        return files.get(number);
    }

    public @Nullable FileHandle removeFile(long number) {
        writable.remove(number);
        FileHandle handle = files.remove(number);
        if (handle != null) {
            awaitingPin.remove(handle);
        }
        return handle;
    }

    /** The handles opened before this time that {@link OpenFilePins} has yet to pin. */
    List<FileHandle> awaitingPin(long beforeNs) {
        return awaitingPin.stream().filter(handle -> handle.openedNs - beforeNs < 0).toList();
    }

    void onPinAnswered(FileHandle handle) {
        awaitingPin.remove(handle);
    }

    /** The server has dropped all pins of the session, so open files need new ones. */
    public void onSessionLost() {
        awaitingPin.addAll(files.values());
    }

    /** All handles that are open for writing. */
    public Stream<FileHandle> writable() {
        return files.values().stream().filter(FileHandle::isWritable);
    }

    /** The first writable handles with a higher number, each with its inode. */
    public List<Map.Entry<Long, InodeId>> writableAfter(long number, int limit) {
        return writable.tailMap(number, false).entrySet().stream().limit(limit).toList();
    }

    /** The highest number of a writable handle, or {@link #NONE}. */
    public long lastWritable() {
        Map.Entry<Long, InodeId> last = writable.lastEntry();
        return last == null ? NONE : last.getKey();
    }

    /**
     * Position of the last entry when the listing began; null before the first read. Later entries
     * are not shown: a program that renames or copies each entry would meet its new names for ever.
     */
    public @Nullable Long streamEnd(long number) {
        return ends.get(number);
    }

    /** Changes nothing if the listing has begun already. */
    public void beginStream(long number, long end) {
        ends.putIfAbsent(number, end);
    }

    /** Entries that the listing has read ahead, or null. */
    public synchronized @Nullable DirectoryPage page(long number) {
        return pages.get(number);
    }

    public synchronized void keepPage(long number, DirectoryPage page) {
        beginStream(number, page.lastPosition());
        pages.put(number, page);
    }

    /** The directory handle is closed, or reads from the start again. */
    public synchronized void endStream(long number) {
        ends.remove(number);
        pages.remove(number);
    }
}
