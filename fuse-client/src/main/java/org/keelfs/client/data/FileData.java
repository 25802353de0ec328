package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.InodeId;
import org.keelfs.register.WholeChunk;

/**
 * Reads and writes the contents of files. Behind this interface are a bounded buffer of dirty
 * sectors, a bounded cache of clean sectors, read-ahead, encryption and quorum I/O. It deals only
 * in offsets and bytes: leases, file sizes, times and permissions are the callers' responsibility.
 *
 * <p>The caller holds a READ lease for reads and a WRITE lease for writes. Reads and writes of one
 * inode may run concurrently, but {@code truncate} and {@code trim} must run alone. Blocking calls
 * run on virtual threads. Failures are thrown as {@link org.keelfs.base.FsException} with EIO,
 * ENOSPC, ESTALE (the file is deleted) or EINTR. A call that is still waiting at its deadline fails
 * with EIO.
 */
public interface FileData {
    /**
     * Fills all of {@code target}, which the caller has already limited to the end of the file.
     * Bytes that were never written read as zeros. Returns false and reads nothing if {@code
     * mayBlock} is false and some bytes are not in memory.
     */
    boolean read(InodeId inode, long offset, ByteBuffer target, boolean mayBlock);

    /**
     * Begins to fetch the bytes that a short read has missed. Never blocks.
     *
     * @return see {@link org.keelfs.client.api.WouldBlock#whenReady}; null for a long read
     */
    @Nullable Executor fetchMissed(InodeId inode, long offset, int bytes);

    /**
     * Copies all of {@code source} into the write buffer. Returns false and copies nothing if
     * {@code mayBlock} is false and the write would have to wait for buffer space, or for the rest
     * of a partial sector to be read.
     *
     * @param sizeBefore the file's size before the write; sectors beyond it are zeros and need not
     *     be read
     */
    boolean write(InodeId inode, long offset, ByteBuffer source, long sizeBefore, boolean mayBlock);

    /** Returns the data path for files under a DIRECT lease, which bypasses all buffers. */
    SharedSectors shared();

    /** Returns null if the mount has no cache on its disk. */
    @Nullable CacheControl diskCache();

    /**
     * Makes everything written before this call durable at a majority of replicas. Throws the
     * failure of a write-back whose data is still in doubt or lost, unless {@link #markDeleted} was
     * called.
     */
    void flush(InodeId inode);

    /**
     * Starts flushing several small files, fetching all their layouts in one call. The caller then
     * flushes each file individually, which is where failures are reported. If several of them were
     * dirty, all other dirty files are flushed afterwards in the background.
     *
     * @return a future that completes, never exceptionally, when these flushes have finished
     */
    CompletableFuture<?> flushTogether(Collection<InodeId> inodes);

    /**
     * Returns the files that background write-back has made durable since the last call. The caller
     * should now send their size, times and change in allocated sectors to the metadata server.
     */
    List<InodeId> takeFlushed();

    /**
     * Passes the change in allocated sectors since the last call to {@code to}, for the metadata
     * server. {@link #unreportedSectors} includes these sectors until {@code to} has returned.
     */
    void tellAllocatedDelta(InodeId inode, AllocationSink to);

    /** Receives a change in the number of a file's allocated sectors. */
    @FunctionalInterface
    interface AllocationSink {
        /**
         * The nodes hold {@code delta} more sectors, and possibly {@code doubtful} further ones.
         */
        void accept(long delta, long doubtful);
    }

    /**
     * Returns an upper bound for the allocated sectors that have not been told yet. Dirty sectors
     * are included at once, like delayed allocations in ext4, because tar(1) and cp(1) treat a file
     * without blocks as a hole. An overwritten sector may be counted twice.
     */
    long unreportedSectors(InodeId inode);

    /**
     * Returns the number of write-backs of the file that have begun, or -1 while one is in
     * progress. Callers need this because a write-back that runs concurrently with a truncation may
     * put bytes beyond the new end into a new chunk. {@link #replaced} counts too, so that a clone
     * notices another clone into its source.
     */
    int writeBacks(InodeId inode);

    /** Whether some bytes are not durable at a majority yet. */
    boolean isDirty(InodeId inode);

    /**
     * The largest size of the file that covers only stored bytes; {@link Long#MAX_VALUE} for a
     * clean file. Bytes below it may have been overwritten again since they were stored.
     */
    long storedSize(InodeId inode);

    /** Whether the nodes have refused a write-back for lack of space in the last seconds. */
    boolean isWaitingForSpace();

    /** Inodes with bytes that are not durable yet, for shutdown and messages. */
    List<InodeId> dirtyInodes();

    /**
     * Truncates the cached file to {@code newSize}. It drops the dirty and clean sectors beyond the
     * new end, waits for writes in flight there, and forgets the layouts of the chunks beyond it,
     * which the server has dropped. It writes nothing, so it needs no free space. The caller must
     * call {@link #trim} before the file grows again.
     */
    void truncate(InodeId inode, long oldSize, long newSize);

    /**
     * Makes {@code [from, to)} read as zeros. Partial sectors are written in the buffer, whole
     * sectors are trimmed at the nodes now.
     */
    void punch(InodeId inode, long from, long to);

    /**
     * Erases a range like {@link #punch}, but only in existing chunks, and up to the end of the
     * sector that contains {@code to}. A new holder of the WRITE lease calls this before the file
     * grows (DESIGN, "Files and chunks", size after a crash).
     */
    void trim(InodeId inode, long from, long to);

    /**
     * Prepares chunks {@code [first, end)} for a clone: each existing chunk becomes OPEN in an
     * epoch without a writer. The whole file must be flushed. Returns the number of sectors with
     * data in them.
     */
    long freeze(InodeId inode, long first, long end);

    /** Number of sectors with data in chunks {@code [first, end)}, dirty sectors included. */
    long allocated(InodeId inode, long first, long end);

    /** The next few indexes of stored chunks, from this one on. Empty if there is none. */
    List<Long> chunksFrom(InodeId inode, long first);

    /**
     * Discards the clean sectors and layouts of the chunks {@code [first, end)}, after other chunks
     * have replaced them. No sector in that range may be dirty.
     */
    void replaced(InodeId inode, long first, long end);

    /**
     * The next offset from {@code offset} on with data, or with a hole, or -1 when there is none
     * below {@code size}.
     */
    long seek(InodeId inode, long offset, long size, boolean data);

    /**
     * Returns the chunks whose replicas all have every write (R4), for a lease that is being
     * returned with everything flushed.
     */
    List<WholeChunk> handOver(InodeId inode);

    /**
     * Whether a write under this lease may or may not have reached the nodes, even if it failed
     * with EIO.
     */
    boolean isInDoubt(InodeId inode);

    /**
     * Prefetches whole files into memory, all in one batch, before an application asks for them.
     * The caller keeps their leases in use until the prefetch has finished. Never blocks.
     *
     * @param sizes the size of each file in bytes, at most one chunk. A size of 0 fetches only the
     *     layout of the file's first chunk
     * @return a future that completes when the prefetch has finished, even if some files could not
     *     be read
     */
    CompletableFuture<?> fetchAhead(Map<InodeId, Long> sizes);

    /**
     * Returns the error of the inode's last write-back, or null if it did not fail. The bytes stay
     * dirty, and write-back is retried.
     */
    @Nullable Errno failure(InodeId inode);

    /** Whether write-back of this range needs no further layout. Never waits. */
    boolean isOpenForWrites(InodeId inode, long offset, int length);

    /**
     * Creates or copies the chunks of this range now, as its write-back would. Throws ENOSPC if
     * there is no free space.
     */
    void openForWrites(InodeId inode, long offset, int length);

    /**
     * Records that everything is flushed and the lease is about to be returned. The sectors in
     * memory may become valid again under a later lease; see {@link #resume}.
     *
     * @param generation the generation of the lease
     * @param version the version of the inode under that lease
     */
    void settle(InodeId inode, long generation, long version);

    /**
     * Sets the cached sectors aside when the lease is returned. It forgets the inode's layouts and
     * epochs, but keeps the sectors that {@link #settle} marked. Returns false if there are none,
     * in which case the caller discards everything.
     */
    boolean park(InodeId inode);

    /**
     * Revalidates or discards the parked sectors when a new lease arrives. Call this before
     * anything else under the lease.
     *
     * @param version the version of the inode under the new lease
     * @param certainSince the lease generation from which an unchanged version also implies
     *     unchanged bytes, or 0 if it never does
     */
    void resume(InodeId inode, long version, long certainSince);

    /**
     * Keeps a file that the server is about to create from using a chunk that was allocated in
     * advance. Never blocks.
     *
     * @return to be run if the file's lease arrives with its creation
     */
    Runnable withholdSpareChunk(InodeId inode);

    /**
     * Records that the file no longer exists. Call this before {@link #abandon}, so that a flush in
     * progress does not report the dropped bytes as lost. Never blocks.
     */
    void markDeleted(InodeId inode);

    /**
     * Discards all sectors, layouts and epochs of the inode after its lease was lost. Returns
     * whether any of the discarded bytes were dirty.
     */
    boolean abandon(InodeId inode);

    /**
     * Copies the dirty sectors, and all sectors in memory that extend beyond the offset {@code
     * from}. Returns them by offset. Never blocks.
     *
     * @param sectorsMax the maximum number of sectors to copy
     */
    NavigableMap<Long, byte[]> copyDirty(InodeId inode, long from, int sectorsMax);

    /** The end of the file's last dirty sector, in bytes, or 0. */
    long dirtyEnd(InodeId inode);
}
