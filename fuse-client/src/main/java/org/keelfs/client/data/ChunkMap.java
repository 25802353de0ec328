package org.keelfs.client.data;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.client.data.RunSplitter.ChunkRun;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.model.InodeId;

/**
 * Finds the chunks that exist in a file, so that operations on a sparse file need not make a call
 * for every chunk index. A file can span 2^43 chunks. Thread-safe.
 */
final class ChunkMap {
    /** The maximum number of chunks whose indexes or layouts are requested in one call. */
    static final int CHUNKS_MAX = 256;

    private final ChunkIo io;
    private final Waits waits;
    private final RunSplitter splitter;

    ChunkMap(DataParts parts) {
        this.io = parts.io();
        this.waits = parts.waits();
        this.splitter = parts.splitter();
    }

    /**
     * Returns at most {@link #CHUNKS_MAX} indexes of existing chunks, starting at this one. A
     * shorter list means that the file has no further chunks.
     */
    List<Long> find(InodeId inode, long fromIndex, long deadlineNs) {
        return waits.await(io.find(inode, fromIndex, CHUNKS_MAX), deadlineNs, "map of " + inode)
                .indexes();
    }

    /**
     * Iterates in ascending order over those parts of the sector range {@code [from, end)} that may
     * lie in existing chunks.
     */
    Runs runs(InodeId inode, long from, long end, long deadlineNs) {
        return new Runs(inode, from, end, deadlineNs);
    }

    /** Confined to one thread. */
    final class Runs {
        private final InodeId inode;
        private final long end;
        private final long deadlineNs;

        /** Everything before this sector index has been returned. */
        private long from;

        private Runs(InodeId inode, long from, long end, long deadlineNs) {
            this.inode = inode;
            this.from = from;
            this.end = end;
            this.deadlineNs = deadlineNs;
        }

        /** Runs of at most {@link #CHUNKS_MAX} chunks. Empty at the end. */
        List<ChunkRun> next() {
            if (from >= end) {
                return List.of();
            }
            long last = splitter.chunkIndex(end - 1);
            if (last - splitter.chunkIndex(from) < CHUNKS_MAX) {
                // The layouts of these chunks cost one call, or none when they are known.
                List<ChunkRun> rest = splitter.split(from, end, Integer.MAX_VALUE);
                from = end;
                return rest;
            }
            List<Long> indexes = find(inode, splitter.chunkIndex(from), deadlineNs);
            List<ChunkRun> runs = new ArrayList<>(indexes.size());
            for (long index : indexes) {
                if (index <= last) {
                    long first = Math.max(from, splitter.sectorIn(index, 0));
                    long behind = Math.min(end, splitter.sectorIn(index + 1, 0));
                    runs.addAll(splitter.split(first, behind, Integer.MAX_VALUE));
                }
            }
            boolean isLast = indexes.size() < CHUNKS_MAX || indexes.getLast() >= last;
            from = isLast ? end : splitter.sectorIn(indexes.getLast() + 1, 0);
            return runs;
        }
    }
}
