package org.keelfs.client.transfer;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.transfer.TreeSource.Sourced;
import org.keelfs.client.transfer.TreeWriter.SourceKind;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.InodeId;
import org.keelfs.model.VolumeRole;

/**
 * Imports a tar stream or a local directory into a directory of a volume. If the stream is a Keelfs
 * export, the target is maintained as a {@link Mirror} of the exported snapshot, so that later
 * incremental exports can be applied to it. Used by one thread.
 */
public final class TreeImport {
    private final Volume volume;
    private final EntryPath to;
    private final Runnable sync;
    private final TransferReport report;
    private final Supplier<ExecutorService> workers;

    /**
     * @param to a directory of the volume, which is created if necessary
     * @param sync makes all changes durable, or throws
     * @param workers creates the thread pool for one run, which the run closes
     */
    public TreeImport(
            FileSystem files,
            Call call,
            String to,
            Runnable sync,
            TransferReport report,
            Supplier<ExecutorService> workers) {
        this.volume = new Volume(files, call, InodeId.ROOT);
        this.to = EntryPath.of(VolumeFiles.components(to));
        this.sync = sync;
        this.report = report;
        this.workers = workers;
    }

    /** Copies the contents of a directory of this host. */
    public void fromDirectory(Path directory) throws IOException {
        try (var source = new LocalTree(directory, report)) {
            Volume tree = target();
            new Mirror(tree, sync, report).forget();
            copy(source.next(), source, tree, SourceKind.DIRECTORY);
        }
        report.requireComplete();
    }

    /**
     * @param force whether to apply the stream even if the directory is not in the expected state
     * @param deletes whether to remove the entries that a full export lacks
     */
    public void fromStream(InputStream in, boolean force, boolean deletes) throws IOException {
        var header = new ExportHeader();
        var source = new TarReader(in, report, header::onComment);
        // The header is complete once the first entry has been read. Nothing is changed before
        // that.
        Sourced first = source.next();
        String snapshot = header.snapshot();
        String since = header.since();
        if (deletes && (snapshot == null || since != null)) {
            throw new TransferException(
                    Errno.EINVAL, "--delete needs the stream of `keelfs export` without --since");
        }
        Volume tree = target();
        var mirror = new Mirror(tree, sync, report);
        if (snapshot == null) {
            mirror.forget();
            copy(first, source, tree, SourceKind.TAR);
            report.requireComplete();
            return;
        }
        long handle =
                tree.files().openDirectory(tree.call(), tree.top(), OpenFlags.READ_ONLY).handle();
        try {
            lock(tree, handle);
            if (since != null && !mirror.loadMissing() && mirror.isAt(snapshot)) {
                report.warn("the directory has these changes already");
                in.transferTo(OutputStream.nullOutputStream());
                // The first entry is the top directory. The previous run may have stopped before
                // restoring its mode.
                copy(first, () -> null, tree, SourceKind.EXPORT);
                return;
            }
            boolean isCopy = since != null || mirror.beginWhole(snapshot, deletes, force);
            if (since != null && !mirror.isAt(snapshot)) {
                mirror.beginChanges(snapshot, since, header.oldNames(), force);
            }
            if (deletes) {
                copyAndPrune(first, source, tree, header, force);
            } else {
                copy(
                        first,
                        source,
                        tree,
                        isCopy ? SourceKind.EXPORT : SourceKind.TAR,
                        mirror::onEntry,
                        () -> {});
            }
            if (isCopy && !header.isIncomplete() && report.failures() == 0) {
                mirror.onComplete(snapshot, header.unreadable());
            } else {
                mirror.tell(header.unreadable());
            }
            if (header.isIncomplete()) {
                throw new TransferException(Errno.EIO, "the export has left entries out");
            }
            report.requireComplete();
        } finally {
            tree.files().release(tree.call(), tree.top(), handle, handle, true);
        }
    }

    /**
     * Copies the entries and then deletes all others. Nothing is deleted after an incomplete
     * transfer, because a path that was left out may still exist in the source.
     */
    private void copyAndPrune(
            @Nullable Sourced first,
            TreeSource source,
            Volume tree,
            ExportHeader header,
            boolean force)
            throws IOException {
        var pruner = new Pruner(tree, report);
        copy(
                first,
                source,
                tree,
                SourceKind.EXPORT,
                entry -> {
                    pruner.onEntry(entry);
                    return true;
                },
                () -> {
                    if (!header.isIncomplete() && report.failures() == 0) {
                        pruner.prune(header.unreadable(), force);
                    }
                });
    }

    private Volume target() {
        FsException.require(
                volume.files().privileges().role() != VolumeRole.READER,
                Errno.EROFS,
                "you may only read this volume");
        try {
            return volume.below(volume.makeDirectories(to));
        } catch (FsException e) {
            throw TransferReport.at("/" + EntryPath.shown(to.raw()), e);
        }
    }

    /**
     * Locks the target directory, so that two imports do not move the same entries. The lock of a
     * killed import is released when its session ends.
     */
    private void lock(Volume tree, long handle) {
        var lock =
                new FileLock(true, FileLock.Type.EXCLUSIVE, 0, Long.MAX_VALUE, tree.call().pid());
        try {
            tree.files().setLock(tree.call(), tree.top(), handle, handle, lock, false);
        } catch (FsException e) {
            if (e.errno() != Errno.EAGAIN) {
                throw e;
            }
            report.warn("waiting for another import into this directory");
            tree.files().setLock(tree.call(), tree.top(), handle, handle, lock, true);
        }
    }

    private void copy(@Nullable Sourced first, TreeSource source, Volume tree, SourceKind kind)
            throws IOException {
        copy(first, source, tree, kind, _ -> true, () -> {});
    }

    /**
     * Copies the entries. If the stream is damaged, the entries before the damage are still
     * imported.
     *
     * @param atEnd runs after all files of an undamaged stream, before the directories get their
     *     attributes
     */
    private void copy(
            @Nullable Sourced first,
            TreeSource source,
            Volume tree,
            SourceKind kind,
            Predicate<TreeEntry> takes,
            Runnable atEnd)
            throws IOException {
        IOException damage = null;
        try (var writer = new TreeWriter(tree, report, kind, workers.get())) {
            try {
                for (Sourced next = first; next != null; next = source.next()) {
                    if (takes.test(next.entry())) {
                        writer.write(next);
                    }
                }
                writer.awaitFiles();
                atEnd.run();
            } catch (IOException e) {
                damage = e;
            } catch (UncheckedIOException e) {
                damage = e.getCause();
            }
            writer.finish();
            sync.run();
        } finally {
            report.end();
        }
        if (damage != null) {
            throw damage;
        }
    }
}
