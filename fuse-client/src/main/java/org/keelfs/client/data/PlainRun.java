package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.BitSet;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.SharedIo;
import org.keelfs.crypto.DamagedSectorException;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.UncoveredSectors;
import org.keelfs.register.ValueRun;

/**
 * The plaintext of one run of consecutive sectors in a request to a shared device or a file under a
 * DIRECT lease. It is encrypted for a write, or filled with decrypted sectors for a read. Used by
 * one round at a time.
 */
final class PlainRun implements SharedIo.RunTarget {
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final byte[] ZEROS = new byte[SECTOR];

    private final SectorCipher cipher;
    private final ChunkKeys keys;
    private final SectorRun run;
    private final ByteBuffer bytes;

    /** The sectors that the reply has filled, counted from the start of the run. */
    private final BitSet received = new BitSet();

    private final UncoveredSectors uncovered;

    PlainRun(SectorCipher cipher, ChunkKeys keys, SectorRun run, ByteBuffer bytes) {
        this.cipher = cipher;
        this.keys = keys;
        this.run = run;
        this.bytes = bytes;
        this.uncovered = new UncoveredSectors(run);
    }

    /** Encrypts the run into {@code stored}, and returns that buffer. */
    PayloadBuffer encrypt(OpenChunk chunk, Timestamp timestamp, PayloadBuffer stored) {
        ByteBuffer to = stored.bytes();
        try (SectorCipher.Pass pass = cipher.begin()) {
            pass.use(keys.forWrites(chunk), chunk.keyId(), timestamp);
            for (int i = 0; i < run.count(); i++) {
                pass.encrypt(
                        run.first() + i, bytes, i * SECTOR, to, i * Payload.STORED_SECTOR_BYTES);
            }
        }
        return stored;
    }

    /**
     * Checks a value by decrypting it. This overwrites the plaintext buffer, which the final reply
     * overwrites again.
     */
    @Override
    public boolean isAuthentic(OpenChunk chunk, ValueRun value) {
        if (!run.contains(value.run())) {
            return false;
        }
        if (!(value.payload() instanceof PayloadBuffer stored)) {
            return true;
        }
        ByteBuffer from = stored.bytes();
        try (SectorCipher.Pass pass = cipher.begin()) {
            pass.use(keys.forReads(chunk), chunk.keyId(), value.timestamp());
            for (int i = 0; i < value.run().count(); i++) {
                int sector = value.run().first() + i;
                pass.decrypt(
                        sector,
                        from,
                        i * Payload.STORED_SECTOR_BYTES,
                        bytes,
                        (sector - run.first()) * SECTOR);
            }
            return true;
        } catch (DamagedSectorException _) {
            return false;
        }
    }

    @Override
    public void accept(OpenChunk chunk, ValueRun value) {
        if (!isAuthentic(chunk, value)) {
            throw new FsException(Errno.EIO, chunk.id() + " " + value.run() + " has a wrong tag");
        }
        uncovered.cover(value);
        received.set(
                value.run().first() - run.first(),
                value.run().end() - run.first(),
                !value.isHole());
    }

    /**
     * Fills the sectors that no value has covered from the erasure-coded chunk (pack) beneath them.
     */
    void readRest(PackReader packs, ChunkPosition at, long pack) {

        packs.read(
                at,
                pack,
                uncovered.sectors(),
                (sector, plain, from) -> {
                    bytes.put((sector - run.first()) * SECTOR, plain, from, SECTOR);
                    received.set(sector - run.first());
                });
    }

    /** Fills the holes and the sectors that were never written with zeros. */
    void zeroTheRest() {
        for (int i = received.nextClearBit(0); i < run.count(); i = received.nextClearBit(i + 1)) {
            bytes.put(i * SECTOR, ZEROS);
        }
    }
}
