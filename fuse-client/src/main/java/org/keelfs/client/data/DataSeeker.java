package org.keelfs.client.data;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SectorRun;
import org.keelfs.register.StampRun;

/**
 * Implements SEEK_DATA and SEEK_HOLE, and counts allocated sectors. It combines the sectors stored
 * on the nodes with the dirty sectors in memory. Thread-safe.
 */
final class DataSeeker {
    /*
     * The dirty sectors are read first, and the nodes are queried afterwards, so that no sector is
     * missed: one that is written back in between was still dirty in the first step, and one that
     * was written back earlier is in the nodes' reply.
     */

    private final ChunkIo io;
    private final PackReader packs;
    private final Executor workers;
    private final Waits waits;
    private final RunSplitter splitter;
    private final ChunkMap chunks;

    DataSeeker(DataParts parts, ChunkMap chunks) {
        this.io = parts.io();
        this.packs = parts.packs();
        this.workers = parts.workers();
        this.waits = parts.waits();
        this.splitter = parts.splitter();
        this.chunks = chunks;
    }

    /** See {@link FileData#seek}. */
    long seek(FilePages file, long offset, long size, boolean data, long deadlineNs) {
        return offset >= size
                ? -1
                : RepackedException.retrying(
                        () -> new Seek(file, offset, size, deadlineNs).run(data));
    }

    /** One call. Confined to its thread. */
    private final class Seek {
        private final FilePages file;
        private final long offset;
        private final long firstSector;
        private final long lastSector;
        private final long deadlineNs;
        private final NavigableMap<Long, Long> dirty;

        /** Indexes of existing chunks that the search has not reached, ascending. */
        private final ArrayDeque<Long> found = new ArrayDeque<>();

        /** Whether the file has no further chunks after those found. */
        private boolean foundAll;

        Seek(FilePages file, long offset, long size, long deadlineNs) {
            this.file = file;
            this.offset = offset;
            this.firstSector = RunSplitter.sectorOf(offset);
            this.lastSector = RunSplitter.sectorOf(size - 1);
            this.deadlineNs = deadlineNs;
            this.dirty = file.dirtyFrom(firstSector);
        }

        long run(boolean data) {
            long last = splitter.chunkIndex(lastSector);
            for (long index = splitter.chunkIndex(firstSector); index <= last; index++) {
                long next = nextChunk(index);
                if (!data && next > index) {
                    return offsetOf(splitter.sectorIn(index, 0));
                }
                if (next > last) {
                    return -1;
                }
                long sectorIndex = sectorIn(next, data);
                if (sectorIndex >= 0) {
                    return sectorIndex > lastSector ? -1 : offsetOf(sectorIndex);
                }
                index = next;
            }
            return -1;
        }

        private long offsetOf(long sectorIndex) {
            return Math.max(offset, sectorIndex << RunSplitter.SECTOR_SHIFT);
        }

        /**
         * Returns the index of the first sector in a chunk that has data (or, if {@code data} is
         * false, that is a hole), or -1 if there is none.
         */
        private long sectorIn(long index, boolean data) {
            LookupResult opened =
                    open(file, List.of(index), ChunkIo.Use.READ, deadlineNs).getFirst();
            BitSet map = map(new ChunkPosition(file.inode, index), opened, dirty, deadlineNs);
            long base = splitter.sectorIn(index, 0);
            int from = (int) Math.max(0, firstSector - base);
            int at = data ? map.nextSetBit(from) : map.nextClearBit(from);
            return at >= 0 && at < splitter.chunkSectors() ? base + at : -1;
        }

        /**
         * The first existing chunk from this index on, including chunks that dirty sectors will
         * create. A very large number when there is none.
         */
        private long nextChunk(long index) {
            Long block = dirty.ceilingKey(splitter.sectorIn(index, 0) >> PageBlock.SHIFT);
            long written =
                    block == null ? Long.MAX_VALUE : splitter.chunkIndex(block << PageBlock.SHIFT);
            if (written == index || isKnown(index)) {
                return index;
            }
            return Math.min(written, nextStored(index));
        }

        private boolean isKnown(long index) {
            LookupResult known = io.known(file.inode, index, ChunkIo.Use.READ);
            return known != null && !known.equals(LookupResult.ABSENT);
        }

        private long nextStored(long index) {
            while (!found.isEmpty() && found.getFirst() < index) {
                found.removeFirst();
            }
            if (found.isEmpty() && !foundAll) {
                found.addAll(chunks.find(file.inode, index, deadlineNs));
                foundAll = found.size() < ChunkMap.CHUNKS_MAX;
            }
            return found.isEmpty() ? Long.MAX_VALUE : found.getFirst();
        }
    }

    private List<LookupResult> open(
            FilePages file, List<Long> indexes, ChunkIo.Use use, long deadlineNs) {
        List<ChunkLookup> wants =
                indexes.stream().map(i -> ChunkLookup.of(file.inode, i, use)).toList();
        return waits.await(io.open(wants), deadlineNs, "layouts");
    }

    /** Number of sectors with data in these chunks. Opens the chunks for this use. */
    long allocated(FilePages file, long first, long end, ChunkIo.Use use, long deadlineNs) {
        return RepackedException.retrying(() -> count(file, first, end, use, deadlineNs));
    }

    private long count(FilePages file, long first, long end, ChunkIo.Use use, long deadlineNs) {
        long count = 0;
        NavigableMap<Long, Long> dirty = file.dirtyFrom(splitter.sectorIn(first, 0));
        for (long from = first; from < end; from += ChunkMap.CHUNKS_MAX) {
            List<Long> indexes = new ArrayList<>();
            for (long i = from; i < Math.min(end, from + ChunkMap.CHUNKS_MAX); i++) {
                indexes.add(i);
            }
            List<LookupResult> opened = open(file, indexes, use, deadlineNs);
            for (int i = 0; i < opened.size(); i++) {
                count +=
                        map(
                                        new ChunkPosition(file.inode, from + i),
                                        opened.get(i),
                                        dirty,
                                        deadlineNs)
                                .cardinality();
            }
        }
        return count;
    }

    /** One bit for each sector of the chunk, set when the sector has data. */
    private BitSet map(
            ChunkPosition at,
            LookupResult opened,
            NavigableMap<Long, Long> dirty,
            long deadlineNs) {
        BitSet map =
                opened.pack() == 0
                        ? new BitSet(splitter.chunkSectors())
                        : waits.await(
                                CompletableFuture.supplyAsync(
                                        () -> packs.data(at, opened.pack()), workers),
                                deadlineNs,
                                "map of a pack");
        OpenChunk chunk = opened.chunk();
        if (chunk != null) {
            var range = new SectorRun(0, splitter.chunkSectors());
            for (StampRun stamp :
                    waits.await(io.stamps(chunk, range), deadlineNs, "map of " + chunk.id())) {
                map.set(stamp.run().first(), stamp.run().end(), !stamp.hole());
            }
        }
        overlay(dirty, splitter.sectorIn(at.index(), 0), map);
        return map;
    }

    private void overlay(NavigableMap<Long, Long> dirty, long base, BitSet map) {
        long end = base + splitter.chunkSectors();
        var inChunk = dirty.subMap(base >> PageBlock.SHIFT, end >> PageBlock.SHIFT);
        inChunk.forEach(
                (number, sectors) -> {
                    int at = (int) ((number << PageBlock.SHIFT) - base);
                    for (long left = sectors; left != 0; left &= left - 1) {
                        map.set(at + Long.numberOfTrailingZeros(left));
                    }
                });
    }
}
