package org.keelfs.client.data;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.keelfs.client.data.RunSplitter.ChunkRun;
import org.keelfs.client.disk.CacheCount;
import org.keelfs.client.disk.CacheKey;
import org.keelfs.client.disk.CacheRequest;
import org.keelfs.client.disk.CachedChunks;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.ReadValues;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;

/** Applies the requests of {@code keelfs cache} to the chunks of a file. Thread-safe. */
public final class CacheControl {
    private final DataParts parts;
    private final DiskCache disk;

    CacheControl(DataParts parts, DiskCache disk) {
        this.parts = parts;
        this.disk = disk;
    }

    public DiskCache disk() {
        return disk;
    }

    /**
     * Handles a request, and waits for the nodes and the disk. The caller uses the file's lease.
     *
     * @throws IOException if the cache cannot do it
     */
    public CacheCount apply(InodeId inode, long size, CacheRequest request) throws IOException {
        long last = RunSplitter.sectorEnd(size);
        long end = Math.min(last, RunSplitter.sectorEnd(request.offset() + request.length()));
        RunSplitter splitter = parts.splitter();
        CacheCount count = CacheCount.NONE;
        for (ChunkRun where :
                splitter.split(RunSplitter.sectorOf(request.offset()), end, Integer.MAX_VALUE)) {
            var at = new ChunkPosition(inode, where.chunkIndex());
            boolean isLast =
                    where.run().end() == splitter.chunkSectors()
                            || splitter.sectorIn(at.index(), where.run().end()) == last;
            count = count.plus(applyRetrying(at, where.run(), isLast, request));
        }
        return count;
    }

    private CacheCount applyRetrying(
            ChunkPosition at, SectorRun run, boolean isLast, CacheRequest request)
            throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                return apply(at, run, isLast, request);
            } catch (RepackedException e) {
                if (attempt == RepackedException.ATTEMPTS_MAX) {
                    throw e;
                }
            }
        }
    }

    private CacheCount apply(ChunkPosition at, SectorRun run, boolean isLast, CacheRequest request)
            throws IOException {
        var want = ChunkIo.ChunkLookup.of(at.inode(), at.index(), ChunkIo.Use.READ);
        ChunkIo.LookupResult opened =
                parts.waits()
                        .await(parts.io().open(List.of(want)), parts.deadlines().next(), "layout")
                        .getFirst();
        boolean fetches = request.verb().fetches();
        CacheCount count = CacheCount.NONE;
        if (opened.chunk() instanceof OpenChunk chunk) {
            count =
                    disk.apply(
                            request,
                            CachedChunks.keysOf(chunk),
                            () -> parts.cached().count(chunk, run, fetches, this::await));
        }
        long pack = opened.pack();
        return pack == 0
                ? count
                : count.plus(
                        disk.apply(
                                request,
                                List.of(new CacheKey(true, pack)),
                                () ->
                                        parts.packs()
                                                .count(
                                                        at,
                                                        pack,
                                                        run.first(),
                                                        isLast ? Integer.MAX_VALUE : run.end(),
                                                        fetches)));
    }

    private ReadValues await(CompletableFuture<ReadValues> read) {
        return parts.waits().await(read, parts.deadlines().next(), "read for the disk cache");
    }
}
