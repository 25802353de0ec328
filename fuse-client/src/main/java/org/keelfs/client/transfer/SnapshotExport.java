package org.keelfs.client.transfer;

import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.pack.ChunkMapComparison;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Exports a snapshot as a tar stream, either in full or as the changes since an older snapshot. A
 * failure that aborts the export leaves the stream without its end-of-archive marker. Used by one
 * thread.
 */
public final class SnapshotExport {

    private final Volume volume;
    private final String name;
    private final Volume tree;
    private final TransferReport report;
    private final Supplier<ExecutorService> workers;
    private ExcludedPaths excluded = new ExcludedPaths(List.of());

    private interface Entries {
        void addTo(ExportWriter writer) throws IOException;
    }

    /**
     * @param workers creates the thread pool for one run, which the run closes
     */
    public SnapshotExport(
            FileSystem files,
            Call call,
            String name,
            TransferReport report,
            Supplier<ExecutorService> workers) {
        this.volume = new Volume(files, call, InodeId.ROOT);
        this.name = name;
        this.tree = volume.below(rootOf(name).inode());
        this.report = report;
        this.workers = workers;
    }

    private Attributes rootOf(String snapshot) {
        Attributes root =
                snapshot.isEmpty() || snapshot.contains("/") || snapshot.matches("[.]{1,2}")
                        ? null
                        : volume.find(EntryPath.TOP.child(Name.SNAPSHOTS).child(Name.of(snapshot)));
        if (root == null) {
            throw new TransferException(Errno.ENOENT, "there is no snapshot '" + snapshot + "'");
        }
        return root;
    }

    /**
     * Returns a unique id for a snapshot, because its name can be reused. The birth time of the
     * root distinguishes volumes, and the root's inode number and generation distinguish their
     * snapshots. Generation 0 is left out, as in the ids of earlier releases.
     */
    public String idOf(String snapshot) {
        Attributes root = rootOf(snapshot);
        return "%s/%x-%x%s"
                .formatted(
                        EntryPath.escape(EntryPath.raw(Name.of(snapshot).bytes())),
                        root.btimeNs(),
                        root.inode().value(),
                        root.generation() == 0 ? "" : "-" + root.generation());
    }

    /**
     * Leaves out these paths, and everything below them. Call it before writing. An incremental
     * stream needs the same paths as the stream of its older snapshot.
     *
     * @return this export
     */
    public SnapshotExport excluding(List<EntryPath> paths) {
        if (paths.contains(EntryPath.TOP)) {
            throw new TransferException(Errno.EINVAL, "the root of the volume cannot be excluded");
        }
        for (EntryPath path : paths) {
            try {
                var _ = tree.get(path);
            } catch (FsException e) {
                report.warn("nothing to exclude at /" + path + ": " + e.getMessage());
            }
        }
        excluded = new ExcludedPaths(List.copyOf(paths));
        return this;
    }

    /** Writes the whole snapshot. */
    public void writeTo(OutputStream out) throws IOException {
        writeRestTo(out, null);
    }

    /**
     * Writes the snapshot without the files that an unfinished import of it has completed.
     *
     * @param copy the tree of that import, or null to write everything
     */
    public void writeRestTo(OutputStream out, @Nullable Volume copy) throws IOException {
        write(
                out,
                ExportHeader.lines(idOf(name), null, List.of(), List.of()),
                writer -> walk(writer, copy));
    }

    /**
     * Writes what has changed since an older snapshot.
     *
     * @param chunks finds the changed sectors of large files. With null, each changed file is sent
     *     whole
     */
    public void writeChangesTo(
            OutputStream out,
            String since,
            VolumeSnapshots snapshots,
            @Nullable ChunkMapComparison chunks)
            throws IOException {
        String older = idOf(since);
        String newer = idOf(name);
        Volume olderTree = volume.below(rootOf(since).inode());
        int from = rootOf(since).snapshot();
        int to = tree.attributes(tree.top()).snapshot();
        if (from >= to) {
            throw new TransferException(
                    Errno.EINVAL,
                    "the snapshot '%s' is not older than '%s'".formatted(since, name));
        }
        var included = new IncludedChanges(olderTree, tree, excluded);
        snapshots.diff(from, to, included::add);
        var changes = included.finish().stream().map(this::withFlags).toList();
        var patches =
                new PatchPlanner(
                        olderTree,
                        tree,
                        chunks,
                        () ->
                                FsException.require(
                                        idOf(since).equals(older) && idOf(name).equals(newer),
                                        Errno.ESTALE,
                                        "the snapshot was deleted meanwhile"));
        var plan = new ChangePlan(changes, patches::isWorthwhile);
        var bases = new ArrayList<ExportHeader.PatchBase>();
        plan.patches().forEach((path, base) -> bases.add(patches.baseOf(path, base)));
        write(
                out,
                ExportHeader.lines(newer, older, plan.oldNames(), bases),
                writer -> {
                    for (var entry : plan.entries().entrySet()) {
                        if (findOrReport(entry.getKey()) instanceof Attributes file) {
                            EntryPath base = plan.patches().get(entry.getKey());
                            writer.add(
                                    entry.getKey(),
                                    file,
                                    entry.getValue(),
                                    () -> base == null ? null : patches.compare(base, file));
                        }
                    }
                });
    }

    /**
     * An import must clear a file's flags to move or link it, so the stream has to give them again.
     */
    private ChangePlan.ChangedPaths withFlags(ChangePlan.ChangedPaths change) {
        boolean onlyMoves =
                !change.hasNewAttributes()
                        && !change.hasNewContents()
                        && change.type() == FileType.REGULAR;
        return onlyMoves
                        && findOrReport(change.anyPath()) instanceof Attributes file
                        && FileFlags.of(file) != 0
                ? new ChangePlan.ChangedPaths(
                        change.type(), change.before(), change.after(), true, false)
                : change;
    }

    private @Nullable Attributes findOrReport(EntryPath path) {
        try {
            return tree.get(path);
        } catch (FsException e) {
            report.onFailure(path, e);
            return null;
        }
    }

    private void write(OutputStream out, List<String> header, Entries entries) throws IOException {
        var tar = new TarWriter(out);
        try (var writer = new ExportWriter(tree, tar, report, workers.get())) {

            tar.writeComments(header);
            entries.addTo(writer);
            writer.drain();
            // If the snapshot was deleted during the export, its directories must not be mistaken
            // for empty ones.
            FsException.require(
                    rootOf(name).inode().equals(tree.top()),
                    Errno.ESTALE,
                    "the snapshot was deleted meanwhile");
            tar.writeComments(writer.trailer());
            tar.finish(report.failures() == 0);
        } finally {
            report.end();
        }
        report.requireComplete();
    }

    private void walk(ExportWriter writer, @Nullable Volume copy) throws IOException {
        var firstPaths = new HashMap<InodeId, EntryPath>();
        TreeWalk walk = tree.walk(tree.attributes(tree.top()), report::onFailure);
        while (walk.next() instanceof TreeWalk.Visit(EntryPath path, Attributes file)) {
            if (excluded.contains(path)) {
                if (file.isDirectory()) {
                    walk.skipDirectory();
                }
                continue;
            }
            EntryPath first =
                    file.isDirectory() || file.linkCount() < 2
                            ? null
                            : firstPaths.putIfAbsent(file.inode(), path);
            if (copy == null
                    || first != null
                    || !new CopyCheck(tree, copy, List.of()).isComplete(path, file)) {
                writer.add(path, file, first, () -> null);
            }
        }
    }
}
