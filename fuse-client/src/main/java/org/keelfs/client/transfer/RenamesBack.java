package org.keelfs.client.transfer;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.changes.InodeChange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;

/**
 * Undoes the renames within a tree before it is restored, so that renamed files and directories
 * keep their inode numbers. Never destroys anything. Used by one thread.
 */
final class RenamesBack {
    private final Volume tree;
    private final SortedMap<EntryPath, InodeId> oldPaths = new TreeMap<>();

    /** The current location of each renamed inode. */
    private final Map<InodeId, PresentName> names = new HashMap<>();

    private record PresentName(InodeId parent, Name name) {}

    RenamesBack(Volume tree) {
        this.tree = tree;
    }

    /**
     * Notes a change if it is a rename below this path. Call it for all changes before {@link
     * #run}.
     */
    void add(InodeChange change, EntryPath top) {
        if (change.moved() && change.before().size() == 1 && change.after().size() == 1) {
            EntryPath then = EntryPath.of(change.before().getFirst());
            EntryPath now = EntryPath.of(change.after().getFirst());
            if (isBelow(then, top) && isBelow(now, top)) {
                attempt(
                        () -> {
                            names.put(
                                    change.inode(),
                                    new PresentName(tree.directory(now.parent()), now.name()));
                            oldPaths.put(then, change.inode());
                        });
            }
        }
    }

    private static boolean isBelow(EntryPath path, EntryPath top) {
        return top.isTop() || path.raw().startsWith(top.raw() + "/");
    }

    /**
     * Renames the inodes back, from the top of the tree down.
     *
     * @param directories returns the live directory at an old path, creating it if necessary
     */
    void run(Function<EntryPath, InodeId> directories) {
        oldPaths.forEach(
                (path, inode) ->
                        attempt(
                                () ->
                                        move(
                                                inode,
                                                new PresentName(
                                                        directories.apply(path.parent()),
                                                        path.name()))));
    }

    /** Moves an inode to its old location. If another inode is there, the two are exchanged. */
    private void move(InodeId inode, PresentName to) {
        PresentName from = Objects.requireNonNull(names.get(inode));
        if (tree.find(from.parent(), from.name()) instanceof Attributes found
                && found.inode().equals(inode)) {
            Attributes other = tree.find(to.parent(), to.name());
            tree.files()
                    .rename(
                            tree.call(),
                            from.parent(),
                            from.name(),
                            to.parent(),
                            to.name(),
                            other == null ? RenameCommand.NOREPLACE : RenameCommand.EXCHANGE);
            if (other != null) {
                names.replace(other.inode(), from);
            }
        }
    }

    /**
     * Runs a step and ignores errors that affect only one file, because a file that cannot be moved
     * is restored as a clone.
     */
    private static void attempt(Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            if (!TransferReport.isOfOneEntry(e)
                    && e.errno() != Errno.EXDEV
                    && e.errno() != Errno.EDQUOT) {
                throw e;
            }
        }
    }
}
