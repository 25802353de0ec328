package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.client.data.RunSplitter.ChunkRun;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;

/**
 * The page cache of one file: its dirty and clean sectors, and the fetches and write-backs that are
 * in progress for them. The sectors are grouped into {@link PageBlock}s. A write-back shares the
 * pages that it sends, and a new write to such a page copies it first, so that writers need not
 * wait for I/O. Guarded by {@link #lock}, which is held for memory copies but never during I/O.
 */
final class FilePages {
    private static final int SECTOR = RunSplitter.SECTOR;
    private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(SECTOR).asReadOnlyBuffer();

    /**
     * How many cached sectors a fetch may read again in order to avoid a second request. Each
     * sector costs a microsecond, and a request about fifty.
     */
    private static final int FETCH_GAP_SECTORS = 16;

    final InodeId inode;
    final PagesLock lock = new PagesLock();
    final Map<Long, PageBlock> blocks = new HashMap<>(2);

    /** Blocks with a dirty sector, by number. */
    final TreeMap<Long, PageBlock> dirtyBlocks = new TreeMap<>();

    final Set<FlushOp> flushes = new LinkedHashSet<>(0);

    /**
     * Limits the file's write-backs in flight, with one permit for each further sector that may be
     * sent.
     */
    final Semaphore window = new Semaphore(RunSender.WINDOW_SECTORS);

    /** Write-backs that have begun, and replacements of chunks. */
    private int writeBacks;

    final List<FetchOp> fetches = new ArrayList<>(0);
    final ReadAhead.Stream stream = new ReadAhead.Stream();

    final FlushSchedule schedule = new FlushSchedule();
    final StoredEnd storedEnd = new StoredEnd();

    /**
     * The number of operations that need these pages until they finish. The pages must not be
     * dropped while there are any.
     */
    int pins;

    /**
     * Set when the pages have been dropped. A thread that finds it set looks the inode up again.
     */
    volatile boolean gone;

    /**
     * Completes when the dirty pages are dropped, so that flushes stop waiting for their chunks.
     */
    final CompletableFuture<Boolean> abandoned = new CompletableFuture<>();

    /**
     * Set when the file itself no longer exists, so that dropping its dirty bytes loses no data.
     */
    volatile boolean deleted;

    /** The state in which everything was flushed, or null while there may be unflushed data. */
    @Nullable Settled settled;

    /** The generation of the lease and the version of the inode under which all was flushed. */
    record Settled(long generation, long version) {}

    /**
     * Set when the lease has been returned. The pages are valid again only if the next lease
     * revalidates them.
     */
    volatile boolean parked;

    /** The change in allocated sectors that has not been reported yet. */
    long allocatedDelta;

    /** Further sectors that may have been allocated, and are not reported yet. Needs no lock. */
    final AtomicLong doubtful = new AtomicLong();

    private final PagePool pool;

    /** The files of the mount that have {@link #dirtyBlocks}. */
    private final Set<FilePages> dirtyFiles;

    /**
     * The last used block, if it still belongs to {@link #blocks}. The next access is often there
     * too.
     */
    private @Nullable PageBlock lastBlock;

    FilePages(InodeId inode, PagePool pool, Set<FilePages> dirtyFiles) {
        this.dirtyFiles = dirtyFiles;
        this.inode = inode;
        this.pool = pool;
    }

    /** The nodes hold other sectors for this file than before, as after a write-back. */
    void onReplaced() {
        try (var _ = lock.hold()) {
            writeBacks++;
        }
    }

    /** See {@link FileData#writeBacks}. */
    int writeBacks() {
        try (var _ = lock.hold()) {
            return flushes.isEmpty() ? writeBacks : -1;
        }
    }

    boolean isDirty() {
        try (var _ = lock.hold()) {
            return !dirtyBlocks.isEmpty() || !flushes.isEmpty();
        }
    }

    /** See {@link FileData#storedSize}. Takes the lock. */
    long storedSize() {
        try (var _ = lock.hold()) {
            if (dirtyBlocks.isEmpty()) {
                return Long.MAX_VALUE;
            }
            PageBlock first = dirtyBlocks.firstEntry().getValue();
            long sectorIndex =
                    (first.number << PageBlock.SHIFT) + Long.numberOfTrailingZeros(first.dirty);
            return Math.max(storedEnd.get(), sectorIndex << RunSplitter.SECTOR_SHIFT);
        }
    }

    boolean isPresent(long sectorIndex) {
        PageBlock block = blocks.get(sectorIndex >> PageBlock.SHIFT);
        return block != null && (block.present >>> (sectorIndex & 63) & 1) != 0;
    }

    /** The first sector index of {@code [from, end)} that is not in memory, or {@code end}. */
    long firstMissing(long from, long end) {
        return scan(from, end, false);
    }

    /** The first sector index of {@code [from, end)} that is in memory, or {@code end}. */
    long firstPresent(long from, long end) {
        return scan(from, end, true);
    }

    /**
     * Returns the end of a fetch that begins at the missing sector index {@code at}. To remain one
     * request, the fetch may read a few cached sectors again, but none whose content at the nodes
     * is in doubt.
     */
    long fetchEnd(long at, long end) {
        long stop = firstPresent(at, end);
        while (stop < end) {
            long next = firstMissing(stop, end);
            if (next == end || next - stop > FETCH_GAP_SECTORS || !isClean(stop, next)) {
                return stop;
            }
            stop = firstPresent(next, end);
        }
        return stop;
    }

    private boolean isClean(long from, long end) {
        for (long at = from; at < end; at++) {
            PageBlock block = block(at);
            if (((block.dirty | block.flushing) >>> (at & 63) & 1) != 0) {
                return false;
            }
        }
        return true;
    }

    private long scan(long from, long end, boolean wanted) {
        for (long at = from; at < end; ) {
            PageBlock block = blocks.get(at >> PageBlock.SHIFT);
            long present = block == null ? 0 : block.present;
            long bits = (wanted ? present : ~present) >>> (at & 63);
            if (bits != 0) {
                return Math.min(end, at + Long.numberOfTrailingZeros(bits));
            }
            at = (at | 63) + 1;
        }
        return end;
    }

    PageBlock block(long sectorIndex) {
        long number = sectorIndex >> PageBlock.SHIFT;
        PageBlock last = lastBlock;
        if (last != null && last.number == number) {
            return last;
        }
        PageBlock found = blocks.computeIfAbsent(number, n -> new PageBlock(this, n));
        lastBlock = found;
        return found;
    }

    /** Fills the target. All bytes must be in memory. */
    void copyOut(long offset, ByteBuffer target) {
        @Nullable PageBlock block = null;
        while (target.hasRemaining()) {
            long sectorIndex = RunSplitter.sectorOf(offset);
            int within = (int) (offset & (SECTOR - 1));
            int length = Math.min(SECTOR - within, target.remaining());
            if (block == null || block.number != sectorIndex >> PageBlock.SHIFT) {
                block = block(sectorIndex);
                block.referenced = true;
            }
            int frame = block.frame((int) (sectorIndex & 63));
            int at = target.position();
            if (frame == PageBlock.HOLE) {
                target.put(at, ZEROS, 0, length);
            } else {
                target.put(at, pool.slab(frame), PagePool.at(frame) + within, length);
            }
            target.position(at + length);
            offset += length;
        }
    }

    /**
     * Writes within one sector: either the whole sector, or a part of one that is in memory or
     * known to be zero.
     *
     * @param spare provides a page if one is needed
     * @return the number of newly dirty pages, 0 or 1
     */
    int write(long sectorIndex, int within, ByteBuffer source, int length, PageList spare) {
        PageBlock block = block(sectorIndex);
        int index = (int) (sectorIndex & 63);
        long bit = 1L << index;
        boolean present = (block.present & bit) != 0;
        int old = present ? block.frame(index) : PageBlock.HOLE;
        boolean isShared = (block.shared & bit) != 0;
        int frame = old;
        if (old == PageBlock.HOLE || isShared) {
            frame = spare.remove();
            if (length < SECTOR) {
                fill(frame, old);
            }
            block.put(index, frame);
        }
        pool.slab(frame).put(PagePool.at(frame) + within, source, source.position(), length);
        source.position(source.position() + length);
        boolean wasDirty = (block.dirty & bit) != 0;
        if (!wasDirty || frame != old) {
            pool.label(frame, inode, sectorIndex);
        }
        if (isShared) {
            pool.unlabel(old);
        }
        block.shared &= ~bit;
        block.referenced = true;
        if (!wasDirty) {
            onDirty(block, bit);
            if (old == PageBlock.HOLE) {
                block.unplaced |= bit;
            }
        }
        return wasDirty && !isShared ? 0 : 1;
    }

    /**
     * Takes over a dirty page of the previous process.
     *
     * @return its block, or null if the sector already has a page
     */
    @Nullable PageBlock inherit(long sectorIndex, int frame) {
        if (isPresent(sectorIndex)) {
            return null;
        }
        PageBlock block = block(sectorIndex);
        long bit = 1L << (sectorIndex & 63);
        block.put((int) (sectorIndex & 63), frame);
        onDirty(block, bit);
        block.unplaced |= bit;
        return block;
    }

    private void fill(int frame, int from) {
        ByteBuffer source = from == PageBlock.HOLE ? ZEROS : pool.slab(from);
        int at = from == PageBlock.HOLE ? 0 : PagePool.at(from);
        pool.slab(frame).put(PagePool.at(frame), source, at, SECTOR);
    }

    /**
     * Returns the sectors that are currently dirty, starting at the block of this sector index, as
     * a map from block number to a mask with one bit per sector. Takes the lock.
     */
    NavigableMap<Long, Long> dirtyFrom(long sectorIndex) {
        var sectors = new TreeMap<Long, Long>();
        try (var _ = lock.hold()) {
            dirtyBlocks
                    .tailMap(sectorIndex >> PageBlock.SHIFT)
                    .forEach((number, block) -> sectors.put(number, block.dirty));
        }
        return sectors;
    }

    /** Whether a sector was written again while its older bytes are in flight. */
    boolean hasRewrittenOnItsWay() {
        for (PageBlock block : dirtyBlocks.values()) {
            if ((block.dirty & block.flushing & ~block.shared) != 0) {
                return true;
            }
        }
        return false;
    }

    boolean hasFullBlock() {
        for (PageBlock block : dirtyBlocks.values()) {
            if (block.flushable() == -1L) {
                return true;
            }
        }
        return false;
    }

    /**
     * Drops all sectors if the file is clean and idle. Returns whether it did, in which case this
     * object can be discarded.
     */
    boolean dropIfIdle(PageList freed) {
        boolean idle =
                pins == 0
                        && !isDirty()
                        && fetches.isEmpty()
                        && schedule.failure == null
                        && allocatedDelta == 0
                        && doubtful.get() == 0;
        if (idle) {
            var cleaned = drop(0, Long.MAX_VALUE, freed);
            Invariant.check(cleaned == 0, "an idle file has nothing dirty");
            gone = true;
        }
        return idle;
    }

    /** Takes the lock, and holds it during the call to {@code to}. */
    void tellAllocatedDelta(FileData.AllocationSink to) {
        try (var _ = lock.hold()) {
            long told = doubtful.get();
            to.accept(allocatedDelta, told);
            doubtful.addAndGet(-told);
            allocatedDelta = 0;
        }
    }

    /** See {@link FileData#unreportedSectors}. Takes the lock. */
    long unreportedSectors() {
        try (var _ = lock.hold()) {
            // A reader may see these sectors again after they are told, so none is subtracted.
            long sectors = Math.max(0, allocatedDelta) + doubtful.get();
            for (PageBlock block : dirtyBlocks.values()) {
                sectors += Long.bitCount(block.unplaced);
            }
            return sectors;
        }
    }

    private void onDirty(PageBlock block, long bit) {
        if (block.dirty == 0) {
            if (dirtyBlocks.isEmpty()) {
                schedule.dirtySinceNs = System.nanoTime();
                dirtyFiles.add(this);
            }
            dirtyBlocks.put(block.number, block);
        }
        block.dirty |= bit;
        schedule.dirtySectors++;
        schedule.backlogBlocks += block.dirty == -1L ? 1 : 0;
        if (block.dirty == -1L && block.flushing == 0) {
            schedule.fullBlocks++;
        }
    }

    /** Marks sectors as outdated in the fetches in progress. */
    void outdateFetches(long from, long end) {
        for (FetchOp fetch : fetches) {
            fetch.outdate(from, end);
        }
    }

    /**
     * Collects dirty runs for write-back in ascending order, and marks them as in flight.
     *
     * @param onlyFull whether to take only completely dirty blocks, because others may be written
     *     again soon
     * @param sectorsMax stops after about this many sectors
     */
    List<FlushOp> collect(RunSplitter splitter, boolean onlyFull, int sectorsMax) {
        var ops = new ArrayList<FlushOp>();
        long runFrom = 0;
        long runEnd = 0;
        int taken = 0;
        for (PageBlock block : dirtyBlocks.values()) {
            long flushable = block.flushable();
            if (onlyFull && flushable != -1L) {
                continue;
            }
            if (taken >= sectorsMax) {
                break;
            }
            taken += Long.bitCount(flushable);
            long base = block.number << PageBlock.SHIFT;
            for (int at = 0; flushable >>> at != 0 && at < PageBlock.SECTORS; ) {
                int from = at + Long.numberOfTrailingZeros(flushable >>> at);
                int end = from + Long.numberOfTrailingZeros(~(flushable >>> from));
                if (base + from != runEnd) {
                    addOps(splitter, runFrom, runEnd, ops);
                    runFrom = base + from;
                }
                runEnd = base + end;
                at = end;
                if (at >= PageBlock.SECTORS) {
                    break;
                }
            }
        }
        addOps(splitter, runFrom, runEnd, ops);
        schedule.fullBlocks = 0;
        if (!onlyFull) {
            // Sectors that stay dirty are in flight, or were written again since.
            schedule.dirtySinceNs = System.nanoTime();
        }
        return ops;
    }

    private void addOps(RunSplitter splitter, long from, long end, List<FlushOp> ops) {
        long at = from;
        for (ChunkRun where : splitter.split(from, end, RunSplitter.RUN_SECTORS_MAX)) {
            SectorRun run = where.run();
            int[] frames = new int[run.count()];
            for (int i = 0; i < frames.length; i++) {
                PageBlock block = block(at + i);
                int index = (int) ((at + i) & 63);
                frames[i] = block.frame(index);
                block.flushing |= 1L << index;
                block.shared |= 1L << index;
            }
            var op = new FlushOp(this, where, at, frames);
            flushes.add(op);
            writeBacks++;
            ops.add(op);
            at += run.count();
        }
    }

    /**
     * Applies the result of a write-back to the pages.
     *
     * @param freed receives the pages that are now free
     * @return the number of dirty pages that are now clean or free
     */
    int finish(FlushOp op, boolean stored, PageList freed) {
        int cleaned = 0;
        for (int i = 0; i < op.count(); i++) {
            PageBlock block = block(op.from + i);
            long bit = 1L << ((op.from + i) & 63);
            block.flushing &= ~bit;
            if ((block.shared & bit) == 0) {
                freed.add(op.frames[i]);
                cleaned++;
            } else {
                block.shared &= ~bit;
                if (stored) {
                    pool.unlabel(op.frames[i]);
                    schedule.backlogBlocks -= block.dirty == -1L ? 1 : 0;
                    schedule.dirtySectors -= Long.bitCount(block.dirty & bit);
                    block.dirty &= ~bit;
                    block.unplaced &= ~bit;
                    cleaned++;
                }
            }
            if (((op.from + i) & 63) == 63 || i == op.count() - 1) {
                settle(block);
            }
        }
        flushes.remove(op);
        if (stored) {
            schedule.storedNs.set(System.nanoTime());
        }
        return cleaned;
    }

    /**
     * Drops sectors, including dirty ones. Sectors in flight keep their pages until {@link
     * #finish}.
     *
     * @return the number of dirty pages dropped
     */
    int drop(long from, long end, PageList freed) {
        outdateFetches(from, end);
        int cleaned = 0;
        for (PageBlock block : List.copyOf(blocks.values())) {
            long base = block.number << PageBlock.SHIFT;
            if (base < end && from < base + PageBlock.SECTORS) {
                int first = (int) Math.max(0, from - base);
                int last = (int) Math.min(PageBlock.SECTORS, end - base);
                cleaned += dropIn(block, PageBlock.mask(first, last), freed);
            }
        }
        return cleaned;
    }

    /** Drops sectors in one block. */
    int dropIn(PageBlock block, long mask, PageList freed) {
        for (long left = block.dirty & mask; left != 0; left &= left - 1) {
            pool.unlabel(block.frame(Long.numberOfTrailingZeros(left)));
        }
        int cleaned = Long.bitCount(block.dirty & ~block.shared & mask);
        for (long left = block.present & ~block.shared & mask; left != 0; left &= left - 1) {
            int frame = block.frame(Long.numberOfTrailingZeros(left));
            if (frame != PageBlock.HOLE) {
                freed.add(frame);
            }
        }
        schedule.backlogBlocks -= block.dirty == -1L && mask != 0 ? 1 : 0;
        schedule.dirtySectors -= Long.bitCount(block.dirty & mask);
        block.forget(mask);
        settle(block);
        return cleaned;
    }

    private void settle(PageBlock block) {

        if (block.dirty == 0 && dirtyBlocks.remove(block.number, block) && dirtyBlocks.isEmpty()) {
            dirtyFiles.remove(this);
        }
        if (block.isEmpty()) {
            blocks.remove(block.number, block);
            block.drop();
            lastBlock = null;
        }
    }

    /** Drops the clean sectors, and returns their pages. Takes the lock. */
    PageList dropClean() {
        var freed = new PageList(0);
        try (var _ = lock.hold()) {
            for (PageBlock block : List.copyOf(blocks.values())) {
                var _ = dropIn(block, block.present & ~block.dirty, freed);
            }
        }
        return freed;
    }

    /** See {@link FileData#copyDirty}. Takes the lock. */
    NavigableMap<Long, byte[]> copyDirty(long from, int sectorsMax) {
        var copies = new TreeMap<Long, byte[]>();
        try (var _ = lock.hold()) {
            for (PageBlock block : blocks.values()) {
                for (long left = block.present;
                        left != 0 && copies.size() < sectorsMax;
                        left &= left - 1) {
                    int index = Long.numberOfTrailingZeros(left);
                    long offset = ((block.number << PageBlock.SHIFT) + index) * SECTOR;
                    boolean isWanted = (block.dirty >>> index & 1) != 0 || offset > from - SECTOR;
                    if (isWanted && block.frame(index) != PageBlock.HOLE) {
                        var bytes = new byte[SECTOR];
                        copyOut(offset, ByteBuffer.wrap(bytes));
                        copies.put(offset, bytes);
                    }
                }
            }
        }
        return copies;
    }
}
