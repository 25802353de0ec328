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
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.BlockDevice.Extent;
import org.keelfs.client.data.ChunkKeys;
import org.keelfs.client.data.JoinedEpochs;
import org.keelfs.client.data.SharedSectors;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.SharedIo;
import org.keelfs.model.FileSize;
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
    private final SharedSectors sectors;
    private final JoinedEpochs epochs;
    private final SharedIo io;
    private final int chunkSectors;
    private final Supplier<DeviceLock> relock;
    private final AtomicLong size;
    private volatile DeviceLock lock;
    private volatile boolean closed;

    /**
     * @param relock takes the lock again, in a new session
     */
    SharedDevice(BlockParts parts, DeviceLock lock, Supplier<DeviceLock> relock) {
        this.parts = parts;
        this.keys = new ChunkKeys(parts.keys());
        var packs = new PackReader(parts.io(), parts.keys(), parts.workers());
        this.sectors =
                new SharedSectors(
                        parts.io(), keys, packs, parts.session().volume().getChunkBytes());
        this.epochs = sectors.noEpochs(lock.inode());
        this.io = parts.io().shared(epochs::chunks);
        this.chunkSectors = parts.session().volume().getChunkBytes() / SECTOR;
        this.relock = relock;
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

    @Override
    public void read(long offset, ByteBuffer target) {
        sectors.read(() -> epochs, lock.inode(), offset, target);
    }

    @Override
    public void write(long offset, ByteBuffer source) {
        advanceCounters();
        sectors.write(this::epochsForWriting, offset, source, _ -> {});
    }

    /**
     * In a private volume, blocks while the session's term has expired. A revocation does not wait
     * for such a session, so its keys may be outdated.
     */
    private JoinedEpochs epochsForWriting() {
        while (keys.volume().isPrivate() && parts.session().leasesLeftNs() == 0) {
            parts.session().requireAdmitted();
            if (closed || Thread.currentThread().isInterrupted()) {
                throw new FsException(Errno.EINTR, "the request was given up");
            }
            LockSupport.parkNanos(TERM_POLL_NS);
        }
        return epochs;
    }

    @Override
    public void trim(long offset, long length) {
        advanceCounters();
        sectors.forEachRun(offset, length, chunkSectors, (chunk, run, _) -> io.trim(chunk, run));
    }

    /**
     * Raises the counters of timestamps to the server's time in microseconds. A dead host may have
     * left a write on a minority that the next writer does not ask, and the later write must win.
     */
    private void advanceCounters() {
        long _ = parts.io().counterAbove(parts.session().serverTimeMs() * 1_000);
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
        sectors.forEachRun(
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
