package org.keelfs.client.disk;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;

/**
 * The files of a disk cache: which of them exist, how much space they take, and which must go. The
 * file system is the only index. A file's mtime is its last use, and its execute bit pins it. Only
 * the process that holds the lock changes anything.
 *
 * <p>Confined to one thread, except for the methods that say otherwise.
 */
final class CacheDirectory {
    static final int BUCKETS = 256;

    /** Eviction takes the oldest sixteenth of a sample of at least this many files. */
    private static final int SAMPLE_FILES = 256;

    /**
     * A full cache takes only one new chunk in so many. If it took all, each pass over more data
     * than fits would evict every chunk just before its next use.
     */
    private static final int ADMITS_ONE_IN = 16;

    /** After this time a full cache admits other chunks. */
    private static final long TURN_MS = Duration.ofMinutes(10).toMillis();

    /** A file that was not used for so long gives way to any new one. */
    private static final long UNUSED_MS = Duration.ofDays(1).toMillis();

    /** The time of a file's last use is this precise. */
    static final long TOUCH_MS = 10_000;

    /** Stands for the first sector of a change that a user has asked for. */
    static final int ASKED_FOR = -1;

    /** When a read that begins at this sector has last missed, and the time before, or 0. */
    private record Misses(int sector, long lastMs, long earlierMs) {}

    private static final int FILTER_BITS = 1 << 24;

    private record Listed(CacheKey key, long space, long usedMs, boolean isPinned) {}

    /** Changes a file. */
    interface FileChange {
        void apply(CacheFile file) throws IOException;
    }

    private final Path root;
    private final long limitBytes;
    private final FileStore disk;
    private final FileChannel lockFile;

    /** By bucket. A scan sets them anew. */
    private final long[] used = new long[BUCKETS];

    private final long[] pinned = new long[BUCKETS];
    private final AtomicLong evicted = new AtomicLong();

    /** A bit for each file that has ever existed, so that most misses need no system call. */
    private final AtomicLongArray filter = new AtomicLongArray(FILTER_BITS / Long.SIZE);

    private final Deque<Listed> oldest = new ArrayDeque<>();

    /** Chunks that were not admitted. */
    private final Map<CacheKey, Misses> refused = BoundedMap.fifo(20_000);

    private boolean isLocked;
    private int hand;
    private volatile int scanned;

    /**
     * Opens or creates the directory.
     *
     * @param limitBytes 0 for half of the disk
     */
    CacheDirectory(Path root, long limitBytes) throws IOException {
        Path parent =
                Files.createDirectories(Objects.requireNonNull(root.getParent())).toRealPath();
        this.root = parent.resolve(root.getFileName());
        requireSafe(parent);
        Files.createDirectories(
                this.root,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        requireSafe(this.root);
        this.disk = Files.getFileStore(this.root);
        this.limitBytes = limitBytes == 0 ? disk.getTotalSpace() / 2 : limitBytes;
        this.lockFile =
                FileChannel.open(
                        this.root.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
    }

    /** Another user must not be able to put a link here, through which this process would write. */
    private static void requireSafe(Path directory) throws IOException {
        var stat = Files.readAttributes(directory, "unix:uid,mode", LinkOption.NOFOLLOW_LINKS);
        Object owner = Objects.requireNonNull(stat.get("uid"));
        int mode = (int) Objects.requireNonNull(stat.get("mode"));
        boolean isSticky = (mode & 01000) != 0;
        if (!(owner.equals(0)
                        || owner.equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid")))
                || ((mode & 002) != 0 && !isSticky)) {
            throw new IOException(
                    "other users may change "
                            + directory
                            + ": it must be root's or the mount owner's, and not writable for all");
        }
    }

    /** Returns whether this process holds the lock, which it keeps until {@link #close}. */
    boolean tryLock() throws IOException {
        isLocked = isLocked || lockFile.tryLock() != null;
        return isLocked;
    }

    /** Counts the files of one more bucket. Returns false when all are counted. */
    boolean scanMore() throws IOException {
        int next = scanned;
        if (next < BUCKETS) {
            var _ = scan(next);
            scanned = next + 1;
        }
        return scanned < BUCKETS;
    }

    /** Counts the files of the next bucket again, because somebody else may have deleted some. */
    void recount() throws IOException {
        hand = (hand + 1) % BUCKETS;
        var _ = scan(hand);
    }

    /** Thread-safe. */
    Path path(CacheKey key) {
        return bucketPath(bucket(key)).resolve(key.fileName());
    }

    /** Returns false only if there is no such file. Thread-safe. */
    boolean mayHave(CacheKey key) {
        int bit = key.hash(1, FILTER_BITS);
        return scanned < BUCKETS || (filter.get(bit / Long.SIZE) >>> bit & 1) != 0;
    }

    private void note(CacheKey key) {
        int bit = key.hash(1, FILTER_BITS);
        filter.accumulateAndGet(bit / Long.SIZE, 1L << bit, (bits, more) -> bits | more);
    }

    private static int bucket(CacheKey key) {
        // Not a hash of the JDK, because the place of a file must be the same in every release.
        return (int) ((key.id() * 0x9E3779B97F4A7C15L) >>> 56);
    }

    private Path bucketPath(int bucket) {
        return root.resolve(HexFormat.of().toHexDigits((byte) bucket));
    }

    long usedBytes() {
        return Arrays.stream(used).sum();
    }

    long pinnedBytes() {
        return Arrays.stream(pinned).sum();
    }

    long evictedBytes() {
        return evicted.get();
    }

    /** The limit, or less, so that a tenth of the disk stays free. */
    long capacityBytes() throws IOException {
        return Math.clamp(
                usedBytes() + disk.getUsableSpace() - disk.getTotalSpace() / 10, 0, limitBytes);
    }

    /**
     * Makes room for a change that adds up to this many bytes to a file, and applies it.
     *
     * @param sector where the read began that has missed, or {@link #ASKED_FOR}, which a full cache
     *     always admits
     * @return false if there is no room
     */
    boolean change(CacheKey key, long bytes, int sector, FileChange change) throws IOException {
        Listed before = stat(key);
        long needed = before == null ? bytes + CacheFile.OVERHEAD_BYTES : bytes;
        long capacity = capacityBytes();
        if (before != null && before.isPinned && bytes > 0 && !mayPin(bytes)) {
            return false;
        }
        if (usedBytes() + needed > capacity) {
            // A cache that is far too large shrinks in the background.
            if (!(needed <= capacity
                    && (before != null || sector == ASKED_FOR || admits(key, sector))
                    && shrinkTo(Math.max(capacity, usedBytes()) - needed))) {
                return false;
            }
            before = stat(key);
        }
        if (before == null && !Files.isDirectory(bucketPath(bucket(key)))) {
            Files.createDirectory(bucketPath(bucket(key)));
        }
        note(key);
        try (CacheFile file = CacheFile.toWrite(path(key))) {
            try {
                change.apply(file);
            } finally {
                count(
                        key,
                        file.space() - (before == null ? 0 : before.space),
                        before != null && before.isPinned);
            }
        }
        return true;
    }

    private boolean admits(CacheKey key, int sector) throws IOException {
        long nowMs = System.currentTimeMillis();
        Misses before = refused.getOrDefault(key, new Misses(sector, 0, 0));
        boolean isAgain = before.sector == sector;
        if (isAgain) {
            refused.put(key, new Misses(sector, nowMs, before.lastMs));
        }
        long deadBeforeMs = Math.max(nowMs - UNUSED_MS, isAgain ? before.earlierMs - TOUCH_MS : 0);
        return key.hash(nowMs / TURN_MS, ADMITS_ONE_IN) == 0
                || (victim() instanceof Listed file && file.usedMs < deadBeforeMs);
    }

    /**
     * Evicts files until the others take this much at most. Returns false if that is impossible.
     */
    private boolean shrinkTo(long bytes) throws IOException {
        while (usedBytes() > bytes) {
            if (!evictOne()) {
                return false;
            }
        }
        return true;
    }

    /** Returns false if all files are pinned. */
    boolean evictOne() throws IOException {
        if (!(victim() instanceof Listed file)) {
            return false;
        }
        evicted.addAndGet(delete(file));
        return true;
    }

    /** One of the files that were not used for the longest time, or null if all are pinned. */
    private @Nullable Listed victim() throws IOException {
        while (!oldest.isEmpty() && !oldest.element().equals(stat(oldest.element().key))) {
            oldest.remove();
        }
        if (oldest.isEmpty() && usedBytes() > pinnedBytes()) {
            var sample = new ArrayList<Listed>();
            for (int i = 0; i < BUCKETS && sample.size() < SAMPLE_FILES; i++) {
                hand = (hand + 1) % BUCKETS;
                scan(hand).stream().filter(file -> !file.isPinned).forEach(sample::add);
            }
            sample.sort(Comparator.comparingLong(Listed::usedMs));
            oldest.addAll(sample.subList(0, Math.ceilDiv(sample.size(), 16)));
        }
        return oldest.peek();
    }

    /**
     * Keeps the file from eviction, and creates it if need be. Returns false if there is no room.
     */
    boolean pin(CacheKey key) throws IOException {
        if (!(change(key, 0, ASKED_FOR, _ -> {}) && stat(key) instanceof Listed file)) {
            return false;
        }
        if (file.isPinned || !mayPin(file.space)) {
            return file.isPinned;
        }
        Files.setPosixFilePermissions(path(key), PosixFilePermissions.fromString("rwx------"));
        pinned[bucket(key)] += file.space;
        return true;
    }

    private boolean mayPin(long bytes) throws IOException {
        return pinnedBytes() + bytes <= capacityBytes() / 100 * CacheStatus.PINNED_PERCENT_MAX;
    }

    /** Thread-safe. */
    boolean isPinned(CacheKey key) throws IOException {
        return stat(key) instanceof Listed file && file.isPinned;
    }

    /** Deletes a file, and returns the space that it took. */
    long drop(CacheKey key) throws IOException {
        return stat(key) instanceof Listed file ? delete(file) : 0;
    }

    /** Deletes the files of a bucket, and returns the space that they took. */
    long dropBucket(int bucket) throws IOException {
        long bytes = 0;
        for (Listed file : scan(bucket)) {
            bytes += delete(file);
        }
        return bytes;
    }

    private long delete(Listed file) throws IOException {
        Files.deleteIfExists(path(file.key));
        count(file.key, -file.space, file.isPinned);
        return file.space;
    }

    private void count(CacheKey key, long bytes, boolean isPinned) {
        used[bucket(key)] += bytes;
        pinned[bucket(key)] += isPinned ? bytes : 0;
    }

    private List<Listed> scan(int bucket) throws IOException {
        var files = new ArrayList<Listed>();
        if (Files.isDirectory(bucketPath(bucket))) {
            try (DirectoryStream<Path> paths = Files.newDirectoryStream(bucketPath(bucket))) {
                for (Path path : paths) {
                    if (CacheKey.parse(path.getFileName().toString()) instanceof CacheKey key
                            && bucket(key) == bucket
                            && stat(key) instanceof Listed file) {
                        note(key);
                        files.add(file);
                    }
                }
            }
        }
        used[bucket] = files.stream().mapToLong(Listed::space).sum();
        pinned[bucket] = files.stream().filter(Listed::isPinned).mapToLong(Listed::space).sum();
        return files;
    }

    private @Nullable Listed stat(CacheKey key) throws IOException {
        try {
            var stat = Files.readAttributes(path(key), PosixFileAttributes.class);
            return new Listed(
                    key,
                    CacheFile.spaceOf(stat.size()),
                    stat.lastModifiedTime().toMillis(),
                    stat.permissions().contains(PosixFilePermission.OWNER_EXECUTE));
        } catch (NoSuchFileException _) {
            return null;
        }
    }

    /** Whether somebody has deleted the directory, or unmounted its disk. */
    boolean isGone() {
        return Files.notExists(root.resolve("lock"));
    }

    void close() throws IOException {
        lockFile.close();
    }
}
