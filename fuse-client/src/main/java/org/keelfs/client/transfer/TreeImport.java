package org.keelfs.client.transfer;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Set;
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
import org.keelfs.client.mount.ClientStack;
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
    private final ClientStack client;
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
            ClientStack client,
            FileSystem files,
            Call call,
            String to,
            Runnable sync,
            TransferReport report,
            Supplier<ExecutorService> workers) {
        this.client = client;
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
            mirror(tree, Set.of()).forget();
            copy(source.next(), source, tree, SourceKind.DIRECTORY);
        }
        report.requireComplete();
    }

    /**
     * Restores the directory from a snapshot of its own volume, and marks it as a copy of the
     * snapshot that has this {@linkplain SnapshotExport#idOf id} and the same contents.
     */
    public void resetTo(String id, String ownName) {
        mirror(target(), Set.of(ImportOption.ROLLBACK)).resetTo(id, ownName);
    }

    /** Whether all entries come from an import of the whole snapshot with this id. */
    public boolean isFrom(String id) {
        return mirror(target(), Set.of()).isFrom(id);
    }

    /** Removes all entries. */
    public void clear() {
        forget();
        new Pruner(target(), report).prune(Set.of(), true);
        report.requireComplete();
    }

    /** Removes the mark and the snapshots that imports have left. */
    public void forget() {
        mirror(target(), Set.of()).forget();
    }

    private Mirror mirror(Volume tree, Set<ImportOption> options) {
        return new Mirror(
                tree, new Baselines(client, tree, to, report, workers), options, sync, report);
    }

    /** Copies the entries of a tar stream. */
    public void fromStream(InputStream in, Set<ImportOption> options) throws IOException {
        boolean deletes = options.contains(ImportOption.DELETE);
        var header = new ExportHeader();
        var source = new TarReader(in, report, header::onComment);
        // The header is complete once the first entry has been read. Nothing is changed before
        // that.
        Sourced first = source.next();
        String snapshot = header.snapshot();
        String since = header.since();
        requireSuitable(options, header);
        Volume tree = target();
        Mirror mirror = mirror(tree, options);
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
            if (since != null && !mirror.needsChanges(snapshot, since)) {
                report.warn("the directory has these changes already");
                copyTop(first, source, tree);
                return;
            }
            boolean isCopy = since != null || mirror.beginWhole(snapshot);
            PatchBases patches =
                    since != null && !mirror.isAt(snapshot)
                            ? beginChanges(mirror, tree, snapshot, since, header)
                            : PatchBases.none(client, tree);
            boolean isWhole =
                    deletes
                            ? copyAndPrune(
                                    first,
                                    source,
                                    tree,
                                    header,
                                    options.contains(ImportOption.FORCE))
                            : copy(
                                    first,
                                    source,
                                    tree,
                                    isCopy ? SourceKind.EXPORT : SourceKind.TAR,
                                    patches,
                                    mirror::onEntry,
                                    () -> {});
            if (isCopy && isWhole && !header.isIncomplete()) {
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

    /** Copies only the top directory. An earlier run may have stopped before restoring its mode. */
    private void copyTop(@Nullable Sourced first, TreeSource source, Volume tree)
            throws IOException {
        boolean _ =
                copy(
                        first,
                        source,
                        tree,
                        SourceKind.EXPORT,
                        PatchBases.none(client, tree),
                        entry -> entry.path().isTop(),
                        () -> {});
    }

    private PatchBases beginChanges(
            Mirror mirror, Volume tree, String snapshot, String since, ExportHeader header) {
        var bases = header.bases();
        var patches =
                new PatchBases(client, tree, bases.isEmpty() ? null : mirror.baselineTree(), bases);
        mirror.beginChanges(snapshot, since, header.oldNames(), patches);
        return patches;
    }

    private void requireSuitable(Set<ImportOption> options, ExportHeader header) {
        boolean isExport = header.snapshot() != null;
        if (options.contains(ImportOption.DELETE) && (!isExport || header.since() != null)) {
            throw new TransferException(
                    Errno.EINVAL, "--delete needs the stream of `keelfs export` without --since");
        }
        if (options.contains(ImportOption.ROLLBACK)
                && (!isExport || !client.snapshots().list(false).getMayManage())) {
            throw new TransferException(
                    Errno.EINVAL,
                    "--rollback needs the stream of `keelfs export`, and the permission to take snapshots");
        }
        if (header.since() instanceof String since
                && !options.contains(ImportOption.FORCE)
                && volume.find(to) == null) {
            throw Mirror.notAt(since, "does not exist, so it is not a copy of a snapshot");
        }
    }

    /**
     * Copies the entries and then deletes all others. Nothing is deleted after an incomplete
     * transfer, because a path that was left out may still exist in the source.
     */
    private boolean copyAndPrune(
            @Nullable Sourced first,
            TreeSource source,
            Volume tree,
            ExportHeader header,
            boolean force)
            throws IOException {
        var pruner = new Pruner(tree, report);
        return copy(
                first,
                source,
                tree,
                SourceKind.EXPORT,
                PatchBases.none(client, tree),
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
        boolean _ =
                copy(first, source, tree, kind, PatchBases.none(client, tree), _ -> true, () -> {});
    }

    /**
     * Copies the entries. If the stream is damaged, the entries before the damage are still
     * imported.
     *
     * @param atEnd runs after all files of an undamaged stream, before the directories get their
     *     attributes
     * @return whether all entries have arrived. Refused inode flags do not count, so that an
     *     unprivileged user can still keep a copy up to date
     */
    private boolean copy(
            @Nullable Sourced first,
            TreeSource source,
            Volume tree,
            SourceKind kind,
            PatchBases patches,
            Predicate<TreeEntry> takes,
            Runnable atEnd)
            throws IOException {
        IOException damage = null;
        boolean isWhole;
        try (var writer = new TreeWriter(tree, report, kind, patches, workers.get())) {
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
            isWhole = report.failures() == 0;
            // Flags would keep a second run from replacing the files.
            if (damage == null) {
                writer.setFlags();
                sync.run();
            }
        } finally {
            report.end();
        }
        if (damage != null) {
            throw damage;
        }
        return isWhole;
    }
}
