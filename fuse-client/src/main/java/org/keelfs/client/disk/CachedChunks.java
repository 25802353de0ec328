package org.keelfs.client.disk;

import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Futures;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.ReadValues;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ChunkVersion;
import org.keelfs.register.Digest;
import org.keelfs.register.KnownStamps;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;

/**
 * Reads replicated chunks through the disk cache, if the mount has one (R14). The result has the
 * current timestamps, as that of {@link ChunkIo#read} does. The caller checks the tags.
 * Thread-safe.
 */
public final class CachedChunks {
    /** A chunk that this mount keeps changing is neither looked up nor stored. */
    private static final long QUIET_NS = TimeUnit.SECONDS.toNanos(2);

    /** Timestamps are requested for whole blocks of this many sectors. */
    private static final int BLOCK_SECTORS = 256;

    private static final int NEAR_SECTORS = 8;

    /** Each takes up to 15 kB of heap. */
    private static final int VERSIONS_MAX = 1_024;

    private final ChunkIo io;
    private final @Nullable DiskCache cache;
    private final StampLists lists;
    private final Map<ChunkVersion, KnownStamps> versions =
            Collections.synchronizedMap(BoundedMap.lru(VERSIONS_MAX));

    public CachedChunks(ChunkIo io, @Nullable DiskCache cache, VolumeKeys keys) {
        this.io = io;
        this.cache = cache;
        this.lists = new StampLists(keys);
    }

    /** Reads a run, and asks the nodes only for what the disk lacks. Never waits. */
    public CompletableFuture<ReadValues> read(OpenChunk chunk, SectorRun run) {
        return !chunk.wasWrittenWithin(QUIET_NS) && begin(chunk, run) instanceof Lookup lookup
                ? lookup.read()
                : io.read(chunk, run, List.of());
    }

    /**
     * Reads a run from the nodes after a sector had a wrong tag. The cache has the same bad bytes,
     * whether they came from it or from a node.
     */
    public CompletableFuture<ReadValues> readAgain(
            OpenChunk chunk, SectorRun run, List<NodeId> avoid, boolean wasCached) {
        if (cache != null) {
            cache.forget(keyOf(chunk), run, wasCached);
        }
        return begin(chunk, run) instanceof Lookup lookup
                ? lookup.fromNodes(run, avoid)
                : io.read(chunk, run, avoid);
    }

    /**
     * Counts the cached sectors of a run, and fetches the others if asked. Waits.
     *
     * @param await waits for the nodes
     */
    public CacheCount count(OpenChunk chunk, SectorRun run, boolean fetches, Awaiter await)
            throws IOException {
        return begin(chunk, run) instanceof Lookup lookup
                ? lookup.count(fetches, await)
                : CacheCount.ofSectors(run.count(), 0);
    }

    /** Waits for a read from the nodes, and throws its failure. */
    public interface Awaiter {
        ReadValues await(CompletableFuture<ReadValues> read);
    }

    private static CacheKey keyOf(OpenChunk chunk) {
        return new CacheKey(false, chunk.id().value());
    }

    /** The chunk's own file, and for a copy that of its first origin, which no longer changes. */
    public static List<CacheKey> keysOf(OpenChunk chunk) {
        return Stream.of(keyOf(chunk), new CacheKey(false, chunk.keyId())).distinct().toList();
    }

    private @Nullable Lookup begin(OpenChunk chunk, SectorRun run) {
        return cache != null && io.version(chunk) instanceof ChunkVersion version
                ? new Lookup(cache, chunk, version, run)
                : null;
    }

    private static List<StampRun> stampsOf(List<ValueRun> values) {
        return values.stream()
                .map(value -> new StampRun(value.run(), value.timestamp(), value.isHole()))
                .toList();
    }

    private static int sectorsOf(List<StampRun> stamps) {
        return stamps.stream().mapToInt(stamp -> stamp.hole() ? 0 : stamp.run().count()).sum();
    }

    /** The sectors with data that the disk lacks, or has with another timestamp. */
    private static BitSet missing(List<StampRun> stamps, StoredRun stored) {
        var missing = new BitSet();
        for (StampRun stamp : stamps) {
            if (!stamp.hole()) {
                missing.or(stored.missing(stamp.run(), stamp.timestamp()));
            }
        }
        return missing;
    }

    /** The runs that cover these sectors. Those that lie close together share a request. */
    private static List<SectorRun> gaps(BitSet sectors) {
        var gaps = new ArrayList<SectorRun>();
        for (int first = sectors.nextSetBit(0); first >= 0; ) {
            int end = sectors.nextClearBit(first);
            boolean joins = !gaps.isEmpty() && first - gaps.getLast().end() < NEAR_SECTORS;
            gaps.add(SectorRun.between(joins ? gaps.removeLast().first() : first, end));
            first = sectors.nextSetBit(end);
        }
        return gaps;
    }

    /** One run of one version of a chunk. */
    private final class Lookup {
        private final DiskCache disk;
        private final OpenChunk chunk;
        private final CacheKey key;
        private final ChunkVersion version;
        private final KnownStamps known;
        private final SectorRun run;

        Lookup(DiskCache disk, OpenChunk chunk, ChunkVersion version, SectorRun run) {
            this.disk = disk;
            this.chunk = chunk;
            this.key = keyOf(chunk);
            this.version = version;
            this.known = versions.computeIfAbsent(version, KnownStamps::new);
            this.run = run;
        }

        private boolean isCurrent() {
            return version.equals(io.version(chunk));
        }

        CompletableFuture<ReadValues> read() {
            return disk.load(keysOf(chunk), run, true)
                    .thenCompose(
                            stored -> stored == null ? fromNodes(run, List.of()) : read(stored));
        }

        private CompletableFuture<ReadValues> read(StoredRun stored) {
            return stamps(stored, !stored.isEmpty(), !stored.isEmpty())
                    .thenCompose(
                            stamps ->
                                    stamps == null
                                            ? fromNodes(run, List.of())
                                            : join(stamps, stored))
                    .whenComplete((_, _) -> stored.release());
        }

        /** The current timestamps of the run, or null if they cannot be had cheaply. */
        private CompletableFuture<@Nullable List<StampRun>> stamps(
                @Nullable StoredRun stored, boolean mayAsk, boolean mayStore) {
            if (stored != null
                    && known.within(run) == null
                    && version.digest() instanceof Digest digest
                    && stored.list().length > 0
                    && lists.decrypt(key, digest, stored.list()) instanceof List<StampRun> all) {
                var _ = known.learn(run, all);
            }
            List<StampRun> stamps = known.within(run);
            if (stamps != null || !mayAsk) {
                return CompletableFuture.completedFuture(stamps);
            }
            var blocks =
                    SectorRun.between(
                            run.first() / BLOCK_SECTORS * BLOCK_SECTORS,
                            Math.ceilDiv(run.end(), BLOCK_SECTORS) * BLOCK_SECTORS);
            return io.tryStamps(chunk, blocks)
                    .<@Nullable List<StampRun>>thenApply(
                            found -> {
                                if (found == null || !isCurrent()) {
                                    return null;
                                }
                                if (learn(blocks, found) instanceof Supplier<byte[]> list
                                        && mayStore) {
                                    disk.store(
                                            new DiskCache.Sectors(key, List.of(), _ -> {}, list));
                                }
                                return StampMap.of(found).within(run);
                            });
        }

        /** Returns the list for the disk, if the timestamps are whole now. */
        private @Nullable Supplier<byte[]> learn(SectorRun range, List<StampRun> stamps) {
            return known.learn(range, stamps) instanceof List<StampRun> all
                            && version.digest() instanceof Digest digest
                    ? () -> lists.encrypt(key, digest, all)
                    : null;
        }

        /** Reads the missing sectors from the nodes, and the rest from the disk. */
        private CompletableFuture<ReadValues> join(List<StampRun> stamps, StoredRun stored) {
            BitSet missing = missing(stamps, stored);
            if (!missing.isEmpty() && missing.cardinality() == sectorsOf(stamps)) {
                return fromNodes(run, List.of());
            }
            List<SectorRun> gaps = gaps(missing);
            List<CompletableFuture<ReadValues>> reads =
                    gaps.stream().map(gap -> fromNodes(gap, List.of())).toList();
            Runnable release =
                    () ->
                            reads.stream()
                                    .filter(read -> !read.isCompletedExceptionally())
                                    .forEach(read -> read.join().release());
            return Futures.all(reads)
                    .whenComplete(
                            (fetched, _) -> {
                                if (fetched == null) {
                                    release.run();
                                }
                            })
                    .thenCompose(
                            fetched -> {
                                var values = new ArrayList<ValueRun>();
                                int at = run.first();
                                int fetchedSectors = 0;
                                for (int i = 0; i < gaps.size(); i++) {
                                    values.addAll(cut(stamps, at, gaps.get(i).first(), stored));
                                    values.addAll(fetched.get(i).values());
                                    fetchedSectors += sectorsOf(stampsOf(fetched.get(i).values()));
                                    at = gaps.get(i).end();
                                }
                                values.addAll(cut(stamps, at, run.end(), stored));
                                return hit(values, stored, fetchedSectors, release);
                            });
        }

        private List<ValueRun> cut(List<StampRun> stamps, int first, int end, StoredRun stored) {
            var values = new ArrayList<ValueRun>();
            for (StampRun stamp : stamps) {
                int from = Math.max(first, stamp.run().first());
                int count = Math.min(end, stamp.run().end()) - from;
                if (count > 0) {
                    values.add(
                            new ValueRun(
                                    new SectorRun(from, count),
                                    stamp.timestamp(),
                                    stamp.hole()
                                            ? null
                                            : stored.bytes().sectors(from - run.first(), count)));
                }
            }
            return values;
        }

        /** The values count only if the lease and the version have lasted until now. */
        private CompletableFuture<ReadValues> hit(
                List<ValueRun> values,
                StoredRun stored,
                int fetchedSectors,
                Runnable releaseFetched) {
            if (!isCurrent()) {
                releaseFetched.run();
                return io.read(chunk, run, List.of());
            }
            disk.onRead(sectorsOf(stampsOf(values)) - fetchedSectors, 0);
            PayloadBuffer bytes = stored.bytes().retain();
            return CompletableFuture.completedFuture(
                    ReadValues.cached(
                            chunk,
                            values,
                            () -> {
                                bytes.release();
                                releaseFetched.run();
                            }));
        }

        CompletableFuture<ReadValues> fromNodes(SectorRun part, List<NodeId> avoid) {
            return io.read(chunk, part, avoid)
                    .thenApply(
                            read -> {
                                disk.onRead(0, sectorsOf(stampsOf(read.values())));
                                if (toStore(part, read) instanceof DiskCache.Sectors sectors) {
                                    disk.store(sectors);
                                }
                                return read;
                            });
        }

        /** Returns null if the values may be of a later version, or even of a copy of the chunk. */
        private DiskCache.@Nullable Sectors toStore(SectorRun part, ReadValues read) {
            if (!isCurrent()) {
                return null;
            }
            List<StampRun> stamps = stampsOf(read.values());
            Supplier<byte[]> list = learn(part, stamps);
            if (list == null && sectorsOf(stamps) == 0) {
                return null;
            }
            return new DiskCache.Sectors(
                    key,
                    stamps,
                    copy -> {
                        for (ValueRun value : read.values()) {
                            if (value.payload() instanceof PayloadBuffer bytes) {
                                copy.put(bytes.bytes());
                            }
                        }
                    },
                    list);
        }

        CacheCount count(boolean fetches, Awaiter awaiter) throws IOException {
            StoredRun stored = disk.load(keysOf(chunk), run, false).join();
            boolean hasSome = stored != null && !stored.isEmpty();
            List<StampRun> stamps = stamps(stored, !fetches || hasSome, hasSome).join();
            var missing = new BitSet();
            if (stamps == null) {
                missing.set(run.first(), run.end());
            } else if (stored == null) {
                stamps.forEach(
                        stamp ->
                                missing.set(stamp.run().first(), stamp.run().end(), !stamp.hole()));
            } else {
                missing.or(missing(stamps, stored));
            }
            int cached = stamps == null ? 0 : sectorsOf(stamps) - missing.cardinality();
            if (!fetches) {
                return CacheCount.ofSectors(cached + missing.cardinality(), cached);
            }
            int data = cached;
            for (SectorRun gap : gaps(missing)) {
                for (int first = gap.first(); first < gap.end(); first += BLOCK_SECTORS) {
                    data +=
                            fetch(
                                    SectorRun.between(
                                            first, Math.min(gap.end(), first + BLOCK_SECTORS)),
                                    missing,
                                    awaiter);
                }
            }
            return CacheCount.ofSectors(data, isCurrent() ? data : 0);
        }

        /** Stores a part, and returns how many of its missing sectors have data. */
        private int fetch(SectorRun part, BitSet missing, Awaiter awaiter) throws IOException {
            ReadValues read = awaiter.await(io.read(chunk, part, List.of()));
            try {
                if (toStore(part, read) instanceof DiskCache.Sectors sectors) {
                    disk.storeNow(sectors);
                }
                return read.values().stream()
                        .filter(value -> !value.isHole())
                        .mapToInt(
                                value ->
                                        missing.get(value.run().first(), value.run().end())
                                                .cardinality())
                        .sum();
            } finally {
                read.release();
            }
        }
    }
}
