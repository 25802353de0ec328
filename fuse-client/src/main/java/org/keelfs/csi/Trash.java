package org.keelfs.csi;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.FsException;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes directory trees in the background. A tree is first renamed into /deleted, which takes one
 * step however many files it has. Thread-safe.
 */
final class Trash {
    private static final Logger LOG = LoggerFactory.getLogger(Trash.class);

    private static final Name DELETED = Name.of("deleted");

    /** Interval at which a failed removal is repeated. */
    private static final Duration RETRY = Duration.ofSeconds(30);

    private record Directory(InodeId parent, Name name, InodeId inode, Iterator<Name> entries) {}

    private final Volume volume;
    private final Semaphore arrivals = new Semaphore(0);

    Trash(Volume volume) {
        this.volume = volume;
    }

    private InodeId top() {
        return volume.findOrMakeDirectory(InodeId.ROOT, DELETED, 0700).inode();
    }

    /** Moves a directory into the trash, durably. */
    void put(InodeId parent, Name name) {
        InodeId top = top();
        Name unique = Name.of(UUID.randomUUID().toString());
        volume.files().rename(volume.call(), parent, name, top, unique, RenameCommand.NOREPLACE);
        volume.files().fsyncDirectory(volume.call(), top, 0, false);
        wake();
    }

    /** Makes {@link #run} begin its next round at once. */
    void wake() {
        arrivals.release();
    }

    /**
     * Empties the trash whenever it has something, until the thread is interrupted.
     *
     * @param collect runs before each round, and may throw {@link FsException}
     */
    void run(Runnable collect) {
        try {
            while (true) {
                int _ = arrivals.drainPermits();
                empty(collect);
                boolean _ = arrivals.tryAcquire(RETRY.toNanos(), TimeUnit.NANOSECONDS);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void empty(Runnable collect) {
        try {
            collect.run();
            InodeId top = top();
            // The rename of a tree must be durable before its files are removed.
            List<Name> trees = new ArrayList<>();
            volume.list(top).forEachRemaining(trees::add);
            if (!trees.isEmpty()) {
                volume.files().fsyncDirectory(volume.call(), top, 0, false);
            }
            trees.forEach(name -> removeTree(top, name));
        } catch (FsException e) {
            LOG.warn("The removal of deleted volumes will be repeated: {}", e.getMessage());
        }
    }

    private void removeTree(InodeId top, Name name) {
        var open = new ArrayDeque<Directory>();
        try {
            visit(top, name, open);
            while (open.peek() instanceof Directory deepest) {
                if (deepest.entries.hasNext()) {
                    visit(deepest.inode, deepest.entries.next(), open);
                } else {
                    volume.remove(deepest.parent, open.pop().name, true);
                }
            }
        } catch (FsException e) {
            LOG.warn("The removal of /{}/{} will be repeated: {}", DELETED, name, e.getMessage());
        }
    }

    private void visit(InodeId parent, Name name, ArrayDeque<Directory> open) {
        if (!(volume.find(parent, name) instanceof Attributes found)) {
            return;
        }
        if (found.flags() != 0) {
            // A privileged pod may have made the file immutable or append-only.
            volume.files().setInodeFlags(volume.call(), found.inode(), 0);
        }
        if (found.isDirectory()) {
            open.push(new Directory(parent, name, found.inode(), volume.list(found.inode())));
        } else {
            volume.remove(parent, name, false);
        }
    }
}
