package org.keelfs.client.transfer;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.Volume;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;

/**
 * Removes the entries of the target directory that a full export lacks, as {@code rsync --delete}
 * does. It records every path of the stream during the import, and deletes all other paths at the
 * end. Used by one thread.
 */
final class Pruner {
    private final Volume tree;
    private final TransferReport report;

    /**
     * A hash of each path in the stream. A collision would merely keep an entry that should be
     * removed.
     */
    private final LongStream.Builder kept = LongStream.builder();

    Pruner(Volume tree, TransferReport report) {
        this.tree = tree;
        this.report = report;
    }

    private static long hash(EntryPath path) {
        return ByteBuffer.wrap(Sha256.begin().digest(EntryPath.bytes(path.raw()))).getLong();
    }

    /**
     * Records an entry that is about to be written. If a directory occupies the path of a file, it
     * is emptied.
     */
    void onEntry(TreeEntry entry) {
        kept.add(hash(entry.path()));
        if (entry.type() != FileType.DIRECTORY && !entry.path().isTop()) {
            report.attempt(
                    entry.path(),
                    () -> {
                        if (tree.find(entry.path()) instanceof Attributes old
                                && old.isDirectory()) {
                            FileFlags.clear(tree, old);
                            removeBelow(tree.below(old.inode()), _ -> true);
                        }
                    });
        }
    }

    /**
     * Removes the surplus entries after the stream has ended. Older versions of the files that the
     * export could not read are kept.
     */
    void prune(Set<EntryPath> unreadable, boolean force) {
        for (EntryPath path : unreadable) {
            if (!force && tree.find(path) == null) {
                report.onLeftOut(
                        path,
                        "nothing is deleted, because another name may have the last copy of this file: add --force");
                return;
            }
        }
        long[] sorted = kept.build().sorted().toArray();
        removeBelow(
                tree,
                path -> Arrays.binarySearch(sorted, hash(path)) < 0 && !unreadable.contains(path));
    }

    private void removeBelow(Volume top, Predicate<EntryPath> goes) {
        Deque<EntryPath> directories = new ArrayDeque<>();
        TreeWalk walk = top.walk(top.attributes(top.top()), report::onFailure);
        while (walk.next() instanceof TreeWalk.Visit(EntryPath path, Attributes file)) {
            boolean _ = file.isDirectory() && top.grantOwnerAccess(file);
            if (!path.isTop() && goes.test(path)) {
                report.attempt(path, () -> FileFlags.clear(top, file));
                if (file.isDirectory()) {
                    directories.push(path);
                } else {
                    remove(top, path, false);
                }
            }
        }
        directories.forEach(path -> remove(top, path, true));
    }

    private void remove(Volume top, EntryPath path, boolean isDirectory) {
        report.attempt(
                path, () -> top.remove(top.directory(path.parent()), path.name(), isDirectory));
    }
}
