package org.keelfs.client.transfer;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.transfer.PatchPlanner.ChangedPart;
import org.keelfs.client.transfer.TreeSource.DataRange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;

/**
 * Writes files of a snapshot to a tar stream, in the order in which they are added. While one file
 * is written, worker threads read the following files ahead. An unreadable file is reported and
 * noted in the stream, and the export continues. Used by one thread.
 */
final class ExportWriter implements AutoCloseable {
    /** Maximum number of files that are read ahead. */
    private static final int AHEAD_MAX = 64;

    /**
     * Limit on unreadable files, whose paths are kept in memory. This many means that the cluster
     * is down.
     */
    private static final int UNREADABLE_MAX = 100_000;

    private static final int SECTOR_BYTES = SectorRun.SECTOR_BYTES;

    private final Volume tree;
    private final FileSystem files;
    private final TarWriter tar;
    private final TransferReport report;
    private final ExecutorService workers;
    private final Deque<CompletableFuture<@Nullable Prepared>> ahead = new ArrayDeque<>();

    /** The files whose data could not be read. Worker threads also add to this set. */
    private final Set<EntryPath> unreadable = new ConcurrentSkipListSet<>();

    private record Prepared(TreeEntry entry, List<DataRange> ranges, TarWriter.Body body) {}

    ExportWriter(Volume tree, TarWriter tar, TransferReport report, ExecutorService workers) {
        this.workers = workers;
        this.tree = tree;
        this.files = tree.files();
        this.tar = tar;
        this.report = report;
    }

    /**
     * @param linkTo see {@link TreeEntry}
     * @param changes runs on a worker thread, and returns null unless the file is sent as a patch
     */
    void add(
            EntryPath path,
            Attributes file,
            @Nullable EntryPath linkTo,
            Supplier<@Nullable ChangedPart> changes)
            throws IOException {
        if (file.type() == FileType.SOCKET) {
            report.onSocket(path);
            return;
        }
        if (ahead.size() == AHEAD_MAX) {
            writeNext();
        }
        ahead.add(
                CompletableFuture.supplyAsync(
                        () -> prepareOrNull(path, file, linkTo, changes), workers));
    }

    /** Writes all files that were added. */
    void drain() throws IOException {
        while (!ahead.isEmpty()) {
            writeNext();
        }
    }

    private void writeNext() throws IOException {
        FsException.require(
                unreadable.size() < UNREADABLE_MAX,
                Errno.EIO,
                "too many files are unreadable: see keelfs status");
        Prepared next;
        try {
            next = ahead.remove().join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
        if (next == null) {
            return;
        }
        EntryPath path = next.entry().path();
        if (next.entry().linkTo() instanceof EntryPath first && unreadable.contains(first)) {
            onFailure(path, new FsException(Errno.EIO, "it is a hard link to " + first));
            return;
        }
        tar.write(next.entry(), next.ranges(), next.body());
        if (unreadable.contains(path)) {
            tar.writeComments(List.of(ExportHeader.PADDED));
        }
        report.onCopied(1, 0);
    }

    private void onFailure(EntryPath path, FsException failure) {
        report.onFailure(path, failure);
        if (failure.errno() == Errno.EIO) {
            unreadable.add(path);
        }
    }

    /** Returns the final comments of the stream. Call it after {@link #drain}. */
    List<String> trailer() {
        var lines = new ArrayList<>(unreadable.stream().map(ExportHeader::unreadable).toList());
        if (report.failures() > lines.size()) {
            lines.add(ExportHeader.INCOMPLETE);
        }
        return lines;
    }

    private @Nullable Prepared prepareOrNull(
            EntryPath path,
            Attributes file,
            @Nullable EntryPath linkTo,
            Supplier<@Nullable ChangedPart> changes) {
        try {
            return prepare(path, file, linkTo, changes.get());
        } catch (FsException e) {
            if (file.isRegular()) {
                onFailure(path, e);
            } else {
                report.onFailure(path, e);
            }
            return null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Prepared prepare(
            EntryPath path,
            Attributes file,
            @Nullable EntryPath linkTo,
            @Nullable ChangedPart patch)
            throws IOException {
        InodeId inode = file.inode();
        String target =
                file.type() == FileType.SYMLINK
                        ? EntryPath.raw(files.readLink(tree.call(), inode))
                        : "";

        var entry =
                new TreeEntry(
                        path,
                        file.type(),
                        TreeEntry.Stat.of(file),
                        file.rdev(),
                        file.size(),
                        target,
                        linkTo,
                        tree.xattrs(inode),
                        patch == null ? null : patch.holes());
        if (!file.isRegular() || linkTo != null || file.size() == 0) {
            return new Prepared(entry, List.of(), _ -> {});
        }
        // Beyond the old size, timestamps prove nothing: data is stored before the size grows.
        List<DataRange> ranges =
                patch == null
                        ? rangesOf(file, 0, List.of())
                        : rangesOf(file, patch.end(), patch.data());
        long stored = ranges.stream().mapToLong(DataRange::length).sum();
        if (stored > TarReader.SMALL_BYTES) {
            return new Prepared(entry, ranges, out -> copyOrPad(path, file, ranges, out));
        }
        var bytes = new ByteArrayOutputStream((int) stored);
        copy(file, ranges, bytes, _ -> {});
        return new Prepared(entry, ranges, bytes::writeTo);
    }

    /**
     * Returns the ranges of a file that hold data, from an offset on. Opening the file also checks
     * read permission before its header is written.
     *
     * @param earlier ranges below that offset, with which the result begins
     */
    private List<DataRange> rangesOf(Attributes file, long from, List<DataRange> earlier) {
        long handle = files.open(tree.call(), file.inode(), OpenFlags.READ_ONLY).handle();
        try {
            var ranges = new ArrayList<>(earlier);
            if (from == file.size() || file.allocatedSectors() * SECTOR_BYTES >= file.size()) {
                ranges.add(new DataRange(from, file.size() - from));
                return ranges;
            }
            long at = seek(file, handle, from, OpenFlags.SEEK_DATA);
            while (at < file.size()) {
                // Leave space for one more range, which the stream's sparse map has at its end.
                long end =
                        ranges.size() + 2 < PaxRecords.RANGES_MAX
                                ? seek(file, handle, at, OpenFlags.SEEK_HOLE)
                                : file.size();
                ranges.add(new DataRange(at, end - at));
                at = seek(file, handle, end, OpenFlags.SEEK_DATA);
            }
            return ranges;
        } finally {
            files.release(tree.call(), file.inode(), handle, 0, false);
        }
    }

    private long seek(Attributes file, long handle, long from, int whence) {
        return new VolumeFile(files, tree.call(), file.inode(), handle)
                .seek(from, whence, file.size());
    }

    /**
     * Copies a file's data. If it becomes unreadable, fills the rest with zeros as GNU tar does,
     * because the header has already been written.
     */
    private void copyOrPad(
            EntryPath path, Attributes file, List<DataRange> ranges, OutputStream out)
            throws IOException {
        var left = new AtomicLong(ranges.stream().mapToLong(DataRange::length).sum());
        try {
            copy(file, ranges, out, count -> left.addAndGet(-count));
        } catch (FsException e) {
            if (e.errno() != Errno.EIO) {
                throw TransferReport.at(path, e);
            }
            onFailure(
                    path,
                    new FsException(
                            Errno.EIO,
                            "%s; the stream has zeros for its last %s"
                                    .formatted(e.getMessage(), Plural.of(left.get(), "byte")),
                            e));
            var zeros = new byte[DataRange.BLOCK_BYTES];
            for (long rest = left.get(); rest > 0; rest -= zeros.length) {
                int count = (int) Math.min(rest, zeros.length);
                out.write(zeros, 0, count);
            }
        }
    }

    private void copy(
            Attributes file, List<DataRange> ranges, OutputStream out, IntConsumer onWritten)
            throws IOException {
        var block = new byte[(int) Math.min(file.size(), DataRange.BLOCK_BYTES)];
        long handle = files.open(tree.call(), file.inode(), OpenFlags.READ_ONLY).handle();
        try {
            for (DataRange range : ranges) {
                for (long at = range.offset(); at < range.end(); at += block.length) {
                    int count = (int) Math.min(block.length, range.end() - at);
                    int got =
                            files.read(
                                    tree.call(),
                                    file.inode(),
                                    handle,
                                    at,
                                    ByteBuffer.wrap(block, 0, count),
                                    false);
                    FsException.require(
                            got == count, Errno.EIO, "the file is shorter than its size");
                    out.write(block, 0, count);
                    onWritten.accept(count);
                    report.onCopied(0, count);
                }
            }
        } finally {
            files.release(tree.call(), file.inode(), handle, 0, false);
        }
    }

    @Override
    public void close() {
        workers.close();
    }
}
