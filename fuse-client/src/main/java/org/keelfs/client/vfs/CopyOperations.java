package org.keelfs.client.vfs;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeAccess.BothInodes;
import org.keelfs.client.inode.InodeAccess.BothStates;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.quota.Reservation;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.SetSharedCommand;

/**
 * Implements copy_file_range(2) and file clones. Whole chunks are copied by reference (decision
 * 0070), and everything else is read and written through this mount. Because one call may copy less
 * than requested, it uses only one of the two methods.
 */
final class CopyOperations {
    /** Bytes of one read and write. */
    private static final int COPY_BYTES = 1 << 20;

    /**
     * Minimum size at which a partial last chunk is cloned on its own. Below it, the clone and the
     * delay of the first write after it cost as much as a copy.
     */
    private static final long TAIL_BYTES_MIN = 16 << 20;

    /**
     * Number of attempts to clone while other local applications are writing. After that the data
     * is copied.
     */
    private static final int ATTEMPTS_MAX = 3;

    /**
     * Number of attempts to clone a whole file while its chunks are being healed, and the pause
     * between them.
     */
    private static final int MOVE_ATTEMPTS_MAX = 200;

    private static final long MOVE_PAUSE_NS = 50_000_000;

    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final MountQuotas quotas;
    private final InodeReader reader;
    private final FileOperations files;
    private final WriteBacks writeBacks;
    private final int chunkBytes;

    record Range(
            InodeId source, long from, InodeId target, long targetHandle, long to, long length) {
        Range first(long bytes) {
            return new Range(source, from, target, targetHandle, to, Math.min(length, bytes));
        }
    }

    private record WholeChunks(Range range, long source, long target, int count) {}

    CopyOperations(VfsParts parts, FileOperations files, WriteBacks writeBacks, int chunkBytes) {
        this.writer = parts.writer();
        this.cache = parts.cache();
        this.data = parts.data();
        this.states = parts.states();
        this.access = parts.access();
        this.quotas = parts.quotas();
        this.reader = parts.reader();
        this.files = files;
        this.writeBacks = writeBacks;
        this.chunkBytes = chunkBytes;
    }

    /** Returns the bytes copied: 0 at the end of the source. */
    long copyRange(Call call, Range asked) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        long headroom = FileSize.MAX_BYTES - asked.to;
        if (headroom <= 0) {
            throw new FsException(Errno.EFBIG);
        }
        Range range = asked.first(headroom);
        boolean apart = !range.source.equals(range.target);
        boolean aligned = (range.from - range.to) % chunkBytes == 0;
        if (!apart || !aligned || range.length < Math.min(chunkBytes, TAIL_BYTES_MIN)) {
            return copyBytes(call, range);
        }
        long into = range.from % chunkBytes;
        if (into != 0) {
            return copyBytes(call, range.first(chunkBytes - into));
        }
        long cloned = cloneIfAllowed(call, range);
        return cloned > 0 ? cloned : copyBytes(call, range);
    }

    /**
     * Makes an empty file a point-in-time clone of another file. One lease covers all steps, so
     * that no chunk of a shared device gets a writer before all chunks are frozen.
     *
     * @param first runs under the leases before the clone
     */
    void cloneFile(Call call, InodeId source, InodeId target, Consumer<BothInodes> first) {
        try (BothInodes both = access.useBoth(call, source, target, CopyOperations::modeFor)) {
            if (both == null) {
                throw new FsException(Errno.EBUSY, "other hosts use it: try again later");
            }
            first.accept(both);
            long size = both.source().attributes(call).size();
            for (Frozen part : freeze(source, size)) {
                long from = part.first * chunkBytes;
                var range =
                        new Range(source, from, target, Handles.NONE, from, size - from)
                                .first((long) part.count * chunkBytes);
                try (Reservation headroom = quotas.grow(call, both.target(), from + range.length)) {
                    cloneFrozen(
                            call,
                            new WholeChunks(range, part.first, part.first, part.count),
                            part.sectors,
                            headroom);
                    headroom.use();
                }
            }
        }
    }

    /** The chunks that one clone command covers, and the number of their sectors that hold data. */
    private record Frozen(long first, int count, long sectors) {}

    /** Gives all chunks of a file an epoch without a writer. */
    private List<Frozen> freeze(InodeId file, long size) {
        data.flush(file);
        var parts = new ArrayList<Frozen>();
        long chunks = FileSize.chunks(size, chunkBytes);
        for (long first = 0; first < chunks; first += CloneCommand.COUNT_MAX) {
            int count = (int) Math.min(CloneCommand.COUNT_MAX, chunks - first);
            parts.add(new Frozen(first, count, data.freeze(file, first, first + count)));
        }
        return parts;
    }

    /**
     * Clones frozen chunks, with retries because the server refuses a clone while a chunk is moving
     * to another node.
     */
    private void cloneFrozen(Call call, WholeChunks chunks, long sectors, Reservation headroom) {
        for (int attempt = 0; attempt < MOVE_ATTEMPTS_MAX; attempt++) {
            if (lockAndClone(call, chunks, sectors, headroom, () -> true) > 0) {
                return;
            }
            Poll.pause(Duration.ofNanos(MOVE_PAUSE_NS));
        }
        throw new FsException(Errno.EBUSY, "its chunks are being healed: try again later");
    }

    /**
     * Sets or clears a file's shared flag; see {@link SetSharedCommand}. The lease prevents new
     * SHARED epochs until the flag is cleared.
     */
    void setShared(Call call, InodeId inode, boolean shared) {
        try (InodeUse use = access.use(call, inode, modeFor(inode), false)) {
            Attributes now = use.attributes(call);
            long sectors =
                    shared
                            ? now.allocatedSectors()
                            : freeze(inode, now.size()).stream().mapToLong(Frozen::sectors).sum();
            IssuedCommand set =
                    writer.issue(call.caller(), new SetSharedCommand(inode, shared, sectors));
            try (NamespaceWriter.PendingChange _ = writer.change(List.of(inode))) {
                var _ = writer.submitOwned(call.job(), List.of(set)).getFirst().orThrow();
            }
            try (FileState state = access.lock(call, inode)) {
                if (!shared && state.ownedOrNull() instanceof OwnedFile file) {
                    file.sectors.onCounted(sectors);
                    writeBacks.sendLocked(state);
                }
            }
        }
    }

    private long copyBytes(Call call, Range range) {
        ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(COPY_BYTES, range.length));
        long copied = 0;
        while (copied < range.length) {
            buffer.clear().limit((int) Math.min(buffer.capacity(), range.length - copied));
            long from = range.from + copied;
            int count = files.read(call, range.source, Handles.NONE, from, buffer, false);
            if (count == 0) {
                break;
            }
            buffer.flip();
            try {
                long _ =
                        files.write(
                                call,
                                new FileOperations.Write(
                                        range.target,
                                        range.targetHandle,
                                        range.to + copied,
                                        buffer,
                                        0,
                                        call.mustKillSuidGid(),
                                        false));
            } catch (FsException e) {
                if (e.errno() != Errno.EDQUOT || copied == 0) {
                    throw e;
                }
                break;
            }

            copied += buffer.limit();
        }
        return copied;
    }

    /**
     * Clones a range, or returns 0 if the session is unprivileged and may only read the source,
     * because it then gets no WRITE lease on it.
     */
    private long cloneIfAllowed(Call call, Range range) {
        try {
            return !range.source.isInSnapshot()
                            && reader.isKnownRefused(call, range.source, Modes.WRITE)
                    ? 0
                    : clone(call, range);
        } catch (FsException e) {
            if (e.errno() != Errno.EACCES) {
                throw e;
            }
            return 0;
        }
    }

    /** Returns 0 when the bytes must be copied instead. */
    private long clone(Call call, Range range) {
        try (BothInodes both =
                access.useBoth(call, range.source, range.target, CopyOperations::modeFor)) {
            if (both == null) {
                return 0;
            }
            for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
                data.flush(range.source);
                data.flush(range.target);
                WholeChunks chunks = plan(range);
                if (chunks == null
                        || data.isInDoubt(range.source)
                        || data.isInDoubt(range.target)) {
                    return 0;
                }
                try (Reservation headroom =
                        quotas.grow(call, both.target(), range.to + chunks.range.length)) {
                    long cloned = clone(call, chunks, headroom);
                    if (cloned > 0) {
                        headroom.use();
                        return cloned;
                    }
                }
            }
            return 0;
        }
    }

    /**
     * Returns the lease mode that a clone needs on a file. Even the source needs WRITE: under READ
     * the command would queue behind requests of other mounts that are waiting for this very lease.
     * No command waits for a file in a snapshot.
     */
    private static LeaseMode modeFor(InodeId inode) {
        return inode.isInSnapshot() ? LeaseMode.READ : LeaseMode.WRITE;
    }

    /**
     * Selects what to clone: whole chunks, plus the source's partial last chunk if it becomes the
     * end of the target. Returns null if nothing can be cloned.
     */
    private @Nullable WholeChunks plan(Range range) {
        long size = sizeOf(range.source);
        long bytes = Math.min(range.length, size - range.from);
        bytes = Math.min(bytes, (long) CloneCommand.COUNT_MAX * chunkBytes);
        if (bytes <= 0) {
            return null;
        }
        long tail = bytes % chunkBytes;
        boolean ends = range.from + bytes == size && range.to + bytes >= sizeOf(range.target);
        boolean withTail = tail > 0 && ends && bytes >= TAIL_BYTES_MIN;
        long cloned = withTail ? bytes : bytes - tail;
        if (cloned == 0) {
            return null;
        }
        return new WholeChunks(
                range.first(cloned),
                range.from / chunkBytes,
                range.to / chunkBytes,
                Math.toIntExact(Math.ceilDiv(cloned, chunkBytes)));
    }

    private long sizeOf(InodeId inode) {
        FileState state = states.ifPresent(inode);
        OwnedFile file = state == null ? null : state.ownedOrNull();
        if (file != null) {
            return file.size();
        }
        var known = cache.inode(inode);
        return known == null ? 0 : known.attributes().size();
    }

    /** Freezes and clones the chunks. Returns 0 if an application has written in the meantime. */
    private long clone(Call call, WholeChunks chunks, Reservation headroom) {
        Range range = chunks.range;
        int writeBacksBefore = data.writeBacks(range.source);
        long sectors = data.freeze(range.source, chunks.source, chunks.source + chunks.count);
        return lockAndClone(
                call,
                chunks,
                sectors,
                headroom,
                () ->
                        !data.isDirty(range.source)
                                && !data.isDirty(range.target)
                                && data.writeBacks(range.source) == writeBacksBefore
                                && chunks.equals(plan(range)));
    }

    /**
     * Returns the number of bytes cloned, or 0.
     *
     * @param mayClone evaluated with both files locked, when no local application can write to them
     */
    private long lockAndClone(
            Call call,
            WholeChunks chunks,
            long sectors,
            Reservation headroom,
            BooleanSupplier mayClone) {
        try (BothStates both = access.lockBoth(call, chunks.range.source, chunks.range.target)) {
            return mayClone.getAsBoolean() ? cloneLocked(call, chunks, sectors, headroom, both) : 0;
        }
    }

    private long cloneLocked(
            Call call, WholeChunks chunks, long sectors, Reservation headroom, BothStates both) {
        FileState from = both.source();
        FileState to = both.target();
        files.beforeWrite(call, to, chunks.range.targetHandle);
        OwnedFile target = to.owned();
        long end = chunks.range.to + chunks.range.length;
        if (target.size() < chunks.range.to && target.trimBound() > target.size()) {
            // Trim only up to the replaced chunks: zeros in these chunks would overwrite the
            // clone later.
            data.trim(to.inode, target.size(), Math.min(target.trimBound(), chunks.range.to));
        }
        // Send both sizes first: the server compares them, and an old size arriving later would
        // undo the clone.
        writeBacks.sendLocked(from);
        writeBacks.sendLocked(to);
        long endChunk = chunks.target + chunks.count;
        // With a handle, the target may have a spare chunk, and counting gives that back.
        boolean hasNoChunk =
                chunks.range.targetHandle == Handles.NONE
                        && target.size() == 0
                        && target.trimBound() == 0;
        long before = hasNoChunk ? 0 : data.allocated(to.inode, chunks.target, endChunk);

        var _ = to.owned(); // A suspension may have broken the lease during the waits above.
        var clone =
                new CloneCommand(
                        from.inode,
                        to.inode,
                        chunks.source,
                        chunks.target,
                        chunks.count,
                        end,
                        sectors - before,
                        call.mustKillSuidGid());
        IssuedCommand issued =
                writer.issue(call.caller(), clone).checkingQuota(headroom.needsServer());
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(from.inode, to.inode))) {
            Attributes attributes;
            try {
                attributes =
                        writer.submitUninterruptibly(call.job(), List.of(issued), Call::answerEarly)
                                .getFirst()
                                .orThrow()
                                .inodeOrThrow();
            } catch (FsException e) {
                if (e.errno() == Errno.EAGAIN) {
                    return 0;
                }
                throw e;
            } finally {
                // The mount may have cached the old chunks, even after an error. It must forget
                // them before the size grows, or a concurrent read would see zeros.
                data.replaced(to.inode, chunks.target, endChunk);
            }
            target.sectors.onCloned(sectors - before);
            target.onCloned(attributes, FileSize.chunkEnd(endChunk - 1, chunkBytes));
        }
        writeBacks.note(to.inode);
        return chunks.range.length;
    }
}
