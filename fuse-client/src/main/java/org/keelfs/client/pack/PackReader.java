package org.keelfs.client.pack;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.BitSet;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.disk.CacheCount;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.Sha256;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SectorRun;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * Reads sectors from erasure-coded chunks (packs). It keeps a cache of open packs, locates the
 * requested sectors through a pack's index, and decompresses them. Thread-safe. Failures are {@link
 * FsException}s; a {@link RepackedException} tells the caller to fetch a new layout.
 */
public final class PackReader {
    /** Maximum number of cached open packs, each of which takes up to 20 kB of heap. */
    private static final int OPEN_MAX = 512;

    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int BLOCK = PackIndex.BLOCK_SECTORS;

    /** Sectors of the chunk for one read of the stream: 1 MiB. */
    private static final int PIECE_SECTORS = 256;

    /** Takes plain sectors, in ascending order. */
    public interface SectorSink {
        /**
         * Receives one sector.
         *
         * @param plain contains the 4,096 bytes at {@code from}, and is valid only during this call
         */
        void accept(int sector, ByteBuffer plain, int from);
    }

    private record PackAt(ChunkPosition at, long pack) {}

    private final ChunkIo io;
    private final PackParts parts;

    /** Guarded by itself. The first reader opens a pack, and the others wait for it. */
    private final Map<PackAt, CompletableFuture<OpenPack>> open = BoundedMap.lru(OPEN_MAX);

    /**
     * Creates a reader without open packs.
     *
     * @param workers starts a virtual thread for each task
     */
    public PackReader(ChunkIo io, VolumeKeys keys, Executor workers) {
        this(io, keys, workers, null);
    }

    /** Creates a reader that uses the disk cache, unless that is null. */
    public PackReader(ChunkIo io, VolumeKeys keys, Executor workers, @Nullable DiskCache disk) {
        this.io = io;
        this.parts = new PackParts(io.fragments(), keys, new SectorCipher(), workers, disk);
    }

    PackParts parts() {
        return parts;
    }

    /** The pack that a layout has named for this position, with its index. */
    OpenPack open(ChunkPosition at, long pack) {
        var key = new PackAt(at, pack);
        CompletableFuture<OpenPack> opening;
        synchronized (open) {
            opening = open.get(key);
            if (opening == null || opening.isCompletedExceptionally()) {
                opening =
                        CompletableFuture.supplyAsync(
                                () -> new OpenPack(parts, grant(key), () -> grant(key)),
                                parts.workers());
                open.put(key, opening);
            }
        }
        return PackParts.await(opening);
    }

    private PackGrant grant(PackAt key) {
        PackGrant grant = PackParts.await(parts.io().server().openPack(key.at, key.pack));
        if (grant.getErrno() == Errno.ESTALE.number()) {
            io.forgetPack(key.at, key.pack);
            throw new RepackedException();
        }
        return granted(grant);
    }

    static PackGrant granted(PackGrant grant) {
        if (grant.getErrno() != 0) {
            throw new FsException(Errno.of(grant.getErrno()), grant.getMessage());
        }
        return grant;
    }

    /** The sectors of the pack that have data, in a new set. */
    public BitSet data(ChunkPosition at, long pack) {
        return open(at, pack).index().data();
    }

    /**
     * Counts how many of these sectors of the pack's stream are in the disk cache, and fetches the
     * others if asked.
     */
    public CacheCount count(ChunkPosition at, long pack, int first, int end, boolean fetches)
            throws IOException {
        OpenPack opened = open(at, pack);
        var cached = new CachedStream(opened, Objects.requireNonNull(parts.disk()), true);
        int stop = Math.min(end, opened.row().form().stripes().streamSectors());
        CacheCount count = CacheCount.NONE;
        for (int from = first; from < stop; from += PIECE_SECTORS) {
            var run = SectorRun.between(from, Math.min(stop, from + PIECE_SECTORS));
            int missing = cached.countMissing(run);
            if (fetches && missing > 0) {
                try (Arena arena = Arena.ofConfined()) {
                    new StripeReader(opened, StripeReader.ANY, cached)
                            .read(run, arena.allocate((long) run.count() * SECTOR).asByteBuffer());
                } catch (UncheckedIOException e) {
                    throw new IOException(e.getMessage(), e);
                }
                missing = 0;
            }
            count = count.plus(CacheCount.ofSectors(run.count(), run.count() - missing));
        }
        return count;
    }

    /** Passes those of the requested sectors that have data to the sink. The others are holes. */
    public void read(ChunkPosition at, long pack, BitSet wanted, SectorSink sink) {
        if (!wanted.isEmpty()) {
            OpenPack opened = open(at, pack);
            read(new StripeReader(opened, StripeReader.ANY), opened.index(), wanted, sink);
        }
    }

    private static void read(StripeReader stream, PackIndex index, BitSet wanted, SectorSink sink) {
        BitSet left = index.data();
        left.and(wanted);
        if (left.isEmpty()) {
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            int most = Math.min(PIECE_SECTORS, left.length() - left.nextSetBit(0)) + 2 * BLOCK;
            ByteBuffer stored = arena.allocate((long) most * SECTOR).asByteBuffer();
            ByteBuffer block = arena.allocate((long) BLOCK * SECTOR).asByteBuffer();
            for (int first = left.nextSetBit(0); first >= 0; ) {
                int last = left.previousSetBit(first + PIECE_SECTORS - 1);
                var run =
                        SectorRun.between(index.placeOf(first).first(), index.placeOf(last).end());
                FsException.require(
                        run.count() <= most, Errno.EIO, "a block of a pack is too long");
                stream.read(run, stored);
                for (int unpacked = -1;
                        first >= 0 && first <= last;
                        first = left.nextSetBit(first + 1)) {
                    int from = (index.placeOf(first).first() - run.first()) * SECTOR;
                    int length = index.compressedBytes(first / BLOCK);
                    if (length != 0 && unpacked != first / BLOCK) {
                        unpacked = first / BLOCK;
                        Lz4Blocks.decompress(
                                stored.slice(from, length),
                                block.slice(0, Integer.bitCount(index.mask(unpacked)) * SECTOR));
                    }
                    sink.accept(
                            first,
                            length == 0 ? stored : block,
                            length == 0 ? from : index.rank(first) * SECTOR);
                }
            }
        }
    }

    /**
     * Reads a whole pack, and compares the SHA-256 of its sectors with that in its index. Returns
     * the index.
     *
     * @param only as for a {@link StripeReader}
     */
    static PackIndex verify(OpenPack pack, int only) {
        var stream = new StripeReader(pack, only);
        PackIndex index = stream.readIndex();
        MessageDigest sha256 = Sha256.begin();
        read(
                stream,
                index,
                index.data(),
                (_, plain, from) -> sha256.update(plain.slice(from, SECTOR)));
        FsException.require(
                MessageDigest.isEqual(sha256.digest(), index.sha256()),
                Errno.EIO,
                "pack " + pack.row().id() + " has a wrong SHA-256");
        return index;
    }

    /**
     * Delays a writer's lookup result until {@link OpenChunk#findUncovered} has finished. Never
     * waits.
     */
    public CompletableFuture<ChunkIo.LookupResult> beforeWrites(ChunkIo.LookupResult opened) {
        OpenChunk chunk = opened.chunk();
        if (chunk == null || opened.pack() == 0) {
            return CompletableFuture.completedFuture(opened);
        }
        return chunk.findUncovered(
                        () ->
                                CompletableFuture.supplyAsync(
                                        () -> uncovered(chunk), parts.workers()))
                .thenApply(_ -> opened);
    }

    private BitSet uncovered(OpenChunk chunk) {
        BitSet data = data(chunk.position(), chunk.pack());
        PackParts.await(io.stamps(chunk, new SectorRun(0, parts.io().config().chunkSectors())))
                .forEach(stamp -> data.clear(stamp.run().first(), stamp.run().end()));
        return data;
    }
}
