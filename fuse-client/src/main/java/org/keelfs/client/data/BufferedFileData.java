package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.InodeId;
import org.keelfs.register.WholeChunk;

/**
 * The mount's cache of file data, which implements {@link FileData} on top of {@link ChunkIo}. It
 * keeps decrypted sectors in memory, so that applications need not wait for the storage nodes on
 * each read and write. {@link WriteBuffer} copies writes into a file's {@link FilePages}, and
 * {@link Flusher} and {@link RunSender} write them back. Reads are served from the same pages,
 * which {@link Fetcher} fills, and {@link ReadAhead} decides how far to read ahead. Thread-safe.
 */
public final class BufferedFileData implements FileData, AutoCloseable {
    private static final long TICK_MS = 250;

    /**
     * The maximum number of files with sectors in memory, clean or dirty. Each takes about 1 kB of
     * heap besides its sectors. Above this limit, clean files are dropped in no particular order.
     */
    private static final int FILES_MAX = 8_192;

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

    private final ConcurrentHashMap<InodeId, FilePages> files = new ConcurrentHashMap<>();
    private final Set<FilePages> dirtyFiles = ConcurrentHashMap.newKeySet();
    private final DataConfig config;
    private final DataParts parts;
    private final ChunkIo io;
    private final Semaphore dirtyPermits;
    private final Fetcher fetcher;
    private final ReadAhead readAhead;
    private final Flusher flusher;
    private final WriteBuffer writeBuffer;
    private final RangeEraser eraser;
    private final DataSeeker seeker;
    private final DataStatistics statistics;
    private final ScheduledFuture<?> ticker;

    /**
     * Creates the cache and starts its periodic tick.
     *
     * @param placeable whether the metadata server knows the truncations of a file, so that its
     *     chunks can be placed on nodes. Background write-back postpones other files, because one
     *     call fetches the layouts of many files and all of them would wait. It must not block, nor
     *     take a lock of an operation
     * @param workers starts a virtual thread for each task; tasks may block
     * @param timer runs the short periodic ticks
     */
    public BufferedFileData(
            DataConfig config,
            ChunkIo io,
            VolumeKeys keys,
            Predicate<InodeId> placeable,
            Executor workers,
            ScheduledExecutorService timer) {
        this.config = config;
        this.io = io;
        var pool = new PagePool(config.pagesMax());
        this.dirtyPermits = new Semaphore(config.dirtyPagesMax(), true);
        this.statistics = new DataStatistics(pool, dirtyPermits, config.dirtyPagesMax());
        this.parts =
                new DataParts(
                        io,
                        new PackReader(io, keys, workers),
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
        this.fetcher = new Fetcher(parts, Math.max(1, aheadRuns));
        this.readAhead = new ReadAhead(config.readAheadBytesMax(), config.cleanBytesMax() / 4);
        var sender = new RunSender(parts, dirtyPermits, statistics);
        this.flusher = new Flusher(parts, sender, dirtyFiles, placeable, config.dirtyAgeMs());
        this.writeBuffer =
                new WriteBuffer(parts, fetcher, flusher, dirtyPermits, config.dirtyPagesMax());
        var chunks = new ChunkMap(parts);
        this.eraser = new RangeEraser(parts, chunks, fetcher, writeBuffer, dirtyPermits);
        this.seeker = new DataSeeker(parts, chunks);
        long tickMs = Math.max(1, Math.min(TICK_MS, config.dirtyAgeMs() / 4));
        this.ticker =
                timer.scheduleWithFixedDelay(this::onTick, tickMs, tickMs, TimeUnit.MILLISECONDS);
    }

    public DataStatistics statistics() {
        return statistics;
    }

    @Override
    public boolean read(InodeId inode, long offset, ByteBuffer target, boolean mayBlock) {
        int limit = target.limit();
        long deadlineNs = deadline();
        FilePages file = pages(inode);
        long at = offset;
        while (target.hasRemaining()) {
            // A reader that may block reads piece by piece, so that it holds at most one run of
            // the cache. A reader that may not block gets all or nothing.
            int piece = mayBlock ? Math.min(target.remaining(), pieceAt(at)) : target.remaining();
            target.limit(target.position() + piece);
            boolean done = readPiece(file, at, target, mayBlock, deadlineNs);
            target.limit(limit);
            if (!done) {
                return false;
            }
            at += piece;
        }
        return true;
    }

    private boolean readPiece(
            FilePages first, long offset, ByteBuffer target, boolean mayBlock, long deadlineNs) {
        FilePages file = first;
        long from = RunSplitter.sectorOf(offset);
        long end = RunSplitter.sectorEnd(offset + target.remaining());
        boolean planned = false;
        boolean again = false;
        boolean missed = false;
        for (; ; ) {
            ReadAhead.Window ahead = ReadAhead.Window.NONE;
            boolean present = false;
            try (var _ = file.lock.hold()) {
                if (!file.gone) {
                    present = file.firstMissing(from, end) == end;
                    if (!planned && (present || mayBlock)) {
                        ahead = readAhead.onRead(file.stream, from, end);
                        planned = true;
                    }
                    if (present) {
                        file.copyOut(offset, target);
                    }
                }
            }
            if (!ahead.isEmpty()) {
                fetcher.ahead(file, ahead);
            }
            if (present) {
                if (!missed) {
                    statistics.onRead(true);
                }
                return true;
            }
            if (!mayBlock) {
                return false;
            }
            if (!missed) {
                statistics.onRead(false);
                missed = true;
            }
            if (file.gone) {
                file = pages(file.inode);
            } else {
                try {
                    fetcher.fetch(file, from, end, deadlineNs);
                } catch (FsException e) {
                    // The failure may come from an attempt to open the chunk that began before
                    // this read, so retry once.
                    if (again || e.errno() != Errno.EIO) {
                        throw e;
                    }
                    again = true;
                }
                checkDeadline(deadlineNs, file);
            }
        }
    }

    private void checkDeadline(long deadlineNs, FilePages file) {
        if (parts.deadlines().isOver(deadlineNs)) {
            throw new FsException(Errno.EIO, "reading " + file.inode + " took too long");
        }
    }

    @Override
    public CompletableFuture<?> fetchAhead(Map<InodeId, Long> all) {
        var sizes = new LinkedHashMap<>(all);
        sizes.entrySet().removeIf(file -> isInMemory(file.getKey(), file.getValue()));
        List<ChunkIo.ChunkLookup> wants =
                sizes.keySet().stream()
                        .filter(inode -> io.known(inode, 0, ChunkIo.Use.READ) == null)
                        .map(inode -> ChunkIo.ChunkLookup.of(inode, 0, ChunkIo.Use.READ))
                        .toList();
        CompletableFuture<?> opened =
                wants.isEmpty() ? CompletableFuture.completedFuture(null) : io.open(wants);
        sizes.values().removeIf(size -> size == 0);
        return opened.exceptionally(_ -> null).thenCompose(_ -> fetchOpened(sizes));
    }

    private boolean isInMemory(InodeId inode, long size) {
        FilePages file = files.get(inode);
        if (file == null || file.parked || size == 0) {
            return false;
        }
        long end = RunSplitter.sectorEnd(size);
        try (var _ = file.lock.hold()) {
            return file.firstMissing(0, end) == end;
        }
    }

    private CompletableFuture<Void> fetchOpened(Map<InodeId, Long> sizes) {
        var fetches = new ArrayList<CompletableFuture<?>>(sizes.size());
        io.together(
                () ->
                        sizes.forEach(
                                (inode, size) ->
                                        fetches.add(
                                                fetcher.begin(
                                                        pages(inode),
                                                        RunSplitter.sectorEnd(size)))));
        return CompletableFuture.allOf(fetches.toArray(CompletableFuture<?>[]::new));
    }

    @Override
    public boolean write(
            InodeId inode, long offset, ByteBuffer source, long sizeBefore, boolean mayBlock) {
        long deadlineNs = deadline();
        int limit = source.limit();
        long at = offset;
        long size = sizeBefore;
        if (!mayBlock && source.remaining() > pieceAt(offset)) {
            return false;
        }
        while (source.position() < limit) {
            int piece = Math.min(limit - source.position(), pieceAt(at));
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
                    pages(inode), offset, source, sizeBefore, mayBlock, deadlineNs)) {
                case TAKEN -> {
                    return true;
                }
                case WOULD_WAIT -> {
                    return false;
                }
                case GONE -> checkDeadline(deadlineNs, pages(inode));
            }
        }
    }

    /**
     * Returns the number of bytes from this offset to the end of a maximum-length run that starts
     * in the offset's sector.
     */
    private static int pieceAt(long offset) {
        return RunSplitter.RUN_SECTORS_MAX * RunSplitter.SECTOR
                - (int) (offset & (RunSplitter.SECTOR - 1));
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
    public void tellAllocatedDelta(InodeId inode, LongConsumer to) {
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
        pinned(inode, file -> eraser.truncate(file, oldSize, newSize, deadline()));
    }

    @Override
    public void punch(InodeId inode, long from, long to) {
        pinned(inode, file -> eraser.punch(file, from, to, true, deadline()));
    }

    @Override
    public void trim(InodeId inode, long from, long to) {
        // Erase the whole last sector, because a truncation may have dropped its zeros before they
        // were written back.
        long end = RunSplitter.sectorEnd(to) << RunSplitter.SECTOR_SHIFT;
        // tar(1) would take the file for a hole if uncounted sectors were subtracted.
        pinned(inode, file -> eraser.punch(file, from, end, false, deadline()));
    }

    @Override
    public long freeze(InodeId inode, long first, long end) {
        return seeker.allocated(pages(inode), first, end, ChunkIo.Use.FREEZE, deadline());
    }

    @Override
    public long allocated(InodeId inode, long first, long end) {
        return seeker.allocated(pages(inode), first, end, ChunkIo.Use.READ, deadline());
    }

    @Override
    public void replaced(InodeId inode, long first, long end) {
        pinned(inode, file -> eraser.replaced(file, first, end, deadline()));
    }

    @Override
    public long seek(InodeId inode, long offset, long size, boolean data) {
        return seeker.seek(pages(inode), offset, size, data, deadline());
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
        return files.entrySet().stream()
                .filter(entry -> inode == null || inode.equals(entry.getKey()))
                .map(entry -> entry.getValue().schedule.failure)
                .filter(Objects::nonNull)
                .map(Throwable::getMessage)
                .findFirst()
                .orElse(null);
    }

    @Override
    public void settle(InodeId inode, long generation, long version) {
        FilePages file = files.get(inode);
        if (file != null) {
            try (var _ = file.lock.hold()) {
                file.settled = new FilePages.Settled(generation, version);
            }
        }
    }

    @Override
    public void resume(InodeId inode, long version, long certainSince) {
        FilePages file = files.get(inode);
        if (file == null || !file.parked) {
            return;
        }
        FilePages.Settled settled = file.settled;
        boolean good =
                certainSince != 0
                        && settled != null
                        && settled.generation() >= certainSince
                        && settled.version() == version;
        if (good) {
            file.settled = null;
            file.parked = false;
        } else {
            boolean _ = abandon(inode);
        }
    }

    @Override
    public boolean park(InodeId inode) {
        FilePages file = files.get(inode);
        if (file == null) {
            return false;
        }
        try (var _ = file.lock.hold()) {
            boolean settled = file.settled != null && !file.gone;
            // Fetches in progress also prevent parking.
            if (!settled || file.isDirty() || !file.fetches.isEmpty() || file.pins > 0) {
                return false;
            }
            file.parked = true;
        }
        io.forget(inode);
        return true;
    }

    @Override
    public void markDeleted(InodeId inode) {
        FilePages file = files.get(inode);
        if (file != null) {
            file.deleted = true;
        }
    }

    @Override
    public boolean abandon(InodeId inode) {
        FilePages file = files.get(inode);
        boolean dirty = false;
        if (file != null) {
            var freed = new PageList(0);
            int cleaned;
            try (var _ = file.lock.hold()) {
                dirty = file.isDirty();
                file.gone = true;
                cleaned = file.drop(0, Long.MAX_VALUE, freed);
                files.remove(inode, file);
            }
            parts.cache().give(freed);
            dirtyPermits.release(cleaned);
            file.abandoned.complete(true);
        }
        io.forget(inode);
        return dirty;
    }

    @Override
    public NavigableMap<Long, byte[]> copyDirty(InodeId inode, long from, int sectorsMax) {
        FilePages file = files.get(inode);
        return file == null ? new TreeMap<>() : file.copyDirty(from, sectorsMax);
    }

    /** Runs the action on the pages of an inode, which stay in memory until it ends. */
    private void pinned(InodeId inode, Consumer<FilePages> action) {
        FilePages file = pin(inode);
        try {
            action.accept(file);
        } finally {
            try (var _ = file.lock.hold()) {
                file.pins--;
            }
        }
    }

    private FilePages pin(InodeId inode) {
        for (; ; ) {
            FilePages file = pages(inode);
            try (var _ = file.lock.hold()) {
                if (!file.gone) {
                    file.pins++;
                    return file;
                }
            }
        }
    }

    /** Drops some clean files when there are too many. */
    private void bound() {
        int surplus = files.size() - FILES_MAX;
        if (surplus <= 0) {
            return;
        }
        int left = surplus + FILES_MAX / 8;
        var freed = new PageList(left);
        for (FilePages file : files.values()) {
            if (left == 0) {
                break;
            }
            if (file.lock.tryLock()) {
                try {
                    if (file.dropIfIdle(freed)) {
                        files.remove(file.inode, file);
                        left--;
                    }
                } finally {
                    file.lock.unlock();
                }
            }
        }
        parts.cache().give(freed);
    }

    @Override
    public List<InodeId> takeFlushed() {
        return flusher.takeFlushed();
    }

    private void onTick() {
        flusher.onTick();
        parts.dirtyLimit().onTick();
        if (!dirtyFiles.isEmpty() && io.progress().isUnderWay()) {
            statistics.onSlowWriteBack();
        }
        bound();
        parts.cache().bound();
        long pagesBytes = (long) parts.pool().residentCount() * RunSplitter.SECTOR;
        parts.cache().resize(config.pagesBeside(SystemMemory.residentBytes() - pagesBytes));
    }

    private FilePages pages(InodeId inode) {
        FilePages known = files.get(inode);
        if (known != null && known.parked) {
            // The pages are parked, and no lease has revalidated them.
            boolean _ = abandon(inode);
            known = null;
        }
        return known != null
                ? known
                : files.computeIfAbsent(inode, id -> new FilePages(id, parts.pool(), dirtyFiles));
    }

    private long deadline() {
        return System.nanoTime() + parts.timeoutNs();
    }

    /**
     * Drops clean sectors but keeps their layouts, as eviction from a full cache would. For tests.
     */
    void forgetClean(InodeId inode) {
        parts.cache().give(pages(inode).dropClean());
    }

    /** Stops ticking. Dirty sectors should have been flushed before. */
    @Override
    public void close() {
        ticker.cancel(false);
        parts.ciphertexts().close();
    }
}
