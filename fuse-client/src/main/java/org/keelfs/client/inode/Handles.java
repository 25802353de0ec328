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
import org.keelfs.client.api.Opened;
import org.keelfs.client.kernel.AppendFlags;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Fact.ListingEnd;
import org.keelfs.client.restart.Fact.OpenHandle;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.Receipt;
import org.keelfs.model.InodeId;

/**
 * The table of the mount's open file and directory handles, indexed by the number that the kernel
 * passes with each request. For a directory handle it keeps the end of the listing and the entries
 * that were read ahead. The handles are also kept in the {@link MountRecord}, for a successor.
 */
public final class Handles {
    /** An open file, and the write-back errors that were reported through it. */
    public static final class FileHandle {
        /** In place of the flags of open(2): an application has opened a directory. */
        public static final int DIRECTORY = 1 << 30;

        /** In place of the flags of open(2): the mount has opened a directory to lock it. */
        public static final int FOR_LOCK = 1 << 29;

        public final InodeId inode;

        /**
         * The job that opened a writable handle or a directory. Stores into memory-mapped pages are
         * attributed to this job.
         */
        public final Job job;

        final int flags;

        private final long openedNs = System.nanoTime();

        /** Whether the kernel may keep pages that it reads or writes through this handle. */
        public final boolean cached;

        public final AppendFlags appendFlags = new AppendFlags();

        /** Guarded by the lock of the inode's FileState. */
        private int errorsSeen;

        /** Whether the file's lease was prefetched and no write has used this handle since. */
        volatile boolean prefetchUnused;

        /**
         * The number of the file's write-back errors before open(2). close(2) does not report them.
         */
        int errorsAtOpen;

        /** The thread that opened the file, or 0 if that is unknown. */
        public volatile int opener;

        /** Whether a read has failed because the file has lost data. */
        public volatile boolean wasReadRefused;

        public FileHandle(InodeId inode, Job job, int flags, boolean cached, int errorsSeen) {
            this.job = job;
            this.inode = inode;
            this.flags = flags;
            this.cached = cached;
            this.errorsSeen = errorsSeen;
        }

        /** The number of the file's write-back errors that this handle has reported. */
        public int errorsSeen() {
            return errorsSeen;
        }

        /** The number of the file's write-back errors that close(2) does not report. */
        public int errorsBeforeClose() {
            return Math.max(errorsSeen, errorsAtOpen);
        }

        private OpenHandle fact(long number) {
            return new OpenHandle(number, inode, flags, cached, job.id(), errorsSeen);
        }

        /** Whether the handle was opened with O_DIRECT. */
        public boolean hasDirectFlag() {
            return (flags & OpenFlags.DIRECT) != 0;
        }

        /** Whether the handle allows a shared, writable mapping (mmap(2)). */
        public boolean isMappable() {
            return (flags & OpenFlags.ACCESS_MASK) == OpenFlags.READ_WRITE;
        }

        public boolean isWritable() {
            return (flags & OpenFlags.ACCESS_MASK) != OpenFlags.READ_ONLY;
        }
    }

    /** Stands for no handle. */
    public static final long NONE = 0;

    /**
     * Maximum number of cached pages of directory listings, of up to 180 kB each. A listing whose
     * page was evicted reads it again.
     */
    static final int PAGES_MAX = 128;

    private final MountRecord record;
    private final ConcurrentHashMap<Long, FileHandle> files = new ConcurrentHashMap<>();

    /** Kept apart from {@link #files}, so that handles cost no periodic work once pinned. */
    private final Set<FileHandle> awaitingPin = ConcurrentHashMap.newKeySet();

    /** The writable handles, in the order in which they were opened. */
    private final ConcurrentSkipListMap<Long, InodeId> writable = new ConcurrentSkipListMap<>();

    private final ConcurrentHashMap<Long, Long> ends = new ConcurrentHashMap<>();

    /** The least recently used page comes first. Guarded by this. */
    private final Map<Long, DirectoryPage> pages = BoundedMap.lru(PAGES_MAX);

    private final AtomicLong next = new AtomicLong(NONE + 1);

    public Handles(MountRecord record) {
        this.record = record;
    }

    /**
     * Skips the numbers of earlier processes. Those of closed handles must not be used either,
     * because the kernel may send their RELEASE again.
     */
    public void continueAt(long firstNumber) {
        next.set(firstNumber);
    }

    /** Adds a new handle, and returns its number. */
    public long add(FileHandle handle) {
        long number = next.getAndIncrement();
        Receipt receipt = Receipt.current();
        record.change(
                () -> {
                    record.add(handle.fact(number));
                    receipt.add(request -> new Fact.HandleOpened(request, number));
                });
        put(number, handle);
        return number;
    }

    /** The handle that an earlier process has opened for the current request, or null. */
    public @Nullable Opened ofResentRequest() {
        for (Fact.HandleOpened earlier : Receipt.current().earlier(Fact.HandleOpened.class)) {
            if (file(earlier.handle()) instanceof FileHandle open) {
                return new Opened(earlier.handle(), false, !open.cached, !open.cached);
            }
        }
        return null;
    }

    /** Adds a handle under a given number, such as one that a predecessor has issued. */
    public void put(long number, FileHandle handle) {
        record.add(handle.fact(number));
        files.put(number, handle);
        awaitingPin.add(handle);
        if (handle.isWritable()) {
            writable.put(number, handle.inode);
        }
    }

    /** Records that a handle has reported this many errors. The caller has locked the file. */
    public void onErrorsSeen(long number, FileHandle handle, int count) {
        OpenHandle old = handle.fact(number);
        handle.errorsSeen = count;
        record.replace(old, handle.fact(number));
    }

    public @Nullable FileHandle file(long number) {
        return files.get(number);
    }

    public @Nullable FileHandle removeFile(long number) {
        writable.remove(number);
        FileHandle handle = files.remove(number);
        if (handle != null) {
            awaitingPin.remove(handle);
            record.remove(handle.fact(number));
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

    /**
     * Queues all open files for pinning again, because the server has dropped the session's pins.
     */
    public void onSessionLost() {
        awaitingPin.addAll(files.values());
    }

    /** The handles of files, but not of directories, that are open for reading. */
    public Stream<FileHandle> readable() {
        return files.values().stream()
                .filter(open -> (open.flags & (FileHandle.DIRECTORY | FileHandle.FOR_LOCK)) == 0)
                .filter(open -> (open.flags & OpenFlags.ACCESS_MASK) != OpenFlags.WRITE_ONLY);
    }

    /** All handles that are open for writing. */
    public Stream<FileHandle> writable() {
        return files.values().stream().filter(FileHandle::isWritable);
    }

    /**
     * Returns the first writable handles whose number is above {@code number}, each with its inode.
     */
    public List<Map.Entry<Long, InodeId>> writableAfter(long number, int limit) {
        return writable.tailMap(number, false).entrySet().stream().limit(limit).toList();
    }

    /** The highest number of a writable handle, or {@link #NONE}. */
    public long lastWritable() {
        Map.Entry<Long, InodeId> last = writable.lastEntry();
        return last == null ? NONE : last.getKey();
    }

    /**
     * Returns the position of the directory's last entry when the listing began, or null before the
     * first read. Later entries are not listed, because an application that renames or copies each
     * entry would otherwise keep finding the new entries and never finish.
     */
    public @Nullable Long streamEnd(long number) {
        return ends.get(number);
    }

    /** Records where a listing ends, unless the listing has already begun. */
    public void beginStream(long number, long end) {
        if (ends.putIfAbsent(number, end) == null) {
            record.add(new ListingEnd(number, end));
        }
    }

    /** Entries that the listing has read ahead, or null. */
    public synchronized @Nullable DirectoryPage page(long number) {
        return pages.get(number);
    }

    public synchronized void keepPage(long number, DirectoryPage page) {
        beginStream(number, page.lastPosition());
        pages.put(number, page);
    }

    /** Forgets the state of a listing when its directory handle is closed or rewound. */
    public synchronized void endStream(long number) {
        if (ends.remove(number) instanceof Long end) {
            record.remove(new ListingEnd(number, end));
        }
        pages.remove(number);
    }
}
