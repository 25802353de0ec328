package org.keelfs.client.transfer;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.transfer.FileRestore.LiveName;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Modes;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * Restores a file or a directory tree from a snapshot into the live volume (DESIGN, "Snapshots").
 * One thread walks the directories while worker threads restore the files. Files with several hard
 * links, and the attributes of directories, are restored last. Never follows a symbolic link.
 */
public final class TreeRestore implements AutoCloseable {

    private static final int WAITING_MAX = 512;

    private final ClientStack client;
    private final Volume live;
    private final Volume old;
    private final RestoreOptions order;
    private final TransferReport report;
    private final FileComparison comparison;
    private final FileRestore files;
    private final ExecutorService workers;
    private final Deque<CompletableFuture<Void>> pending = new ArrayDeque<>();
    private final Deque<DirectoryPair> unlisted = new ArrayDeque<>();

    /**
     * Directories that get their attributes at the end, because each new entry changes the
     * directory's mtime.
     */
    private final Map<InodeId, DirectoryPair> directories = new LinkedHashMap<>();

    /**
     * Snapshot files with several hard links. They are restored last, when all their paths are
     * known.
     */
    private final Map<InodeId, List<LiveName>> links = new LinkedHashMap<>();

    private long removed;

    /** The paths that may differ from the snapshot, and their ancestors. */
    private Predicate<EntryPath> mayDiffer = _ -> true;

    private record DirectoryPair(Attributes old, InodeId live, EntryPath path) {}

    /**
     * @param old the root of the snapshot
     */
    public TreeRestore(
            ClientStack client,
            Volume old,
            RestoreOptions order,
            TransferReport report,
            ExecutorService workers) {
        this.workers = workers;
        this.client = client;
        this.old = old;
        this.live = old.below(InodeId.ROOT);
        this.order = order;
        this.report = report;
        this.comparison = new FileComparison(live, client.chunkMaps());
        this.files = new FileRestore(client, live, order, report);
    }

    /**
     * Runs the restore. Reports each entry that is left out, and throws on a failure that must
     * abort the restore.
     */
    public void run() {
        Attributes top = old.get(order.path());
        EntryPath to = order.to();
        report.count(old.walk(top, (_, _) -> {}));
        if (order.removes() && top.isDirectory() && live.find(to) != null) {
            renameBack();
        }
        if (to.isTop()) {
            report.onCopied(1, 0);
            enter(new DirectoryPair(top, InodeId.ROOT, to));
        } else {
            var name =
                    new LiveName(
                            order.isInPlace()
                                    ? directoryAt(to.parent())
                                    : live.directory(to.parent()),
                            to);
            report.attempt(to, () -> visit(top, name));
        }
        while (!unlisted.isEmpty()) {
            DirectoryPair next = unlisted.pop();
            report.attempt(next.path(), () -> list(next));
        }
        links.forEach(
                (inode, names) ->
                        start(
                                names.getFirst().path(),
                                () -> restoreLinks(old.attributes(inode), names)));
        awaitAllBut(0);
        List.copyOf(directories.values())
                .reversed()
                .forEach(each -> report.attempt(each.path(), () -> finish(each)));
        files.setFlags(report);
        requireSnapshots();
    }

    /** Like {@link #run}, but visits only these paths, which must include their ancestors. */
    void runAt(Predicate<EntryPath> changed) {
        mayDiffer = changed;
        run();
    }

    private void renameBack() {
        var renames = new RenamesBack(live);
        try {
            client.snapshots()
                    .diff(
                            order.from().getNumber(),
                            Objects.requireNonNull(order.undo()).getNumber(),
                            change -> renames.add(change, order.path()));
        } catch (FsException e) {
            if (e.errno() != Errno.EMLINK && e.errno() != Errno.ENAMETOOLONG) {
                throw e;
            }
            report.warn("renamed files may get new inode numbers: " + e.getMessage());
        }
        renames.run(this::directoryAt);
    }

    /**
     * Returns the live directory at a path of the snapshot. Missing directories are created with
     * the permissions that they had in the snapshot.
     */
    private InodeId directoryAt(EntryPath path) {
        InodeId at = InodeId.ROOT;
        for (EntryPath step : path.steps()) {
            Attributes found = live.find(at, step.name());
            FsException.require(
                    found == null || found.isDirectory(),
                    Errno.ENOTDIR,
                    step + " is not a directory now; symbolic links are not followed");
            at =
                    found != null
                            ? found.inode()
                            : makeDirectory(old.get(step), new LiveName(at, step));
        }
        return at;
    }

    /**
     * Creates a directory and sets its attributes immediately, because a repeated restore without
     * --force leaves an existing directory unchanged.
     */
    private InodeId makeDirectory(Attributes then, LiveName name) {
        InodeId made =
                live.files()
                        .makeDirectory(live.call(), name.parent(), name.path().name(), 0700)
                        .attributes()
                        .inode();
        files.setAttributesIfOwner(then, made, name.path());
        boolean _ = live.grantOwnerAccess(live.attributes(made));
        directories.put(made, new DirectoryPair(then, made, name.path()));
        return made;
    }

    private void enter(DirectoryPair pair) {
        unlisted.push(pair);
        if (order.overwrites()) {
            directories.put(pair.live(), pair);
        }
    }

    private void visit(Attributes then, LiveName name) {

        Attributes now = files.find(name);
        if (then.isDirectory()) {
            report.onCopied(1, 0);
            live.files().access(live.call(), then.inode(), Modes.READ | Modes.EXECUTE);
            if (now != null && !now.isDirectory()) {
                files.requireMayRemove(now, name.path());
                live.remove(name.parent(), name.path().name(), false);
            }
            enter(
                    new DirectoryPair(
                            then,
                            now != null && now.isDirectory()
                                    ? now.inode()
                                    : makeDirectory(then, name),
                            name.path()));
            return;
        }
        if (now != null && now.isDirectory() && order.removes()) {
            remove(name);
        }
        if (then.linkCount() > 1) {
            links.computeIfAbsent(then.inode(), _ -> new ArrayList<>()).add(name);
        } else {
            start(
                    name.path(),
                    () -> {
                        var _ = files.restore(then, name);
                        report.onCopied(1, 0);
                    });
        }
    }

    private void list(DirectoryPair pair) {
        InodeId then = pair.old().inode();
        var surplus = new ArrayList<LiveName>();
        if (order.removes()) {
            forEachName(
                    pair.live(),
                    name -> {
                        if (mayDiffer.test(pair.path().child(name))
                                && old.find(then, name) == null) {
                            surplus.add(new LiveName(pair.live(), pair.path().child(name)));
                        }
                    });
        }
        if (!surplus.isEmpty()) {
            requireSnapshots();
            surplus.forEach(this::remove);
        }
        forEachName(
                then,
                name -> {
                    EntryPath path = pair.path().child(name);
                    if (!mayDiffer.test(path)) {
                        return;
                    }
                    report.attempt(
                            path,
                            () -> {
                                Attributes file = old.find(then, name);
                                if (file == null) {
                                    throw new FsException(
                                            Errno.ESTALE, "the snapshot was deleted meanwhile");
                                }
                                visit(file, new LiveName(pair.live(), path));
                            });
                });
    }

    private void forEachName(InodeId directory, Consumer<Name> action) {
        live.list(directory).forEachRemaining(action);
    }

    /** Removes a file or a tree, but only those parts that the undo snapshot contains. */
    private void remove(LiveName top) {
        var open = new ArrayDeque<>(List.of(top));
        var emptied = new ArrayDeque<LiveName>();
        while (!open.isEmpty()) {
            LiveName name = open.pop();
            report.attempt(
                    name.path(),
                    () -> {
                        if (files.find(name) instanceof Attributes now) {
                            files.requireMayRemove(now, name.path());
                            if (now.isDirectory()) {
                                emptied.push(name);
                                forEachName(
                                        now.inode(),
                                        child ->
                                                open.push(
                                                        new LiveName(
                                                                now.inode(),
                                                                name.path().child(child))));
                            } else {
                                client.vfs().prefetcher().beforeChange(live.call(), now.inode());
                                unlink(name, false);
                            }
                        }
                    });
        }
        emptied.forEach(name -> report.attempt(name.path(), () -> unlink(name, true)));
    }

    private void unlink(LiveName name, boolean isDirectory) {
        live.remove(name.parent(), name.path().name(), isDirectory);
        if (!name.path().name().toString().startsWith(FileRestore.TEMPORARY_PREFIX)) {
            removed++;
        }
    }

    /** The number of files and directories that were removed because the snapshot lacks them. */
    public long removed() {
        return removed;
    }

    /**
     * Restores a file with several hard links, starting with a path that still refers to the
     * original inode if there is one.
     */
    private void restoreLinks(Attributes then, List<LiveName> names) {
        LiveName first =
                names.stream()
                        .filter(name -> files.isSameInode(then, files.find(name)))
                        .findFirst()
                        .orElse(names.getFirst());
        InodeId inode;
        try {
            inode = files.restore(then, first);
        } catch (FsException e) {
            names.forEach(name -> report.onFailure(name.path(), e));
            return;
        }
        names.forEach(name -> report.attempt(name.path(), () -> files.link(inode, name)));
        report.onCopied(names.size(), 0);
    }

    private void finish(DirectoryPair pair) {
        Attributes now = live.attributes(pair.live());
        if (!comparison.hasSameAttributes(pair.old(), now)) {
            files.requireMayChangeDirectory(now);
            files.setAttributesIfOwner(pair.old(), pair.live(), pair.path());
        }
    }

    /**
     * Throws if a snapshot that the restore uses has been deleted, so that its directories are not
     * mistaken for empty ones.
     */
    private void requireSnapshots() {
        List<Integer> living =
                client.snapshots().list(false).getSnapshotsList().stream()
                        .filter(each -> !each.getDeleting())
                        .map(SnapshotValue::getNumber)
                        .toList();
        Stream.concat(Stream.of(order.from()), Stream.ofNullable(order.undo()))
                .forEach(
                        each ->
                                FsException.require(
                                        living.contains(each.getNumber()),
                                        Errno.ESTALE,
                                        "the snapshot "
                                                + each.getName()
                                                + " was deleted meanwhile"));
    }

    private void start(EntryPath path, Runnable step) {
        awaitAllBut(WAITING_MAX);
        pending.add(CompletableFuture.runAsync(() -> report.attempt(path, step), workers));
    }

    private void awaitAllBut(int count) {
        try {
            while (pending.size() > count) {
                pending.remove().join();
            }
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Waits for the files whose restore has already started. */
    @Override
    public void close() {
        pending.forEach(work -> work.cancel(false));
        workers.close();
    }
}
