package org.keelfs.client.transfer;

import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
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
 * A directory that is a copy of a snapshot of another volume. Checks that an export fits the
 * directory, and moves and removes the old names (DESIGN, "Export and import"). Used by one thread.
 *
 * <p>The xattr {@link Xattrs#IMPORT_STATE} of the directory tells how far the last import came.
 * Each step can be repeated. The state changes only when the step before is durable.
 */
final class Mirror {
    /** The old names are going into the staging directory. No new name exists yet. */
    private static final String OUT = "out ";

    /** No old name is left. The new names are being made. */
    private static final String IN = "in ";

    /** The directory is equal to the snapshot. */
    private static final String DONE = "done ";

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

    /** Entries from elsewhere come, so the directory is not a copy of a snapshot any more. */
    void forget() {
        if (!state().isEmpty()) {
            report.warn(
                    "the directory was a copy of "
                            + nameIn(state())
                            + "; from now on, streams of --since are refused here");
            setState("");
        }
    }

    /** Prepares for a whole snapshot. Returns whether the directory will be equal to it. */
    boolean beginWhole(String snapshot) {
        if (List.of(IN + snapshot, DONE + snapshot).contains(state())
                || !tree.list(tree.top()).hasNext()) {
            setState(IN + snapshot);
            return true;
        }
        if (state().isEmpty()) {
            report.warn("the directory is not empty, so streams of --since will be refused here");
        }
        forget();
        return false;
    }

    boolean isAt(String snapshot) {
        return state().equals(DONE + snapshot);
    }

    /** Brings the old names to their new places, and removes the others. */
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
        // A name leaves before its directory, and arrives after it.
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
        boolean _ = tree.openUp(tree.attributes(tree.top()));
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
    }

    /** All entries are written. */
    void onComplete(String snapshot) {
        setState(DONE + snapshot);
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
                                        + "; run that import again first";
        throw new TransferException(
                Errno.EPERM,
                "the stream has the changes since %s, but the directory %s"
                        .formatted(nameIn(DONE + since), found));
    }

    /**
     * The second word of a state is the name of a snapshot, a slash, and numbers that no other
     * snapshot has.
     */
    private static String nameIn(String state) {
        return "snapshot " + state.replaceFirst("^\\S* (\\S*)/(\\S*).*", "'$1' ($2)");
    }

    private void requireFits(OldName old, boolean force) {
        Attributes found = tree.find(old.from());
        boolean fits =
                found == null
                        ? force && old.to() == null
                        : found.isDirectory() == old.isDirectory();
        if (!fits) {
            throw new TransferException(
                    Errno.EPERM,
                    old.from()
                            + " is missing or has another type: the directory has changed since its last import");
        }
    }

    /** A name that is missing has left in an earlier run. */
    private void takeOut(OldName old, InodeId stage, @Nullable Name staged) {
        Attributes found = tree.find(old.from());
        if (found == null) {
            FsException.require(
                    staged == null || tree.find(stage, staged) != null,
                    Errno.ENOENT,
                    "the name is missing");
            return;
        }
        Attributes parent = tree.get(old.from().parent());
        boolean _ = tree.openUp(parent);
        if (staged == null) {
            tree.remove(parent.inode(), old.from().name(), old.isDirectory());
        } else {
            boolean _ = found.isDirectory() && tree.openUp(found);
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
                boolean _ = tree.openUp(tree.attributes(parent));
            }
            tree.files().rename(tree.call(), stage, staged, parent, to.name(), 0);
        }
    }

    /** The next steps rest on this one, so each failure ends the import. */
    private static void at(EntryPath path, Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            throw TransferReport.at(path, e);
        }
    }

    private String state() {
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
        boolean opened = tree.openUp(top);
        if (state.isEmpty()) {
            tree.files().removeXattr(tree.call(), top.inode(), Xattrs.IMPORT_STATE);
        } else {
            tree.files()
                    .setXattr(
                            tree.call(),
                            top.inode(),
                            Xattrs.IMPORT_STATE,
                            EntryPath.bytes(state),
                            0,
                            false);
        }
        if (opened) {
            tree.chmod(top.inode(), top.mode());
        }
        sync.run();
    }
}
