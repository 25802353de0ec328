package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.disk.CachedChunks;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.restart.SharedPages;
import org.keelfs.client.restart.SharedPages.DirtyPage;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.InodeId;
import org.keelfs.register.WholeChunk;

/**
 * The mount's cache of file data, which implements {@link FileData} on top of {@link ChunkIo}. It
 * keeps decrypted sectors in memory, so that applications need not wait for the storage nodes on
 * each read and write. {@link WriteBuffer} copies writes into a file's {@link FilePages}, and
 * {@link Flusher} and {@link RunSender} write them back. {@link CachedReader} serves reads from the
 * same pages, and {@link CachedFiles} is the table of all files with pages. Thread-safe.
 */
public final class BufferedFileData implements FileData, AutoCloseable {
    private static final long TICK_MS = 250;

    /**
     * Callers wait this much longer than quorum operations do, so that they get the actual cause of
     * a failure.
     */
    private static final long GRACE_MS = 1_000;

    /**
     * The memory limit for encrypted runs in flight. It is more than twice the sender's window, so
     * that two files with unreachable nodes still leave buffer space for other files.
     */
    private static final long CIPHERTEXT_BYTES_MAX = 56L << 20;

    private final DataConfig config;
    private final DataParts parts;
    private final ChunkIo io;
    private final CachedFiles files;
    private final CachedReader reader;
    private final Flusher flusher;
    private final WriteBuffer writeBuffer;
    private final RangeEraser eraser;
    private final DataSeeker seeker;
    private final @Nullable CacheControl cacheControl;
    private final SharedSectors shared;
    private final DataStatistics statistics;
    private final ScheduledFuture<?> ticker;
    private final DirtyPermits dirtyPermits;

    /** One permit for each further dirty page. */
    private static final class DirtyPermits extends Semaphore {
        private static final long serialVersionUID = 1L;

        DirtyPermits(int pages) {
            super(pages, true);
        }

        /** Takes a permit even if none is left, because a predecessor may have had more. */
        void overdraw() {
            reducePermits(1);
        }
    }

    /**
     * Creates the cache and starts its periodic tick.
     *
     * @param placeable whether the metadata server knows the truncations of a file, so that its
     *     chunks can be placed on nodes. Background write-back postpones other files, because one
     *     call fetches the layouts of many files and all of them would wait. It must not block, nor
     *     take a lock of an operation
     * @param workers starts a virtual thread for each task; tasks may block
     * @param timer runs the short periodic ticks
     * @param memory holds the pages, so that the dirty ones outlive this process
     * @param disk null if the mount has no disk cache
     */
    public BufferedFileData(
            DataConfig config,
            ChunkIo io,
            VolumeKeys keys,
            Predicate<InodeId> placeable,
            Executor workers,
            ScheduledExecutorService timer,
            SharedPages memory,
            @Nullable DiskCache disk) {
        this.config = config;
        this.io = io;
        var pool = new PagePool(config.pagesMax(), memory);
        this.dirtyPermits = new DirtyPermits(config.dirtyPagesMax());
        this.statistics = new DataStatistics(pool, dirtyPermits, config.dirtyPagesMax());
        this.parts =
                new DataParts(
                        io,
                        new CachedChunks(io, disk, keys),
                        new PackReader(io, keys, workers, disk),
                        new ChunkKeys(keys),
                        new SectorCipher(),
                        new CleanCache(pool),
                        pool,
                        new RunSplitter(config.chunkBytes()),
                        workers,
                        new BufferPool("encrypted runs", CIPHERTEXT_BYTES_MAX),
                        new DirtyLimit(
                                config, statistics::dirtyBytes, io.progress(), System::nanoTime),
                        new Deadlines(config.operationTimeoutMs() + GRACE_MS, io.progress()));

        int aheadRuns = (int) ((config.cleanBytesMax() / 4) >> 20);
        this.files = new CachedFiles(parts, dirtyPermits);
        var fetcher = new Fetcher(parts, Math.max(1, aheadRuns));
        var readAhead = new ReadAhead(config.readAheadBytesMax(), config.cleanBytesMax() / 4);
        this.reader = new CachedReader(files, parts, fetcher, readAhead, statistics);
        var sender = new RunSender(parts, dirtyPermits, statistics);
        this.flusher = new Flusher(parts, sender, files.dirtyFiles, placeable, config.dirtyAgeMs());
        this.writeBuffer =
                new WriteBuffer(parts, fetcher, flusher, dirtyPermits, config.dirtyPagesMax());
        var chunks = new ChunkMap(parts);
        this.eraser = new RangeEraser(parts, chunks, fetcher, writeBuffer, dirtyPermits);
        this.seeker = new DataSeeker(parts, chunks);
        this.cacheControl = disk == null ? null : new CacheControl(parts, disk);
        this.shared = new SharedSectors(io, parts.keys(), parts.packs(), config.chunkBytes());
        long tickMs = Math.max(1, Math.min(TICK_MS, config.dirtyAgeMs() / 4));
        this.ticker =
                timer.scheduleWithFixedDelay(this::onTick, tickMs, tickMs, TimeUnit.MILLISECONDS);
    }

    @Override
    public SharedSectors shared() {
        return shared;
    }

    @Override
    public @Nullable CacheControl diskCache() {
        return cacheControl;
    }

    /** Takes over the dirty pages of the previous process. Runs before the cache is used. */
    public void inherit() {
        var superseded = new PageList(0);
        for (DirtyPage page : parts.pool().inherit()) {
            FilePages file = files.pages(page.inode());
            try (var _ = file.lock.hold()) {
                if (file.inherit(page.sector(), page.page()) instanceof PageBlock block) {
                    parts.cache().add(block);
                    dirtyPermits.overdraw();
                } else {
                    parts.pool().unlabel(page.page());
                    superseded.add(page.page());
                }
            }
        }
        parts.cache().give(superseded);
    }

    @Override
    public long dirtyEnd(InodeId inode) {
        return files.get(inode) instanceof FilePages file
                        && file.dirtyFrom(0).lastEntry() instanceof Map.Entry<Long, Long> last
                ? (((last.getKey() + 1) << PageBlock.SHIFT)
                                - Long.numberOfLeadingZeros(last.getValue()))
                        << RunSplitter.SECTOR_SHIFT
                : 0;
    }

    public DataStatistics statistics() {
        return statistics;
    }

    @Override
    public boolean read(InodeId inode, long offset, ByteBuffer target, boolean mayBlock) {
        return reader.read(inode, offset, target, mayBlock, deadline());
    }

    @Override
    public @Nullable Executor fetchMissed(InodeId inode, long offset, int bytes) {
        return reader.fetchMissed(inode, offset, bytes);
    }

    @Override
    public CompletableFuture<?> fetchAhead(Map<InodeId, Long> sizes) {
        return reader.fetchAhead(sizes);
    }

    @Override
    public boolean write(
            InodeId inode, long offset, ByteBuffer source, long sizeBefore, boolean mayBlock) {
        long deadlineNs = deadline();
        int limit = source.limit();
        long at = offset;
        long size = sizeBefore;
        if (!mayBlock && source.remaining() > RunSplitter.pieceAt(offset)) {
            return false;
        }
        while (source.position() < limit) {
            int piece = Math.min(limit - source.position(), RunSplitter.pieceAt(at));
            source.limit(source.position() + piece);
            try {
                if (!put(inode, at, source, size, mayBlock, deadlineNs)) {
                    return false;
                }
            } finally {
                source.limit(limit);
            }
            at += piece;
            size = Math.max(size, at);
        }
        return true;
    }

    private boolean put(
            InodeId inode,
            long offset,
            ByteBuffer source,
            long sizeBefore,
            boolean mayBlock,
            long deadlineNs) {
        for (; ; ) {
            switch (writeBuffer.put(
                    files.pages(inode), offset, source, sizeBefore, mayBlock, deadlineNs)) {
                case TAKEN -> {
                    return true;
                }
                case WOULD_WAIT -> {
                    return false;
                }
                case GONE -> reader.checkDeadline(deadlineNs, files.pages(inode));
            }
        }
    }

    @Override
    public void flush(InodeId inode) {
        FilePages file = files.get(inode);
        if (file == null) {
            return;
        }
        FsException failure = flusher.flush(file, deadline());
        if (failure != null && !file.deleted) {
            throw failure;
        }
    }

    @Override
    public CompletableFuture<?> flushTogether(Collection<InodeId> inodes) {
        return flusher.flushTogether(
                inodes.stream().map(files::get).filter(Objects::nonNull).toList());
    }

    @Override
    public void tellAllocatedDelta(InodeId inode, AllocationSink to) {
        FilePages file = files.get(inode);
        if (file != null) {
            file.tellAllocatedDelta(to);
        }
    }

    @Override
    public long unreportedSectors(InodeId inode) {
        FilePages file = files.get(inode);
        return file == null ? 0 : file.unreportedSectors();
    }

    @Override
    public int writeBacks(InodeId inode) {
        FilePages file = files.get(inode);
        return file == null ? 0 : file.writeBacks();
    }

    @Override
    public boolean isDirty(InodeId inode) {
        FilePages file = files.get(inode);
        return file != null && file.isDirty();
    }

    @Override
    public long storedSize(InodeId inode) {
        FilePages file = files.get(inode);
        return file == null ? Long.MAX_VALUE : file.storedSize();
    }

    @Override
    public boolean isWaitingForSpace() {
        return statistics.isWaitingForSpace();
    }

    @Override
    public List<InodeId> dirtyInodes() {
        return files.values().stream().filter(FilePages::isDirty).map(file -> file.inode).toList();
    }

    /** The indexes of the file's chunks that have bytes which are not durable yet. */
    public List<Long> dirtyChunks(InodeId inode) {
        FilePages file = files.get(inode);
        long chunkSectors = config.chunkBytes() / RunSplitter.SECTOR;
        return file == null
                ? List.of()
                : file.dirtyFrom(0).keySet().stream()
                        .map(block -> (block << PageBlock.SHIFT) / chunkSectors)
                        .distinct()
                        .toList();
    }

    @Override
    public void truncate(InodeId inode, long oldSize, long newSize) {
        files.pinned(inode, file -> eraser.truncate(file, oldSize, newSize, deadline()));
    }

    @Override
    public void punch(InodeId inode, long from, long to) {
        files.pinned(inode, file -> eraser.punch(file, from, to, true, deadline()));
    }

    @Override
    public void trim(InodeId inode, long from, long to) {
        // Erase the whole last sector, because a truncation may have dropped its zeros before they
        // were written back.
        long end = RunSplitter.sectorEnd(to) << RunSplitter.SECTOR_SHIFT;
        // tar(1) would take the file for a hole if uncounted sectors were subtracted.
        files.pinned(inode, file -> eraser.punch(file, from, end, false, deadline()));
    }

    @Override
    public long freeze(InodeId inode, long first, long end) {
        return seeker.allocated(files.pages(inode), first, end, ChunkIo.Use.FREEZE, deadline());
    }

    @Override
    public long allocated(InodeId inode, long first, long end) {
        return seeker.allocated(files.pages(inode), first, end, ChunkIo.Use.READ, deadline());
    }

    @Override
    public List<Long> chunksFrom(InodeId inode, long first) {
        return new ChunkMap(parts).find(inode, first, deadline());
    }

    @Override
    public void replaced(InodeId inode, long first, long end) {
        files.pinned(inode, file -> eraser.replaced(file, first, end, deadline()));
    }

    @Override
    public long seek(InodeId inode, long offset, long size, boolean data) {
        return seeker.seek(files.pages(inode), offset, size, data, deadline());
    }

    @Override
    public List<WholeChunk> handOver(InodeId inode) {
        return io.handOver(inode);
    }

    @Override
    public boolean isInDoubt(InodeId inode) {
        return io.isInDoubt(inode);
    }

    @Override
    public @Nullable Errno failure(InodeId inode) {
        FilePages file = files.get(inode);
        FsException failure = file == null ? null : file.schedule.failure;
        return failure == null ? null : failure.errno();
    }

    @Override
    public boolean isOpenForWrites(InodeId inode, long offset, int length) {
        for (long index = offset / config.chunkBytes();
                index <= (offset + length - 1) / config.chunkBytes();
                index++) {
            ChunkIo.LookupResult known = io.known(inode, index, ChunkIo.Use.CHANGE);
            if (known == null || known.chunk() == null) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void openForWrites(InodeId inode, long offset, int length) {
        var wants =
                LongStream.rangeClosed(
                                offset / config.chunkBytes(),
                                (offset + length - 1) / config.chunkBytes())
                        .mapToObj(
                                index ->
                                        ChunkIo.ChunkLookup.create(
                                                inode, index, parts.keys().newWrapped()))
                        .toList();
        var _ = parts.waits().await(io.open(wants), parts.deadlines().next(), "layout");
    }

    /**
     * Returns why the last write-back of a file failed, or null if it did not. If the inode is
     * null, any file is considered.
     */
    public @Nullable String writeBackFailure(@Nullable InodeId inode) {
        return files.values().stream()
                .filter(file -> inode == null || inode.equals(file.inode))
                .map(file -> file.schedule.failure)
                .filter(Objects::nonNull)
                .map(Throwable::getMessage)
                .findFirst()
                .orElse(null);
    }

    @Override
    public void settle(InodeId inode, long generation, long version) {
        files.settle(inode, generation, version);
    }

    @Override
    public void resume(InodeId inode, long version, long certainSince) {
        files.resume(inode, version, certainSince);
    }

    @Override
    public boolean park(InodeId inode) {
        return files.park(inode);
    }

    @Override
    public boolean abandon(InodeId inode) {
        return files.abandon(inode);
    }

    @Override
    public Runnable withholdSpareChunk(InodeId inode) {
        return io.spares().withhold(inode);
    }

    @Override
    public void markDeleted(InodeId inode) {
        FilePages file = files.get(inode);
        if (file != null) {
            file.deleted = true;
        }
    }

    @Override
    public NavigableMap<Long, byte[]> copyDirty(InodeId inode, long from, int sectorsMax) {
        FilePages file = files.get(inode);
        return file == null ? new TreeMap<>() : file.copyDirty(from, sectorsMax);
    }

    @Override
    public List<InodeId> takeFlushed() {
        return flusher.takeFlushed();
    }

    private void onTick() {
        flusher.onTick();
        parts.dirtyLimit().onTick();
        if (!files.dirtyFiles.isEmpty() && io.progress().isUnderWay()) {
            statistics.onSlowWriteBack();
        }
        files.bound();
        parts.cache().bound();
        long pagesBytes = (long) parts.pool().residentCount() * RunSplitter.SECTOR;
        parts.cache().resize(config.pagesBeside(SystemMemory.residentBytes() - pagesBytes));
    }

    private long deadline() {
        return System.nanoTime() + parts.timeoutNs();
    }

    /**
     * Drops clean sectors but keeps their layouts, as eviction from a full cache would. For tests.
     */
    void forgetClean(InodeId inode) {
        parts.cache().give(files.pages(inode).dropClean());
    }

    /** Stops ticking. Dirty sectors should have been flushed before. */
    @Override
    public void close() {
        ticker.cancel(false);
        parts.ciphertexts().close();
    }
}
