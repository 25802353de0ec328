package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.client.quorum.SharedIo;
import org.keelfs.client.restart.Fact.Stamped;
import org.keelfs.client.restart.Receipt;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and writes whole sectors of a file that several hosts use at the same time: a shared block
 * device, or a file under a DIRECT lease. There is no cache. Each sector is an atomic register as
 * defined by rule R8, and a write is durable when it returns. Calls wait for the storage nodes, and
 * throw {@link FsException}. Thread-safe.
 */
public final class SharedSectors {
    private static final Logger LOG = LoggerFactory.getLogger(SharedSectors.class);

    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int RUN_SECTORS_MAX = 256;

    /**
     * The memory limit for encrypted sectors in flight, including those still being sent to a slow
     * replica.
     */
    private static final int CIPHERTEXT_BYTES_MAX = 128 << 20;

    /** A write that waits for a send buffer logs that after this time. */
    private static final int BUFFER_MS = 1_000;

    private final ChunkIo io;
    private final ChunkKeys keys;
    private final PackReader packs;
    private final int chunkSectors;
    private final SectorCipher cipher = new SectorCipher();
    private final BufferPool ciphertexts = new BufferPool("shared sectors", CIPHERTEXT_BYTES_MAX);

    /** Works on the part of a request that lies in one chunk. */
    public interface RunAction {
        /**
         * Handles one run.
         *
         * @param at the byte offset of the run within the request
         */
        void run(long chunk, SectorRun run, long at);
    }

    /** Creates the data path for the files of a volume with this chunk size. */
    public SharedSectors(ChunkIo io, ChunkKeys keys, PackReader packs, int chunkBytes) {
        this.io = io;
        this.keys = keys;
        this.packs = packs;
        this.chunkSectors = chunkBytes / SECTOR;
    }

    /** Returns an empty set of epochs for a file. Reads and writes add to it. */
    public JoinedEpochs noEpochs(InodeId file) {
        return new JoinedEpochs(io.sharedChunks(file, keys::newWrapped));
    }

    /**
     * Splits a range of bytes into runs that each lie in one chunk. Fails with EINVAL unless the
     * range consists of whole sectors.
     */
    public void forEachRun(long offset, long length, int sectorsMax, RunAction action) {
        if (offset % SECTOR != 0 || length % SECTOR != 0) {
            throw new FsException(Errno.EINVAL, "a shared device takes whole sectors only");
        }
        for (long at = 0; at < length; ) {
            if (Thread.currentThread().isInterrupted()) {
                throw new FsException(Errno.EINTR, "the request was given up");
            }
            long sector = (offset + at) / SECTOR;
            int first = (int) (sector % chunkSectors);
            int count =
                    (int)
                            Math.min(
                                    (length - at) / SECTOR,
                                    Math.min(sectorsMax, chunkSectors - first));
            action.run(sector / chunkSectors, new SectorRun(first, count), at);
            at += (long) count * SECTOR;
        }
    }

    private static ByteBuffer part(ByteBuffer all, SectorRun run, long at) {
        return all.slice(all.position() + (int) at, run.count() * SECTOR);
    }

    /**
     * Fills the remaining bytes of the target, and leaves its position unchanged.
     *
     * @param epochs called before each attempt, and may throw to end the call
     */
    public void read(Supplier<JoinedEpochs> epochs, InodeId file, long offset, ByteBuffer target) {
        SharedIo shared = io.shared(() -> epochs.get().chunks());
        forEachRun(
                offset,
                target.remaining(),
                RUN_SECTORS_MAX,
                (chunk, run, at) ->
                        readRun(
                                shared,
                                new ChunkPosition(file, chunk),
                                run,
                                part(target, run, at)));
    }

    /**
     * Reads a run. A failed read is retried if there is a newer key generation, because another
     * member of the volume may write under a generation that this client lacks.
     */
    private void readRun(SharedIo shared, ChunkPosition at, SectorRun run, ByteBuffer target) {
        while (true) {
            int generation = keys.volume().generation();
            var plain = new PlainRun(cipher, keys, run, target);
            try {
                long pack = shared.read(at.index(), run, plain);
                if (pack != 0) {
                    plain.readRest(packs, at, pack);
                }
                plain.zeroTheRest();
                return;
            } catch (RepackedException _) {
                LOG.debug("Chunk {} has another pack, and is read again", at.index());
            } catch (FsException e) {
                if (e.errno() != Errno.EIO || !keys.volume().hasLaterThan(generation)) {
                    throw e;
                }
            }
        }
    }

    /**
     * Stores the remaining bytes of the source, and leaves its position unchanged.
     *
     * @param epochs called before each attempt, and may throw to end the call
     * @param onChange called with 0 before a run is first sent, possibly on an event loop, and with
     *     the number of holes that it has filled once it is stored
     */
    public void write(
            Supplier<JoinedEpochs> epochs, long offset, ByteBuffer source, IntConsumer onChange) {
        SharedIo shared = io.shared(() -> epochs.get().chunks());
        Receipt receipt = Receipt.current();
        List<Stamped> sent = receipt.earlier(Stamped.class);
        forEachRun(
                offset,
                source.remaining(),
                RUN_SECTORS_MAX,
                (index, run, at) -> {
                    var plain = new PlainRun(cipher, keys, run, part(source, run, at));
                    Stamped earlier =
                            sent.stream()
                                    .filter(each -> each.offset() == offset + at)
                                    .findFirst()
                                    .orElse(null);
                    PayloadBuffer stored = allocate(run);
                    try {
                        onChange.accept(
                                shared.write(
                                        index,
                                        run,
                                        chunk ->
                                                timestamp -> {
                                                    onChange.accept(0);
                                                    receipt.add(
                                                            request ->
                                                                    new Stamped(
                                                                            request,
                                                                            offset + at,
                                                                            chunk.keyId(),
                                                                            timestamp));
                                                    return plain.encrypt(chunk, timestamp, stored);
                                                },
                                        earlier == null ? null : earlier.timestamp(),
                                        earlier == null ? 0 : earlier.keyId()));
                    } finally {
                        stored.release();
                    }
                });
    }

    private PayloadBuffer allocate(SectorRun run) {
        while (true) {
            try {
                return ciphertexts.allocate(run.count() * Payload.STORED_SECTOR_BYTES, BUFFER_MS);
            } catch (BudgetExceededException _) {
                LOG.debug("A write waits for a send buffer");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new FsException(Errno.EINTR, "the request was given up", e);
            }
        }
    }
}
