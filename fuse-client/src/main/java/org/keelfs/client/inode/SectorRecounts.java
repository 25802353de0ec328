package org.keelfs.client.inode;

import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.FileData;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the nodes how many sectors a sparse file has, when its count is in doubt. That takes a round
 * trip for each chunk, so it runs in the background, and ends when the file is changed or its lease
 * is recalled. The count then stays too high. Thread-safe.
 */
final class SectorRecounts {
    private static final Logger LOG = LoggerFactory.getLogger(SectorRecounts.class);

    /** Files that are counted at once. More would compete with the applications for the nodes. */
    private static final int FILES_MAX = 4;

    private final FileData data;
    private final InodeAccess access;
    private final Executor waiters;
    private final Semaphore turns = new Semaphore(FILES_MAX);

    SectorRecounts(FileData data, InodeAccess access, Executor waiters) {
        this.data = data;
        this.access = access;
        this.waiters = waiters;
    }

    /** Starts to count a locked file that has no dirty data. Never waits. */
    void start(InodeId inode, OwnedFile file, Consumer<InodeId> onCounted) {
        if (file.sectors.beginRecount()) {
            var recount = new Recount(inode, file, file.sectors.changes());
            waiters.execute(() -> recount.run(onCounted));
        }
    }

    private final class Recount {
        private final InodeId inode;
        private final OwnedFile file;
        private final long changes;

        Recount(InodeId inode, OwnedFile file, long changes) {
            this.inode = inode;
            this.file = file;
            this.changes = changes;
        }

        void run(Consumer<InodeId> onCounted) {
            turns.acquireUninterruptibly();
            try {
                long sectors = count();
                try (FileState state = access.lock(inode)) {
                    if (file.equals(state.ownedOrNull()) && file.sectors.changes() == changes) {
                        file.sectors.onCounted(sectors);
                        onCounted.accept(inode);
                    }
                }
            } catch (FsException e) {
                LOG.debug("{}: its sectors are not counted: {}", inode, e.getMessage());
            } finally {
                turns.release();
            }
        }

        private long count() {
            long sectors = 0;
            for (List<Long> found = find(0); !found.isEmpty(); found = find(found.getLast() + 1)) {
                for (long index : found) {
                    sectors += underLease(() -> data.allocated(inode, index, index + 1));
                }
            }
            return sectors;
        }

        private List<Long> find(long firstChunk) {
            return underLease(() -> data.chunksFrom(inode, firstChunk));
        }

        private <T> T underLease(Supplier<T> step) {
            try (InodeUse use = access.tryUse(inode, LeaseMode.WRITE)) {
                FsException.require(
                        use != null && file.sectors.changes() == changes,
                        Errno.EAGAIN,
                        "it is in use");
                return step.get();
            }
        }
    }
}
