package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.jdk.JdkHooks;

/**
 * The disk and the page cache of a host.
 *
 * <p>The files are real. This class remembers how to undo each write until the file is synced, so
 * that a power cut can take back any of the unsynced sectors. Creations, renames and deletions are
 * durable at once. RocksDB writes in native code, so only the length of its write-ahead log is
 * tracked.
 */
public final class VirtualDisk {
    private static final long TOTAL_BYTES = 1L << 40;
    public static final long PLENTY_BYTES = TOTAL_BYTES / 2;

    /** The unit that a disk writes atomically. */
    private static final int SECTOR_BYTES = 512;

    /**
     * Linux has written back a dirty page after this time, with its default
     * vm.dirty_expire_centisecs.
     */
    private static final long WRITE_BACK_NS = 35 * VirtualTime.S;

    private final SeededScheduler scheduler;
    private final List<OpenChannel> channels = new ArrayList<>();

    /** By inode, because a file may be renamed or opened again before it is synced. */
    private final Map<Object, WrittenFile> files = new LinkedHashMap<>();

    /** The synced length of the newest write-ahead log, by the directory of its database. */
    private final Map<String, LogEnd> syncedLogs = new LinkedHashMap<>();

    private long writeCount;
    private long typicalSyncNs = 200 * US;
    private long extraSyncNs;
    private boolean readsHang;
    private long freeBytes = PLENTY_BYTES;
    private long totalBytes = TOTAL_BYTES;

    private static final class OpenChannel {
        final FileChannel channel;
        final String path;
        @Nullable WrittenFile file;

        OpenChannel(FileChannel channel, String path) {
            this.channel = channel;
            this.path = path;
        }
    }

    private record WrittenFile(RandomAccessFile content, List<UnsyncedWrite> unsynced) {}

    /**
     * @param replaced the old bytes; shorter than the write if that has extended the file
     */
    private record UnsyncedWrite(
            long number, long atNs, long offset, long length, byte[] replaced, long oldSize) {}

    private record LogEnd(File file, long length) {}

    VirtualDisk(SeededScheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Sets the time of a sync on a healthy disk. Single syncs take up to four times as long. */
    public void setTypicalSync(long durationNs) {
        typicalSyncNs = durationNs;
    }

    /** Makes syncs slower by this time, including those in progress; 0 makes the disk healthy. */
    public void setExtraSync(long durationNs) {
        extraSyncNs = durationNs;
    }

    /** Makes reads hang, except those of RocksDB, or lets them go on. */
    public void setReadsHang(boolean hang) {
        readsHang = hang;
    }

    /** Sets the free space. Writes that need more fail with ENOSPC, except those of RocksDB. */
    public void setFreeBytes(long bytes) {
        freeBytes = bytes;
    }

    /** Replaces the disk's size, and makes all of it free. */
    public void setTotalBytes(long bytes) {
        totalBytes = bytes;
        freeBytes = bytes;
    }

    long totalBytes() {
        return totalBytes;
    }

    long freeBytes() {
        return freeBytes;
    }

    void onOpened(FileChannel channel, String path) {
        channels.removeIf(each -> !each.channel.isOpen());
        channels.add(new OpenChannel(channel, path));
    }

    void beforeRead() {
        while (readsHang) {
            scheduler.stall(20 * MS);
        }
    }

    void beforeWrite(FileChannel channel, long offset, long length) throws IOException {
        if (!(fileOf(channel) instanceof WrittenFile file)) {
            return;
        }
        long size = file.content.length();
        long growth = Math.max(0, offset + length - size);
        if (growth > freeBytes) {
            throw new IOException("No space left on device");
        }
        freeBytes -= growth;
        byte[] replaced = new byte[Math.clamp(size - offset, 0, (int) length)];
        file.content.seek(offset);
        file.content.readFully(replaced);
        file.unsynced.add(
                new UnsyncedWrite(++writeCount, scheduler.nowNs(), offset, length, replaced, size));
    }

    /** Writes that arrive during a sync are not durable after it. */
    void sync(FileChannel channel) throws IOException {
        WrittenFile file = fileOf(channel);
        long last = writeCount;
        awaitSync();
        if (file != null) {
            file.unsynced.removeIf(write -> write.number <= last);
        }
    }

    void syncLog(String database) {
        LogEnd end = logEndOf(database);
        syncedLogs.putIfAbsent(database, new LogEnd(end.file, 0));
        awaitSync();
        syncedLogs.merge(
                database,
                end,
                (old, _) -> old.file.equals(end.file) && old.length > end.length ? old : end);
    }

    private void awaitSync() {
        if (JdkHooks.unscheduledDepth > 0) {
            return;
        }
        for (long waitedNs = 0; waitedNs < extraSyncNs; waitedNs += 20 * MS) {
            scheduler.stall(20 * MS);
        }
        scheduler.stall(
                VirtualTime.between(scheduler.random(), typicalSyncNs / 2, typicalSyncNs * 4));
    }

    /** Returns null for a directory, and for a file that was deleted before its first write. */
    private @Nullable WrittenFile fileOf(FileChannel channel) throws IOException {
        for (OpenChannel open : channels) {
            if (open.channel.equals(channel)) {
                if (open.file == null && new File(open.path).isFile()) {
                    var attributes =
                            Files.readAttributes(Path.of(open.path), BasicFileAttributes.class);
                    Object inode = Objects.requireNonNull(attributes.fileKey());
                    if (!files.containsKey(inode)) {
                        var content = new RandomAccessFile(open.path, "rw");
                        files.put(inode, new WrittenFile(content, new ArrayList<>()));
                    }
                    open.file = files.get(inode);
                }
                return open.file;
            }
        }
        return null;
    }

    private static LogEnd logEndOf(String database) {
        File[] logs = new File(database).listFiles((_, name) -> name.endsWith(".log"));
        File newest =
                logs == null || logs.length == 0
                        ? new File(database, "none")
                        : Arrays.stream(logs).max(File::compareTo).orElseThrow();
        return new LogEnd(newest, newest.length());
    }

    void cutPower() {
        SplittableRandom random = scheduler.random();
        try {
            for (WrittenFile file : files.values()) {
                file.unsynced.removeIf(write -> scheduler.nowNs() - write.atNs > WRITE_BACK_NS);
                if (!file.unsynced.isEmpty()) {
                    loseWrites(file, random);
                }
            }
            for (var database : syncedLogs.entrySet()) {
                LogEnd end = logEndOf(database.getKey());
                LogEnd synced = database.getValue();
                long durable = synced.file.equals(end.file) ? synced.length : 0;
                if (end.length > durable) {
                    try (var log = new RandomAccessFile(end.file, "rw")) {
                        log.setLength(random.nextLong(durable, end.length + 1));
                    }
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns each sector, and the size, to its state at some moment since the last sync. */
    private static void loseWrites(WrittenFile file, SplittableRandom random) throws IOException {
        long synced = file.unsynced.getFirst().number - 1;
        long newest = file.unsynced.getLast().number;
        long lastKeptSize = random.nextLong(synced, newest + 1);
        boolean inOrder = random.nextBoolean();
        var lastKept = new HashMap<Long, Long>();
        for (UnsyncedWrite write : file.unsynced.reversed()) {
            long end = Math.min(write.offset + write.length, file.content.length());
            byte[] old = Arrays.copyOf(write.replaced, (int) write.length);
            for (long at = write.offset; at < end; at += SECTOR_BYTES - at % SECTOR_BYTES) {
                long kept =
                        lastKept.computeIfAbsent(
                                at / SECTOR_BYTES,
                                _ -> inOrder ? lastKeptSize : random.nextLong(synced, newest + 1));
                if (write.number > kept) {
                    long length = Math.min(SECTOR_BYTES - at % SECTOR_BYTES, end - at);
                    file.content.seek(at);
                    file.content.write(old, (int) (at - write.offset), (int) length);
                }
            }
            if (write.number > lastKeptSize && write.oldSize < file.content.length()) {
                file.content.setLength(write.oldSize);
            }
        }
        file.unsynced.clear();
    }

    void close() {
        try {
            for (WrittenFile file : files.values()) {
                file.content.close();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
