package org.keelfs.client.block;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.BlockDevice.Extent;
import org.keelfs.client.data.ChunkKeys;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.RepackedException;
import org.keelfs.client.quorum.SharedIo;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.FileSize;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A block device that many hosts can use at once. It has no cache: requests go directly to the
 * storage nodes, and a write is durable when it returns. Each sector is a register as defined by
 * rule R8.
 */
final class SharedDevice implements BlockDevice, Attachment {
    private static final Logger LOG = LoggerFactory.getLogger(SharedDevice.class);

    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int RUN_SECTORS_MAX = 256;

    /**
     * The memory limit for encrypted sectors in flight, including those still being sent to a slow
     * replica.
     */
    private static final int CIPHERTEXT_BYTES_MAX = 128 << 20;

    /** How many chunks are opened before their first use, and how many of them concurrently. */
    private static final int PREPARED_MAX = 1_024;

    private static final int PREPARERS = 16;

    /** The device is ready after this time, and further chunks are opened in the background. */
    private static final int PREPARE_S = 10;

    /** The maximum number of chunks that one call of {@link #extents} covers. */
    private static final int MAPPED_MAX = 16;

    /** How long to wait for the server to report a new size. */
    private static final int SIZE_MS = 1_000;

    /** The interval at which the session's term is polled. */
    private static final long TERM_POLL_NS = 50_000_000;

    private final BlockParts parts;
    private final ChunkKeys keys;
    private final SharedIo io;
    private final PackReader packs;
    private final int chunkSectors;
    private final Supplier<DeviceLock> relock;
    private final SectorCipher cipher = new SectorCipher();
    private final BufferPool ciphertexts = new BufferPool("shared device", CIPHERTEXT_BYTES_MAX);
    private final AtomicLong size;
    private volatile DeviceLock lock;
    private volatile boolean closed;

    /** Works on the part of a request that lies in one chunk. */
    private interface RunAction {
        /**
         * @param at the byte offset of the run within the request
         */
        void run(long chunk, SectorRun run, long at);
    }

    /**
     * @param relock takes the lock again, in a new session
     */
    SharedDevice(BlockParts parts, DeviceLock lock, Supplier<DeviceLock> relock) {
        this.parts = parts;
        this.keys = new ChunkKeys(parts.keys());
        this.io = parts.io().shared(lock.inode(), keys::newWrapped);
        this.chunkSectors = parts.session().volume().getChunkBytes() / SECTOR;
        this.relock = relock;
        this.packs = new PackReader(parts.io(), parts.keys(), parts.workers());
        this.size = new AtomicLong(lock.attributes().size());
        this.lock = lock;
    }

    /**
     * Opens the first chunks in advance, so that they remain usable while no metadata server
     * responds.
     */
    void prepare(boolean creates) {
        long count = Math.min(PREPARED_MAX, FileSize.chunks(size.get(), chunkSectors * SECTOR));
        var next = new AtomicLong();
        Runnable preparer =
                () -> {
                    for (long index; !closed && (index = next.getAndIncrement()) < count; ) {
                        io.prepare(index, creates);
                    }
                };
        var all =
                Stream.generate(() -> CompletableFuture.runAsync(preparer, parts.workers()))
                        .limit(PREPARERS);
        CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new))
                .exceptionally(
                        e -> {
                            LOG.warn(
                                    "Chunks are opened at their first use: {}",
                                    Futures.cause(e).getMessage());
                            return null;
                        })
                .completeOnTimeout(null, PREPARE_S, TimeUnit.SECONDS)
                .join();
    }

    @Override
    public BlockDevice device() {
        return this;
    }

    @Override
    public long size() {
        long told =
                io.size()
                        .exceptionally(_ -> 0L)
                        .completeOnTimeout(0L, SIZE_MS, TimeUnit.MILLISECONDS)
                        .join();
        return size.accumulateAndGet(told, Math::max);
    }

    @Override
    public int blockBytesMin() {
        return SECTOR;
    }

    private void forEachRun(long offset, long length, int sectorsMax, RunAction action) {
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

    @Override
    public void read(long offset, ByteBuffer target) {
        forEachRun(
                offset,
                target.remaining(),
                RUN_SECTORS_MAX,
                (chunk, run, at) -> {
                    readRun(chunk, run, part(target, run, at));
                });
    }

    /**
     * Reads a run. A failed read is retried if there is a newer key generation, because another
     * member of the volume may write under a generation that this client lacks.
     */
    private void readRun(long chunk, SectorRun run, ByteBuffer target) {
        while (true) {
            int generation = keys.volume().generation();
            var plain = new PlainRun(cipher, keys, run, target);
            try {
                long pack = io.read(chunk, run, plain);
                if (pack != 0) {
                    plain.readRest(packs, new ChunkPosition(lock.inode(), chunk), pack);
                }
                plain.zeroTheRest();
                return;
            } catch (RepackedException _) {
                LOG.debug("Chunk {} has another pack, and is read again", chunk);
            } catch (FsException e) {
                if (e.errno() != Errno.EIO || !keys.volume().hasLaterThan(generation)) {
                    throw e;
                }
            }
        }
    }

    @Override
    public void write(long offset, ByteBuffer source) {
        forEachRun(
                offset,
                source.remaining(),
                RUN_SECTORS_MAX,
                (index, run, at) -> {
                    awaitNewestKeys();
                    var plain = new PlainRun(cipher, keys, run, part(source, run, at));
                    PayloadBuffer stored = allocate(run);
                    try {
                        io.write(
                                index,
                                run,
                                chunk -> timestamp -> plain.encrypt(chunk, timestamp, stored));
                    } finally {
                        stored.release();
                    }
                });
    }

    /**
     * In a private volume, blocks while the session's term has expired. A revocation does not wait
     * for such a session, so its keys may be outdated.
     */
    private void awaitNewestKeys() {
        while (keys.volume().isPrivate() && parts.session().leasesLeftNs() == 0) {
            parts.session().requireAdmitted();
            if (closed || Thread.currentThread().isInterrupted()) {
                throw new FsException(Errno.EINTR, "the request was given up");
            }
            LockSupport.parkNanos(TERM_POLL_NS);
        }
    }

    private PayloadBuffer allocate(SectorRun run) {
        while (true) {
            try {
                return ciphertexts.allocate(run.count() * Payload.STORED_SECTOR_BYTES, SIZE_MS);
            } catch (BudgetExceededException _) {
                LOG.debug("A write waits for a send buffer");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new FsException(Errno.EINTR, "the request was given up", e);
            }
        }
    }

    @Override
    public void trim(long offset, long length) {
        forEachRun(offset, length, chunkSectors, (chunk, run, _) -> io.trim(chunk, run));
    }

    @Override
    public void flush() {
        // A write is durable when it returns.
    }

    @Override
    public boolean hasWriteCache() {
        return false;
    }

    @Override
    public List<Extent> extents(long offset, long length) {
        var extents = new ArrayList<Extent>();
        long mapped = Math.min(length, (long) MAPPED_MAX * chunkSectors * SECTOR);
        forEachRun(
                offset,
                mapped,
                chunkSectors,
                (chunk, run, _) -> {
                    for (StampRun part : StampMap.cover(run, io.data(chunk, run))) {
                        boolean continues =
                                !extents.isEmpty() && extents.getLast().isHole() == part.hole();
                        long before = continues ? extents.removeLast().length() : 0;
                        extents.add(
                                new Extent(
                                        before + (long) part.run().count() * SECTOR, part.hole()));
                    }
                });
        return extents;
    }

    /**
     * Takes the lock again if it was lost. Reads and writes need no session, but the lock keeps
     * others from removing the device.
     */
    @Override
    public void check() {
        if (!lock.isLost()) {
            return;
        }
        try {
            DeviceLock lost = lock;
            lock = relock.get();
            lost.close();
        } catch (FsException e) {
            if (e.errno() != Errno.EIO && e.errno() != Errno.EBUSY) {
                throw e;
            }
            LOG.warn("The device is not locked again yet: {}", e.getMessage());
        }
    }

    @Override
    public void close() {
        closed = true;
        lock.close();
    }
}
