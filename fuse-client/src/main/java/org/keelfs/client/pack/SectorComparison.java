package org.keelfs.client.pack;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.keelfs.client.api.Call;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.client.quorum.ChunkMapPage;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;

/**
 * Finds the sectors that may differ between two files in snapshots, without reading their data
 * (DESIGN, "Export and import"). An instance serves one comparison.
 */
public final class SectorComparison {
    /**
     * Chunks per page of the chunk maps. An equal page is skipped, and all chunks of any other page
     * are opened.
     */
    private static final int PAGE_CHUNKS = 64;

    private static final int SECTOR = SectorRun.SECTOR_BYTES;

    private final ChunkIo io;
    private final PackedFiles files;
    private final Call call;
    private final InodeId older;
    private final InodeId newer;
    private final long bytes;
    private final SectorRun wholeChunk;
    private final List<ChangedRange> changes = new ArrayList<>();
    private boolean sharesData;

    /**
     * Bytes that may differ.
     *
     * @param isHole whether the newer file has a hole there
     */
    public record ChangedRange(long offset, long length, boolean isHole) {}

    /** The write or the pack from which a sector has its bytes. Equal origins mean equal bytes. */
    private record SectorOrigin(long keyId, Timestamp timestamp, long pack) {
        static final SectorOrigin HOLE = new SectorOrigin(0, Timestamp.ZERO, 0);

        static SectorOrigin of(LookupResult position, StampRun stamp) {
            if (position.chunk() instanceof OpenChunk chunk
                    && !stamp.timestamp().equals(Timestamp.ZERO)) {
                return stamp.hole() ? HOLE : new SectorOrigin(chunk.keyId(), stamp.timestamp(), 0);
            }
            return new SectorOrigin(0, Timestamp.ZERO, position.pack());
        }
    }

    SectorComparison(ChunkMapComparison maps, Call call, InodeId older, InodeId newer, long bytes) {
        this.io = maps.io();
        this.files = maps.files();
        this.call = call;
        this.older = older;
        this.newer = newer;
        this.bytes = bytes;
        this.wholeChunk = new SectorRun(0, io.fragments().config().chunkSectors());
    }

    /** See {@link ChunkMapComparison#changedRanges}. */
    Optional<List<ChangedRange>> run(int rangesMax) {
        long chunks = Math.ceilDiv(bytes, (long) wholeChunk.count() * SECTOR);
        for (long first = 0; first < chunks; ) {
            ChunkMapPage then = page(older, first);
            ChunkMapPage now = page(newer, first);
            long end = Math.min(chunks, Math.min(endOf(then), endOf(now)));
            var indexes = new TreeSet<>(then.indexes());
            indexes.addAll(now.indexes());
            indexes.tailSet(end).clear();
            if (then.equals(now)) {
                sharesData |= !indexes.isEmpty();
            } else if (!indexes.isEmpty()) {
                compareChunks(List.copyOf(indexes));
            }
            if (changes.size() > rangesMax) {
                return Optional.empty();
            }
            first = end;
        }
        return sharesData ? Optional.of(changes) : Optional.empty();
    }

    /** The index up to which a page lists all chunks. */
    private static long endOf(ChunkMapPage page) {
        return page.indexes().size() < PAGE_CHUNKS ? Long.MAX_VALUE : page.indexes().getLast() + 1;
    }

    private void compareChunks(List<Long> indexes) {
        List<LookupResult> then = open(older, indexes);
        List<LookupResult> now = open(newer, indexes);
        for (int i = 0; i < indexes.size(); i++) {
            compareChunk(indexes.get(i), then.get(i), now.get(i));
        }
    }

    private void compareChunk(long index, LookupResult then, LookupResult now) {
        if (then.chunk() instanceof OpenChunk one
                && now.chunk() instanceof OpenChunk other
                && one.id().equals(other.id())) {
            sharesData = true;
            return;
        }
        StampMap olderStamps = stamps(older, then);
        long firstSector = index * wholeChunk.count();
        for (StampRun newStamp : stamps(newer, now).cover(wholeChunk)) {
            SectorOrigin origin = SectorOrigin.of(now, newStamp);
            boolean isHole = origin.equals(SectorOrigin.HOLE);
            for (StampRun oldStamp : olderStamps.cover(newStamp.run())) {
                long offset = (firstSector + oldStamp.run().first()) * SECTOR;
                long length = Math.min((long) oldStamp.run().count() * SECTOR, bytes - offset);
                if (length <= 0) {
                    return;
                }
                if (origin.equals(SectorOrigin.of(then, oldStamp))) {
                    sharesData |= !isHole;
                } else {
                    add(offset, length, isHole);
                }
            }
        }
    }

    private ChunkMapPage page(InodeId file, long first) {
        return ask(file, id -> io.find(id, first, PAGE_CHUNKS));
    }

    private List<LookupResult> open(InodeId file, List<Long> indexes) {
        return ask(
                file,
                id ->
                        io.open(
                                indexes.stream()
                                        .map(at -> ChunkLookup.of(id, at, ChunkIo.Use.READ))
                                        .toList()));
    }

    private StampMap stamps(InodeId file, LookupResult position) {
        return position.chunk() instanceof OpenChunk chunk
                ? StampMap.of(ask(file, _ -> io.stamps(chunk, wholeChunk)))
                : new StampMap();
    }

    /** Holds the lease only for one query, because a thread may not wait for a second lease. */
    private <T> T ask(InodeId file, Function<InodeId, CompletableFuture<T>> query) {
        return files.underLease(call, file, id -> PackParts.await(query.apply(id)));
    }

    private void add(long offset, long length, boolean isHole) {
        long from = offset;
        if (!changes.isEmpty()
                && changes.getLast().isHole == isHole
                && changes.getLast().offset + changes.getLast().length == offset) {
            from = changes.removeLast().offset;
        }
        changes.add(new ChangedRange(from, offset + length - from, isHole));
    }
}
