package org.keelfs.client.transfer;

import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.transfer.ExportHeader.OldName;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.Xattrs;

/**
 * Maintains a directory as a copy of a snapshot of another volume, so that incremental exports can
 * be applied to it. Checks that an export matches the directory's state, and moves and removes the
 * old paths (DESIGN, "Export and import"). Used by one thread.
 *
 * <p>The directory's xattr {@link Xattrs#IMPORT_STATE} records how far the last import got. Each
 * step can be repeated, and the state advances only when the previous step is durable, so an
 * interrupted import can be run again. Further lines of the xattr have the baseline of the last
 * complete import (see {@link Baselines}), and list the files that are missing or outdated because
 * an export could not read them.
 */
final class Mirror {
    /**
     * State in which the old entries are being moved into the staging directory. No new entry
     * exists yet.
     */
    private static final String OUT = "out ";

    /** State in which all old entries are gone and the new ones are being created. */
    private static final String IN = "in ";

    /** State in which the directory is equal to the snapshot. */
    private static final String DONE = "done ";

    /**
     * Size limit of the state, half of the xattr capacity of an inode. If the list of unreadable
     * files is longer, the import stays unfinished.
     */
    private static final int STATE_BYTES_MAX = 32 << 10;

    static final String RESYNC = "import a whole snapshot with --delete";

    /** The current paths of the files that an export could not read. */
    private final Set<EntryPath> missing = new TreeSet<>();

    /** The moves and removals of this import, by their old paths. */
    private final Map<EntryPath, OldName> oldByPath = new HashMap<>();

    /** The old paths that the directory had before this import. */
    private final Set<EntryPath> mustMove = new HashSet<>();

    /** The paths that this import writes or moves an entry to, if the baseline is a snapshot. */
    private final Set<EntryPath> touched = new HashSet<>();

    /**
     * The baseline of the last complete import. Empty if there is none, or if it no longer counts.
     */
    private String baseline = "";

    private final Baselines baselines;
    private final Set<ImportOption> options;
    private final Volume tree;
    private final Runnable sync;
    private final TransferReport report;

    /**
     * @param sync makes all changes durable, or throws
     */
    Mirror(
            Volume tree,
            Baselines baselines,
            Set<ImportOption> options,
            Runnable sync,
            TransferReport report) {
        this.baselines = baselines;
        this.options = options;
        this.tree = tree;
        this.sync = sync;
        this.report = report;
    }

    /**
     * Clears the state, because entries from another source are about to be imported and the
     * directory will no longer be a copy of a snapshot.
     */
    void forget() {
        if (!state().isEmpty()) {
            report.warn(
                    "the directory was a copy of "
                            + nameIn(state())
                            + "; from now on, streams of --since are refused here");
            setState("");
            baselines.keepOnly("");
        }
    }

    /**
     * Prepares for the import of a whole snapshot. Returns whether the directory will be equal to
     * it.
     */
    boolean beginWhole(String snapshot) {
        boolean deletes = options.contains(ImportOption.DELETE);
        boolean isEmpty = !tree.list(tree.top()).hasNext();
        if (isAt(snapshot) && !deletes && !isEmpty) {
            load();
            requireUnchanged(snapshot);
            missing.clear();
            baseline = "";
        }
        if (isEmpty || isFrom(snapshot)) {
            setState(IN + snapshot);
            return true;
        }
        if (deletes) {
            if (state().isEmpty() && !options.contains(ImportOption.FORCE)) {
                throw new TransferException(
                        Errno.EPERM,
                        "the directory is not a copy of a snapshot: add --force to delete its other files all the same");
            }
            setState(IN + snapshot + " --delete");
            return true;
        }
        if (state().isEmpty()) {
            report.warn("the directory is not empty, so streams of --since will be refused here");
        }
        forget();
        return false;
    }

    /**
     * Makes the directory equal to one of its own snapshots, whatever its state says.
     *
     * @param snapshot the id by which streams name these contents
     */
    void resetTo(String snapshot, String ownName) {
        baseline = Baselines.of(ownName);
        if (baselines.findChange(baseline) == null) {
            complete(snapshot, baseline);
        } else {
            rollBack(snapshot);
        }
    }

    private void load() {
        for (String line : stored().lines().skip(1).toList()) {
            // An escaped path has no space.
            if (!line.contains(" ")) {
                missing.add(EntryPath.parse(EntryPath.unescape(line)));
            } else if (!options.contains(ImportOption.FORCE)) {
                baseline = line;
            }
        }
    }

    /**
     * Checks that the directory is as the last import has left it, before an incremental import.
     * Returns false if it has the stream's changes already.
     */
    boolean needsChanges(String snapshot, String since) {
        load();
        if (isAt(snapshot) || isAt(since)) {
            requireUnchanged(isAt(since) ? since : snapshot);
        } else if (state().endsWith(" " + since) && mayRollBack()) {
            // An import of changes since the same snapshot is unfinished.
            rollBack(since);
        }
        return !isAt(snapshot) || !missing.isEmpty();
    }

    private void requireUnchanged(String snapshot) {
        if (baseline.isEmpty()) {
            if (!options.contains(ImportOption.FORCE)) {
                report.warn(
                        "an earlier release made this copy, so it cannot be checked for changes");
            }
        } else if (baselines.findChange(baseline) instanceof String change) {
            if (!mayRollBack()) {
                throw changed("since its last import (" + change + ")");
            }
            report.warn("rolling back the changes since the last import (" + change + ")");
            rollBack(snapshot);
        }
    }

    private boolean mayRollBack() {
        return options.contains(ImportOption.ROLLBACK) && Baselines.isSnapshot(baseline);
    }

    private void rollBack(String snapshot) {
        baselines.restore(baseline);
        // Restored files may be other inodes.
        complete(snapshot, record());
    }

    private TransferException changed(String when) {
        return new TransferException(
                Errno.EPERM,
                "the directory has changed %s: %s"
                        .formatted(
                                when,
                                Baselines.isSnapshot(baseline)
                                        ? "add --rollback to discard the changes"
                                        : "there is no snapshot to roll back to, so " + RESYNC));
    }

    private String record() {
        sync.run();
        baselines.keepOnly(baseline);
        return baselines.record(options.contains(ImportOption.ROLLBACK));
    }

    private void complete(String snapshot, String newBaseline) {
        baseline = newBaseline;
        setState(DONE + snapshot);
        baselines.keepOnly(baseline);
    }

    /**
     * Throws if the directory differs from the last baseline by more than this import has done, or
     * lacks one of its moves. Either can be the work of a user or a restore while the import was
     * unfinished.
     */
    private void requireOnlyOwnChanges(String newBaseline) {
        var wrong = new TreeSet<EntryPath>();
        Set<EntryPath> unmoved = new HashSet<>(mustMove);
        baselines.forEachChange(
                baseline,
                newBaseline,
                change -> {
                    change.before().forEach(unmoved::remove);
                    // An import never writes into an existing file.
                    boolean isWritten =
                            change.hasNewContents()
                                    && !change.before().isEmpty()
                                    && !change.after().isEmpty();
                    boolean isOwn =
                            change.after().stream().anyMatch(touched::contains)
                                    || change.before().stream()
                                            .anyMatch(
                                                    path ->
                                                            oldByPath.containsKey(path)
                                                                    || touched.contains(
                                                                            moved(
                                                                                    path,
                                                                                    oldByPath)));
                    if ((isWritten || !isOwn) && wrong.isEmpty()) {
                        wrong.add(change.anyPath());
                    }
                });
        wrong.addAll(unmoved);
        if (!wrong.isEmpty()) {
            baselines.keepOnly(baseline);
            throw changed("during this import (" + wrong.first() + " differs)");
        }
    }

    /**
     * Returns whether an entry can be written. An entry that only gives new attributes or a new
     * hard link to a missing file cannot, and neither can a patch for it.
     */
    boolean onEntry(TreeEntry entry) {
        // A finished import is repeated only for its missing files, and no longer has the bases.
        if (entry.isPatch() && (missing.contains(entry.path()) || state().startsWith(DONE))) {
            return false;
        }
        if (entry.linkTo() instanceof EntryPath first && missing.contains(first)) {
            missing.add(entry.path());
            return false;
        }
        missing.remove(entry.path());
        if (Baselines.isSnapshot(baseline)) {
            touched.add(entry.path());
        }
        return true;
    }

    /**
     * Returns a path after the moves, or null if it is removed. The deepest old path that contains
     * it decides.
     */
    private static @Nullable EntryPath moved(EntryPath path, Map<EntryPath, OldName> oldNames) {
        for (EntryPath step : path.steps().reversed()) {
            if (oldNames.get(step) instanceof OldName old) {
                return old.to() instanceof EntryPath to
                        ? new EntryPath(to.raw() + path.raw().substring(step.raw().length()))
                        : null;
            }
        }
        return path;
    }

    private void moveMissing() {
        Set<EntryPath> replaced =
                oldByPath.values().stream()
                        .filter(old -> !missing.contains(old.from()))
                        .flatMap(old -> Stream.ofNullable(old.to()))
                        .collect(Collectors.toSet());
        List<EntryPath> now =
                missing.stream()
                        .flatMap(path -> Stream.ofNullable(moved(path, oldByPath)))
                        .filter(path -> !replaced.contains(path))
                        .toList();
        missing.clear();
        missing.addAll(now);
    }

    /** Returns the tree in the snapshot of its baseline, or null if it has no such snapshot. */
    @Nullable Volume baselineTree() {
        return Baselines.isSnapshot(baseline) ? baselines.treeIn(baseline) : null;
    }

    /** Whether all entries come from an import of this whole snapshot, finished or not. */
    boolean isFrom(String snapshot) {
        return List.of(IN + snapshot, DONE + snapshot).contains(state());
    }

    boolean isAt(String snapshot) {
        return state().equals(DONE + snapshot);
    }

    /**
     * Begins an incremental import by moving the old entries to their new paths, through a staging
     * directory, and removing the others.
     */
    void beginChanges(String snapshot, String since, List<OldName> oldNames, PatchBases patches) {
        boolean force = options.contains(ImportOption.FORCE);
        // A stream with patches has other moves than one without, so neither can finish the other.
        String step = snapshot + (patches.bases().isEmpty() ? " " : " patches ") + since;
        var staging =
                new EntryPath(
                        ".keelfs-import-"
                                + HexFormat.of()
                                        .formatHex(
                                                Sha256.begin().digest(EntryPath.bytes(step)),
                                                0,
                                                8));
        // An entry is moved out before its directory, and moved in after it.
        List<OldName> leaving =
                oldNames.stream().sorted(Comparator.comparing(OldName::from).reversed()).toList();
        List<OldName> moves =
                leaving.stream()
                        .filter(old -> old.to() != null)
                        .sorted(Comparator.comparing(old -> Objects.requireNonNull(old.to())))
                        .toList();
        var staged = new HashMap<OldName, Name>();
        moves.forEach(move -> staged.put(move, Name.of(Integer.toString(staged.size()))));

        if (!List.of(OUT + step, IN + step).contains(state())) {
            if (!force) {
                requireAt(since);
            }
            leaving.forEach(old -> at(old.from(), () -> requireFits(old, force)));
            patches.requireAll(missing);
            setState(OUT + step);
        }
        open(tree.attributes(tree.top()));
        if (state().equals(OUT + step)) {
            InodeId stage = moves.isEmpty() ? tree.top() : tree.makeDirectories(staging);
            leaving.forEach(old -> at(old.from(), () -> takeOut(old, stage, staged.get(old))));
            setState(IN + step);
        }
        if (tree.find(staging) instanceof Attributes stage) {
            moves.forEach(
                    move ->
                            at(
                                    move.from(),
                                    () ->
                                            bringIn(
                                                    stage.inode(),
                                                    Objects.requireNonNull(staged.get(move)),
                                                    Objects.requireNonNull(move.to()))));
            tree.remove(tree.top(), staging.name(), true);
            sync.run();
        }
        for (OldName old : oldNames) {
            oldByPath.put(old.from(), old);
            if (!missing.contains(old.from())) {
                mustMove.add(old.from());
            }
            if (old.to() instanceof EntryPath to) {
                touched.add(to);
            }
        }
        moveMissing();
    }

    /**
     * Called when all entries are written, except for the files that the export could not read.
     * Reports all missing files.
     */
    void onComplete(String snapshot, Set<EntryPath> unreadable) {
        missing.addAll(unreadable);
        if (withMissing(DONE + snapshot).length() <= STATE_BYTES_MAX) {
            String now = record();
            if (Baselines.isSnapshot(baseline)) {
                requireOnlyOwnChanges(now);
            }
            complete(snapshot, now);
        }
        tell(missing);
    }

    /** Reports files that an export could not read. */
    void tell(Set<EntryPath> unreadable) {
        unreadable.forEach(
                path ->
                        report.onLeftOut(
                                path,
                                "the export could not read this file, so it is missing or old here; when it is readable again, write it anew, export its next change with --whole-files, or "
                                        + RESYNC));
    }

    private String withMissing(String state) {
        return state
                + missing.stream()
                        .map(path -> "\n" + EntryPath.escape(path.raw()))
                        .collect(Collectors.joining());
    }

    private void requireAt(String since) {
        String state = state();
        if (state.equals(DONE + since)) {
            return;
        }
        String found =
                state.isEmpty()
                        ? "is not a copy of a snapshot"
                        : state.startsWith(DONE)
                                ? "is a copy of " + nameIn(state)
                                : "has an unfinished import of "
                                        + nameIn(state)
                                        + "; run that import again first, or "
                                        + RESYNC;
        throw notAt(since, found);
    }

    /**
     * The refusal of a stream with the changes since a snapshot that the directory is no copy of.
     */
    static TransferException notAt(String since, String found) {
        return new TransferException(
                Errno.EPERM,
                "the stream has the changes since %s, but the directory %s"
                        .formatted(nameIn(DONE + since), found));
    }

    /**
     * Describes the snapshot of a state. The state's second word consists of the snapshot's name, a
     * slash, and numbers that identify it uniquely.
     */
    private static String nameIn(String state) {
        return "snapshot " + state.replaceFirst("^\\S* (\\S*)/(\\S*).*", "'$1' ($2)");
    }

    private void requireFits(OldName old, boolean force) {
        Attributes found = tree.find(old.from());
        boolean fits =
                found == null
                        ? missing.contains(old.from()) || (force && old.to() == null)
                        : found.isDirectory() == old.isDirectory();
        if (!fits) {
            throw new TransferException(
                    Errno.EPERM,
                    old.from()
                            + " is missing or has another type: the directory has changed since its last import");
        }
    }

    /**
     * Moves an old entry into the staging directory, or removes it. An entry that no longer exists
     * was handled by an earlier run.
     */
    private void takeOut(OldName old, InodeId stage, @Nullable Name staged) {
        Attributes found = tree.find(old.from());
        if (found == null) {
            FsException.require(
                    staged == null
                            || missing.contains(old.from())
                            || tree.find(stage, staged) != null,
                    Errno.ENOENT,
                    "the name is missing");
            return;
        }
        Attributes parent = tree.get(old.from().parent());
        open(parent);
        FileFlags.clear(tree, found);
        if (staged == null) {
            tree.remove(parent.inode(), old.from().name(), old.isDirectory());
        } else {
            boolean _ = found.isDirectory() && tree.grantOwnerAccess(found);
            tree.files()
                    .rename(
                            tree.call(),
                            parent.inode(),
                            old.from().name(),
                            stage,
                            staged,
                            RenameCommand.NOREPLACE);
        }
    }

    /** Makes a directory writable. Its entry in the stream has its mode and flags. */
    private void open(Attributes directory) {
        FileFlags.clear(tree, directory);
        boolean _ = tree.grantOwnerAccess(directory);
    }

    private void bringIn(InodeId stage, Name staged, EntryPath to) {
        if (tree.find(stage, staged) != null) {
            InodeId parent = tree.top();
            for (EntryPath step : to.parent().steps()) {
                parent = tree.makeDirectories(step);
                open(tree.attributes(parent));
            }
            if (tree.find(parent, to.name()) instanceof Attributes replaced) {
                FileFlags.clear(tree, replaced);
            }
            tree.files().rename(tree.call(), stage, staged, parent, to.name(), 0);
        }
    }

    /**
     * Runs a step for one path. Any failure aborts the import, because the later steps depend on
     * this one.
     */
    private static void at(EntryPath path, Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            throw TransferReport.at(path, e);
        }
    }

    private String state() {
        return stored().lines().findFirst().orElse("");
    }

    private String stored() {
        try {
            return EntryPath.raw(
                    tree.files().getXattr(tree.call(), tree.top(), Xattrs.IMPORT_STATE));
        } catch (FsException e) {
            if (e.errno() == Errno.ENODATA) {
                return "";
            }
            throw e;
        }
    }

    private void setState(String state) {
        sync.run();
        Attributes top = tree.attributes(tree.top());
        FileFlags.clear(tree, top);
        boolean opened = tree.grantOwnerAccess(top);
        if (state.isEmpty()) {
            tree.files().removeXattr(tree.call(), top.inode(), Xattrs.IMPORT_STATE);
        } else {
            tree.files()
                    .setXattr(
                            tree.call(),
                            top.inode(),
                            Xattrs.IMPORT_STATE,
                            EntryPath.bytes(
                                    withMissing(
                                            baseline.isEmpty() ? state : state + "\n" + baseline)),
                            0,
                            false);
        }
        if (opened) {
            tree.chmod(top.inode(), top.mode());
        }
        FileFlags.set(tree, tree.attributes(top.inode()), FileFlags.of(top));
        sync.run();
    }
}
