package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.IntConsumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.RunSplitter.ChunkRun;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.StaleChunkException;
import org.keelfs.model.Timestamp;

/**
 * Implements truncation, hole punching and trimming. It writes zeros into partially covered
 * sectors, and turns whole sectors into holes at the nodes. Thread-safe.
 */
final class RangeEraser {
    private static final int SECTOR = RunSplitter.SECTOR;

    private final DataParts parts;
    private final ChunkIo io;
    private final RunSplitter splitter;
    private final ChunkMap chunks;
    private final Fetcher fetcher;
    private final WriteBuffer writeBuffer;
    private final Semaphore dirtyPermits;

    RangeEraser(
            DataParts parts,
            ChunkMap chunks,
            Fetcher fetcher,
            WriteBuffer writeBuffer,
            Semaphore dirtyPermits) {
        this.parts = parts;
        this.io = parts.io();
        this.splitter = parts.splitter();
        this.chunks = chunks;
        this.fetcher = fetcher;
        this.writeBuffer = writeBuffer;
        this.dirtyPermits = dirtyPermits;
    }

    /** See {@link FileData#truncate}. */
    void truncate(FilePages file, long oldSize, long newSize, long deadlineNs) {
        if (newSize >= oldSize) {
            return;
        }
        long keptEnd = RunSplitter.sectorEnd(newSize);
        try {
            drop(file, keptEnd, Long.MAX_VALUE, deadlineNs);
        } finally {
            // Forget the chunks even after a failure, because the nodes would still accept writes
            // to them.
            long firstDropped = Math.ceilDiv(keptEnd, splitter.chunkSectors());
            io.forgetChunks(file.inode, firstDropped, Long.MAX_VALUE);
            resetStream(file);
            try (var _ = file.lock.hold()) {
                file.storedEnd.onTruncation(newSize);
            }
        }
    }

    /**
     * See {@link FileData#punch}.
     *
     * @param counted whether the inode's count of sectors includes those of the range
     */
    void punch(FilePages file, long from, long to, boolean counted, long deadlineNs) {
        if (from >= to) {
            return;
        }
        long firstWhole = RunSplitter.sectorEnd(from);
        long wholeEnd = RunSplitter.sectorOf(to);
        if (firstWhole > wholeEnd) {
            zeroPart(file, from, to, deadlineNs);
            return;
        }
        if (from % SECTOR != 0) {
            zeroPart(file, from, firstWhole * SECTOR, deadlineNs);
        }
        if (to % SECTOR != 0) {
            zeroPart(file, wholeEnd * SECTOR, to, deadlineNs);
        }
        if (firstWhole < wholeEnd) {
            drop(file, firstWhole, wholeEnd, deadlineNs);
            trim(file, firstWhole, wholeEnd, counted, deadlineNs);
            drop(file, firstWhole, wholeEnd, deadlineNs);
            resetStream(file);
        }
    }

    /**
     * See {@link FileData#replaced}. The layouts are forgotten first, so that dropping the sectors
     * afterwards invalidates any fetch that began earlier.
     */
    void replaced(FilePages file, long firstChunk, long endChunk, long deadlineNs) {
        file.onReplaced();
        io.forgetChunks(file.inode, firstChunk, endChunk);
        long from = splitter.sectorIn(firstChunk, 0);
        drop(file, from, splitter.sectorIn(endChunk, 0), deadlineNs);
        resetStream(file);
    }

    private static void resetStream(FilePages file) {
        try (var _ = file.lock.hold()) {
            file.stream.reset();
        }
    }

    /** Writes zeros into a part of one sector, unless the sector is a hole. */
    private void zeroPart(FilePages file, long from, long to, long deadlineNs) {
        if (from >= to) {
            return;
        }
        long sectorIndex = RunSplitter.sectorOf(from);
        while (!isHoleOrFetch(file, sectorIndex, deadlineNs)) {
            var zeros = ByteBuffer.allocate((int) (to - from));
            var outcome = writeBuffer.put(file, from, zeros, Long.MAX_VALUE, true, deadlineNs);
            if (outcome == WriteBuffer.Outcome.TAKEN) {
                return;
            }
            if (outcome == WriteBuffer.Outcome.GONE) {
                throw new FsException(Errno.ESTALE, "lease of " + file.inode + " went away");
            }
        }
    }

    /** Whether the sector is a hole. Fetches it if that is not known. */
    private boolean isHoleOrFetch(FilePages file, long sectorIndex, long deadlineNs) {
        for (; ; ) {
            try (var _ = file.lock.hold()) {
                if (file.gone) {
                    throw new FsException(Errno.ESTALE, "lease of " + file.inode + " went away");
                }
                if (file.isPresent(sectorIndex)) {
                    return file.block(sectorIndex).frame((int) (sectorIndex & 63))
                            == PageBlock.HOLE;
                }
            }
            fetcher.fetch(file, sectorIndex, sectorIndex + 1, deadlineNs);
        }
    }

    /** Drops sectors from memory after their transfers have ended. */
    private void drop(FilePages file, long from, long end, long deadlineNs) {
        for (; ; ) {
            List<FlushOp> onTheirWay = new ArrayList<>();
            var freed = new PageList(0);
            int cleaned = 0;
            try (var _ = file.lock.hold()) {
                for (FlushOp op : file.flushes) {
                    if (op.from < end && from < op.end()) {
                        onTheirWay.add(op);
                    }
                }
                if (onTheirWay.isEmpty()) {
                    cleaned = file.drop(from, end, freed);
                }
            }
            parts.cache().give(freed);
            dirtyPermits.release(cleaned);
            if (onTheirWay.isEmpty()) {
                return;
            }
            Flusher.awaitIdle(parts, onTheirWay, deadlineNs);
        }
    }

    /** Makes holes of whole sectors in existing chunks. */
    private void trim(FilePages file, long from, long end, boolean counted, long deadlineNs) {
        ChunkMap.Runs runs = chunks.runs(file.inode, from, end, deadlineNs);
        for (List<ChunkRun> some = runs.next(); !some.isEmpty(); some = runs.next()) {
            trimSome(file, some, counted, deadlineNs);
        }
    }

    private void trimSome(FilePages file, List<ChunkRun> runs, boolean counted, long deadlineNs) {
        IntConsumer onDoubt = counted ? file.doubtful::addAndGet : _ -> {};
        List<ChunkRun> left = runs;
        while (!left.isEmpty()) {
            List<ChunkLookup> wants =
                    left.stream()
                            .map(
                                    r ->
                                            ChunkLookup.of(
                                                    file.inode, r.chunkIndex(), ChunkIo.Use.CHANGE))
                            .toList();
            List<LookupResult> opened =
                    parts.openForWrites(wants).stream()
                            .map(each -> parts.waits().await(each, deadlineNs, "layouts"))
                            .toList();
            if (file.gone) {
                throw new FsException(Errno.EIO, "lease of " + file.inode + " went away");
            }
            var writes = new ArrayList<CompletableFuture<Integer>>();
            var written = new ArrayList<ChunkRun>();
            for (int i = 0; i < opened.size(); i++) {
                OpenChunk chunk = opened.get(i).chunk();
                if (chunk != null) {
                    Timestamp timestamp = io.nextTimestamp(chunk);
                    writes.add(io.write(chunk, left.get(i).run(), timestamp, null, onDoubt));
                    written.add(left.get(i));
                }
            }
            left = gather(file, writes, written, counted, deadlineNs);
        }
    }

    /** Waits for trims. Returns those that must be sent again in a new epoch. */
    private List<ChunkRun> gather(
            FilePages file,
            List<CompletableFuture<Integer>> writes,
            List<ChunkRun> runs,
            boolean counted,
            long deadlineNs) {
        var again = new ArrayList<ChunkRun>();
        for (int i = 0; i < writes.size(); i++) {
            try {
                int delta = parts.waits().await(writes.get(i), deadlineNs, "trim of " + file.inode);
                addDelta(file, counted ? delta : 0);
            } catch (FsException e) {
                if (!(e.getCause() instanceof StaleChunkException)) {
                    throw e;
                }
                again.add(runs.get(i));
            }
        }
        return again;
    }

    private static void addDelta(FilePages file, int delta) {
        try (var _ = file.lock.hold()) {
            file.allocatedDelta += delta;
        }
    }
}
