package org.keelfs.client.pack;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.FragmentIo;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.ReadValues;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.DamagedSectorException;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.StampRun;
import org.keelfs.register.UncoveredSectors;
import org.keelfs.register.ValueRun;

/**
 * Reads all sectors of a frozen chunk into an image for packing, including those beyond the end of
 * its file. Sectors that the replicas lack are read from the erasure-coded chunk (pack) beneath
 * them, if there is one. Confined to one thread.
 */
final class ChunkLoader {
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int PIECE_SECTORS = 256;

    /** Maximum number of reads in flight. */
    private static final int WINDOW = 4;

    /**
     * One read in flight.
     *
     * @param stamps the sector timestamps of the piece, as a majority of replicas has them
     */
    private record Piece(
            SectorRun run, List<StampRun> stamps, CompletableFuture<ReadValues> values) {}

    private final ChunkIo io;
    private final PackReader packs;
    private final OpenChunk chunk;
    private final PackImage image;

    ChunkLoader(ChunkIo io, PackReader packs, OpenChunk chunk, PackImage image) {
        this.io = io;
        this.packs = packs;
        this.chunk = chunk;
        this.image = image;
    }

    /**
     * Loads the chunk into the image.
     *
     * @param stamps the sector timestamps of the whole chunk, as a majority of replicas has them
     */
    void load(List<StampRun> stamps) {
        image.clear();
        var pieces = new TreeMap<Integer, List<StampRun>>();
        var below =
                new UncoveredSectors(new SectorRun(0, packs.parts().io().config().chunkSectors()));
        for (StampRun stamp : stamps) {
            SectorRun run = stamp.run();
            below.cover(stamp);
            image.data().set(run.first(), run.end(), !stamp.hole());
            for (int piece = run.first() / PIECE_SECTORS;
                    !stamp.hole() && piece * PIECE_SECTORS < run.end();
                    piece++) {
                pieces.computeIfAbsent(piece, _ -> new ArrayList<>())
                        .add(
                                new StampRun(
                                        run.intersection(
                                                new SectorRun(
                                                        piece * PIECE_SECTORS, PIECE_SECTORS)),
                                        stamp.timestamp(),
                                        false));
            }
        }
        readReplicas(pieces.values());
        if (chunk.pack() != 0) {
            packs.read(
                    chunk.position(),
                    chunk.pack(),
                    below.sectors(),
                    (sector, plain, from) -> {
                        image.bytes().put(sector * SECTOR, plain, from, SECTOR);
                        image.data().set(sector);
                    });
        }
    }

    private void readReplicas(Collection<List<StampRun>> pieces) {
        var asked = new ArrayDeque<Piece>();
        try {
            for (List<StampRun> stamps : pieces) {
                var run =
                        SectorRun.between(
                                stamps.getFirst().run().first(), stamps.getLast().run().end());
                asked.add(new Piece(run, stamps, io.read(chunk, run, List.of())));
                if (asked.size() == WINDOW) {
                    take(asked.remove());
                }
            }
            while (!asked.isEmpty()) {
                take(asked.remove());
            }
        } finally {
            asked.forEach(
                    piece -> {
                        var _ = piece.values.thenAccept(ReadValues::release);
                    });
        }
    }

    /**
     * Decrypts a piece into the image, and asks another replica if the bytes are not those that the
     * majority agreed on.
     */
    private void take(Piece piece) {
        VolumeKeys keys = packs.parts().keys();
        var bad = new ArrayList<NodeId>();
        for (var next = piece.values; ; next = io.read(chunk, piece.run, List.copyOf(bad))) {
            int generation = keys.generation();
            ReadValues values = PackParts.await(next);
            try {
                if (decrypt(piece, values.values())) {
                    return;
                }
            } finally {
                values.release();
            }
            if (!keys.hasLaterThan(generation)) {
                FsException.require(
                        !bad.contains(values.source()),
                        Errno.EIO,
                        chunk.id() + " " + piece.run + " has no replica with the right bytes");
                bad.add(values.source());
            }
        }
    }

    private boolean decrypt(Piece piece, List<ValueRun> answer) {
        List<ValueRun> values = answer.stream().filter(each -> !each.isHole()).toList();
        if (!FragmentIo.joined(
                        values.stream()
                                .map(each -> new StampRun(each.run(), each.timestamp(), false))
                                .toList())
                .equals(piece.stamps)) {
            return false;
        }
        ChunkKey key = packs.parts().keys().master().unwrap(chunk.wrappedKey());
        try (SectorCipher.Pass pass = packs.parts().cipher().begin()) {
            for (ValueRun value : values) {
                ByteBuffer stored =
                        ((PayloadBuffer) Objects.requireNonNull(value.payload())).bytes();
                pass.use(key, chunk.keyId(), value.timestamp());
                for (int i = 0; i < value.run().count(); i++) {
                    int sector = value.run().first() + i;
                    pass.decrypt(
                            sector,
                            stored,
                            stored.position() + i * Payload.STORED_SECTOR_BYTES,
                            image.bytes(),
                            sector * SECTOR);
                }
            }
            return true;
        } catch (DamagedSectorException _) {
            return false;
        }
    }
}
