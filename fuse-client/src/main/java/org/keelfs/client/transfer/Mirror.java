package org.keelfs.client.transfer;

import java.util.Comparator;
import java.util.HashMap;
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
 * interrupted import can be run again. Further lines of the xattr list the files that are missing
 * or outdated because an export could not read them.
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

    private static final String RESYNC = "import a whole snapshot with --delete";

    /** The current paths of the files that an export could not read. */
    private final Set<EntryPath> missing = new TreeSet<>();

    private final Volume tree;
    private final Runnable sync;
    private final TransferReport report;

    /**
     * @param sync makes all changes durable, or throws
     */
    Mirror(Volume tree, Runnable sync, TransferReport report) {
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
        }
    }

    /**
     * Prepares for the import of a whole snapshot. Returns whether the directory will be equal to
     * it.
     *
     * @param deletes whether the import removes all other entries
     */
    boolean beginWhole(String snapshot, boolean deletes, boolean force) {
        if (List.of(IN + snapshot, DONE + snapshot).contains(state())
                || !tree.list(tree.top()).hasNext()) {
            setState(IN + snapshot);
            return true;
        }
        if (deletes) {
            if (state().isEmpty() && !force) {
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
     * Loads the list of files that earlier exports could not read. Returns whether there are any.
     */
    boolean loadMissing() {
        stored().lines()
                .skip(1)
                .forEach(line -> missing.add(EntryPath.parse(EntryPath.unescape(line))));
        return !missing.isEmpty();
    }

    /**
     * Returns whether an entry can be written. An entry that only gives new attributes or a new
     * hard link to a missing file cannot.
     */
    boolean onEntry(TreeEntry entry) {
        if (entry.linkTo() instanceof EntryPath first && missing.contains(first)) {
            missing.add(entry.path());
            return false;
        }
        missing.remove(entry.path());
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

    private void moveMissing(List<OldName> oldNames) {
        Map<EntryPath, OldName> byPath = new HashMap<>();
        if (!missing.isEmpty()) {
            oldNames.forEach(old -> byPath.put(old.from(), old));
        }
        Set<EntryPath> replaced =
                byPath.values().stream()
                        .filter(old -> !missing.contains(old.from()))
                        .flatMap(old -> Stream.ofNullable(old.to()))
                        .collect(Collectors.toSet());
        List<EntryPath> now =
                missing.stream()
                        .flatMap(path -> Stream.ofNullable(moved(path, byPath)))
                        .filter(path -> !replaced.contains(path))
                        .toList();
        missing.clear();
        missing.addAll(now);
    }

    boolean isAt(String snapshot) {
        return state().equals(DONE + snapshot);
    }

    /**
     * Begins an incremental import by moving the old entries to their new paths, through a staging
     * directory, and removing the others.
     */
    void beginChanges(String snapshot, String since, List<OldName> oldNames, boolean force) {
        String step = snapshot + " " + since;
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
            setState(OUT + step);
        }
        boolean _ = tree.grantOwnerAccess(tree.attributes(tree.top()));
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
        moveMissing(oldNames);
    }

    /**
     * Called when all entries are written, except for the files that the export could not read.
     * Reports all missing files.
     */
    void onComplete(String snapshot, Set<EntryPath> unreadable) {
        missing.addAll(unreadable);
        if (withMissing(DONE + snapshot).length() <= STATE_BYTES_MAX) {
            setState(DONE + snapshot);
        }
        tell(missing);
    }

    /** Reports files that an export could not read. */
    void tell(Set<EntryPath> unreadable) {
        unreadable.forEach(
                path ->
                        report.onLeftOut(
                                path,
                                "the export could not read this file, so it is missing or old here; when it is readable again, write it anew, or "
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
        throw new TransferException(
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
        boolean _ = tree.grantOwnerAccess(parent);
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

    private void bringIn(InodeId stage, Name staged, EntryPath to) {
        if (tree.find(stage, staged) != null) {
            InodeId parent = tree.top();
            for (EntryPath step : to.parent().steps()) {
                parent = tree.makeDirectories(step);
                boolean _ = tree.grantOwnerAccess(tree.attributes(parent));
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
        boolean opened = tree.grantOwnerAccess(top);
        if (state.isEmpty()) {
            tree.files().removeXattr(tree.call(), top.inode(), Xattrs.IMPORT_STATE);
        } else {
            tree.files()
                    .setXattr(
                            tree.call(),
                            top.inode(),
                            Xattrs.IMPORT_STATE,
                            EntryPath.bytes(withMissing(state)),
                            0,
                            false);
        }
        if (opened) {
            tree.chmod(top.inode(), top.mode());
        }
        sync.run();
    }
}
