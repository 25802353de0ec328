package org.keelfs.client.vfs;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.data.JoinedEpochs;
import org.keelfs.client.inode.DirectFile;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.inode.SharedInodes;
import org.keelfs.client.lease.LeaseOptions;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.WriteBackCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements reads and writes under a DIRECT lease, which several mounts hold at once
 * (docs/design/sharing.md). They bypass all caches, and are atomic for each sector rather than for
 * each call. The modification time and the count of blocks are reported to the metadata server
 * about once a second, and before the lease is returned. Thread-safe.
 */
final class DirectOperations {
    private static final Logger LOG = LoggerFactory.getLogger(DirectOperations.class);

    private static final int SECTOR = SectorRun.SECTOR_BYTES;

    /** A smaller write is faster in a write buffer, unless the application waits for it anyway. */
    private static final int UNSYNCED_BYTES_MIN = 256 << 10;

    /** A lease that is unused for this long is returned, so that a last user can get WRITE. */
    private static final long IDLE_NS = 5_000_000_000L;

    private final VfsParts parts;
    private final SharedInodes shared;
    private final LockOperations locks;

    private final Clock clock;

    /** Ends a transfer that has lost its lease before it changed anything. */
    private static final class LeaseEnded extends RuntimeException {
        private static final long serialVersionUID = 1L;

        LeaseEnded() {
            super(null, null, false, false);
        }
    }

    DirectOperations(VfsParts parts, LockOperations locks, Clock clock) {
        this.parts = parts;
        this.shared = parts.reader().shared();
        this.locks = locks;

        this.clock = clock;
    }

    /** The lease options for a read or an open through a handle with O_DIRECT. */
    static LeaseOptions optionsToJoin(@Nullable FileState state) {
        return state != null && state.pages.mayExist()
                ? LeaseOptions.NONE
                : LeaseOptions.JOINS_DIRECT;
    }

    /** The lease options for a write that bypasses the page cache. */
    static LeaseOptions optionsToWrite(FileState state, FileOperations.Write write) {
        int length = write.source().remaining();
        boolean isWorthIt =
                (write.flags() & OpenFlags.DATA_SYNC) != 0 || length >= UNSYNCED_BYTES_MIN;
        boolean isPossible =
                (write.flags() & OpenFlags.DIRECT) != 0
                        && !write.append()
                        && !state.pages.mayExist()
                        && write.offset() % SECTOR == 0
                        && length % SECTOR == 0;
        return isWorthIt && isPossible
                ? LeaseOptions.directWrite(write.offset() + length)
                : LeaseOptions.NONE;
    }

    /**
     * Reads up to the end of the file.
     *
     * @param use a use of the DIRECT lease
     * @return the number of bytes, or empty if the lease was lost and the caller must start again
     */
    OptionalInt read(Call call, InodeUse use, long handle, long offset, ByteBuffer target) {
        call.beforeWait(WaitRank.SERVER);
        try (var transfer = new Transfer(call, use, handle)) {
            int count = Math.clamp(transfer.file.size() - offset, 0, target.remaining());
            int skipped = (int) (offset % SECTOR);
            if (skipped == 0 && count % SECTOR == 0) {
                parts.data()
                        .shared()
                        .read(
                                transfer,
                                use.inode(),
                                offset,
                                target.slice(target.position(), count));
            } else if (count > 0) {
                var whole = ByteBuffer.allocate(Math.ceilDiv(skipped + count, SECTOR) * SECTOR);
                parts.data().shared().read(transfer, use.inode(), offset - skipped, whole);
                target.put(target.position(), whole, skipped, count);
            }
            target.position(target.position() + count);
            return OptionalInt.of(count);
        } catch (LeaseEnded _) {
            return OptionalInt.empty();
        }
    }

    /** Whether a write lies inside the file, as it must under this DIRECT lease. */
    boolean fits(Call call, InodeUse use, FileOperations.Write write) {
        return write.offset() + write.source().remaining() <= use.attributes(call).size();
    }

    /**
     * Stores whole sectors inside the file.
     *
     * @param use a use of the DIRECT lease, which this method may close
     * @return false if nothing was written, and the caller must start again
     */
    boolean write(Call call, InodeUse use, FileOperations.Write write) {
        call.beforeWait(WaitRank.SERVER);
        try (var transfer = new Transfer(call, use, write.handle())) {
            transfer.end = write.offset() + write.source().remaining();
            if (transfer.end > transfer.file.size()) {
                return false;
            }
            parts.data()
                    .shared()
                    .write(transfer, write.offset(), write.source(), transfer::onChange);
            return true;
        } catch (LeaseEnded _) {
            return false;
        }
    }

    /**
     * One read or write, which checks before each attempt that it may go on. A write that may have
     * reached a node cannot start again with a new timestamp, because it could then take effect
     * twice. If its lease ends, it gets another one and continues with its old timestamp, which is
     * below those of all writes under later leases (R6).
     */
    private final class Transfer implements Supplier<JoinedEpochs>, AutoCloseable {
        private final Call call;
        private final long handle;
        private final long deadlineNs = parts.leases().deadlines().next();
        private InodeUse use;
        private volatile DirectFile file;
        private volatile boolean isSent;

        /** The offset at which a write ends. */
        private long end;

        Transfer(Call call, InodeUse use, long handle) {
            this.call = call;
            this.use = use;
            this.handle = handle;
            if (!(shared.file(use.inode()) instanceof DirectFile leased)) {
                throw new LeaseEnded();
            }
            this.file = leased;
        }

        @Override
        public JoinedEpochs get() {
            while (!file.isHeld()) {
                if (!isSent) {
                    throw new LeaseEnded();
                }
                leaseAgain();
            }
            locks.check(handle);
            call.job().requireRunning();
            FsException.require(
                    !parts.leases().deadlines().isOver(deadlineNs),
                    Errno.EIO,
                    "the servers have not responded within the deadline");
            return file.epochs();
        }

        private void leaseAgain() {
            use.close();
            try {
                use =
                        parts.access()
                                .use(
                                        call,
                                        file.id(),
                                        LeaseMode.DIRECT,
                                        false,
                                        LeaseOptions.directWrite(end));
            } catch (FsException e) {
                throw e.errno() == Errno.EINTR
                        ? e
                        : new FsException(Errno.EIO, file.id() + " has changed during a write", e);
            }
            if (shared.file(file.id()) instanceof DirectFile next) {
                FsException.require(
                        end <= next.size(), Errno.EIO, "the file has shrunk during a write");
                file = next;
            }
        }

        void onChange(int filledSectors) {
            isSent = true;
            file.onModified(filledSectors);
        }

        @Override
        public void close() {
            use.close();
        }
    }

    /**
     * Makes the modification time durable for fsync(2). fdatasync(2) does so once for each lease.
     */
    void sync(Call call, InodeId inode, boolean dataOnly) {
        if (shared.file(inode) instanceof DirectFile file && !(dataOnly && file.wasReported())) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            report(file);
        }
    }

    /** Makes the modification times of all files durable. */
    void syncAll() {
        shared.files().forEach(this::report);
    }

    private void report(DirectFile file) {
        file.report(sectors -> report(file.id(), sectors));
    }

    /** Gives a file a new modification time, and waits. */
    void report(InodeId file, long sectors) {
        var changes = new WriteBackCommand(file, 0, clock.wallNs(), 0, sectors, false, 0);
        try (NamespaceWriter.PendingChange _ = parts.writer().change(List.of(file))) {
            var _ = parts.writer().submit(List.of(parts.writer().issue(Caller.ROOT, changes)));
        }
    }

    /**
     * Sends the last report before a DIRECT lease is returned. The wait ends if the lease is
     * dropped: the report must then recall the leases of other mounts, which may in turn be waiting
     * for this return.
     */
    void beforeReturn(InodeId inode) {
        if (shared.file(inode) instanceof DirectFile file) {
            var reported = CompletableFuture.runAsync(() -> report(file), parts.waiters());
            try {
                var _ = CompletableFuture.anyOf(reported, file.dropped()).join();
            } catch (CompletionException e) {
                throw e.getCause() instanceof FsException failure ? failure : e;
            }
        }
    }

    /** Called when the mount has given up a shared lease without returning it. */
    void onDropped(InodeId inode) {
        if (shared.last(inode) instanceof DirectFile file && !file.isHeld()) {
            file.dropped().complete(null);
        }
    }

    /**
     * Sends the pending reports, and returns the leases that are no longer needed. Called about
     * every second.
     */
    void tick(LeaseReturns returns) {
        for (DirectFile file : shared.files()) {
            boolean isOpen =
                    parts.states().ifPresent(file.id()) instanceof FileState state
                            && state.handles.isOpen();
            if (file.isHeld() && (!isOpen || file.idleNs() > IDLE_NS)) {
                returns.giveBackDirect(file.id());
            } else if (file.isReporting()) {
                continue;
            } else if (file.isModified()) {
                parts.waiters().execute(() -> reportOrLog(file));
            } else if (!file.isHeld()) {
                file.dropped().complete(null);
                shared.remove(file);
            }
        }
    }

    private void reportOrLog(DirectFile file) {
        try {
            report(file);
        } catch (FsException e) {
            LOG.debug("{}: its modification time is sent later: {}", file.id(), e.getMessage());
        }
    }
}
