package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.InodeId;
import org.keelfs.register.WholeChunk;

/**
 * Contents of files: dirty sectors in a limited buffer, clean sectors in a limited cache,
 * read-ahead, encryption, quorum I/O. It knows offsets and bytes. Leases, sizes, times and
 * permissions belong to the callers.
 *
 * <p>The caller holds the lease READ for reads and WRITE for writes. Reads and writes of one inode
 * may run at the same time, but {@code truncate} and {@code trim} must run alone. Blocking calls
 * run on virtual threads. Failures are {@link org.keelfs.base.FsException}: EIO, ENOSPC, ESTALE
 * (the file is deleted), EINTR. A call that waits too long gets EIO at its deadline.
 */
public interface FileData {
    /**
     * Fills all of {@code target}. The caller has cut it at the end of the file. Bytes that were
     * never written are zeros. Returns false and reads nothing when {@code mayBlock} is false and
     * some bytes are not in memory.
     */
    boolean read(InodeId inode, long offset, ByteBuffer target, boolean mayBlock);

    /**
     * Puts all of {@code source} into the write buffer. Returns false and takes nothing when {@code
     * mayBlock} is false and the write would have to wait for room, or for the rest of a partial
     * sector.
     *
     * @param sizeBefore the file's size: sectors behind it are zero and are not read
     */
    boolean write(InodeId inode, long offset, ByteBuffer source, long sizeBefore, boolean mayBlock);

    /**
     * Makes everything written before this call durable at a majority. Throws the failure of a
     * write-back whose data is still in doubt or lost, unless {@link #markDeleted} was called.
     */
    void flush(InodeId inode);

    /**
     * Begins to flush small files. One call gets the layouts of all. The caller then flushes each
     * file by itself, and hears of failures there. If several were dirty, all other files follow in
     * the background.
     *
     * @return completes, never with a failure, when these flushes have ended
     */
    CompletableFuture<?> flushTogether(Collection<InodeId> inodes);

    /**
     * Files that the background has made durable since the last call. Their size, times and change
     * in allocated sectors should now go to the metadata server.
     */
    List<InodeId> takeFlushed();

    /**
     * Passes on the change in allocated sectors since the last call, for the metadata server.
     * {@link #unreportedSectors} counts the sectors until {@code to} has returned.
     */
    void tellAllocatedDelta(InodeId inode, LongConsumer to);

    /**
     * Allocated sectors that the metadata server does not know yet. Dirty sectors count at once,
     * like delayed allocations in ext4: tar(1) and cp(1) take a file without blocks for a hole. A
     * sector that is overwritten may count twice.
     */
    long unreportedSectors(InodeId inode);

    /**
     * Number of write-backs of the file that have begun, or -1 while one is in progress. A
     * write-back beside a truncation may put bytes behind the new end into a new chunk.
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
     * The file now ends at {@code newSize}. Drops buffered and cached sectors beyond it. Forgets
     * the layouts of chunks beyond the end, which the server has dropped. Waits for writes in
     * flight there. Writes nothing, so it needs no space. The caller calls {@link #trim} before the
     * file grows.
     */
    void truncate(InodeId inode, long oldSize, long newSize);

    /**
     * Makes {@code [from, to)} read as zeros. Partial sectors are written in the buffer, whole
     * sectors are trimmed at the nodes now.
     */
    void punch(InodeId inode, long from, long to);

    /**
     * Like punch, but only in existing chunks, and to the end of the sector of {@code to}. A new
     * holder of WRITE calls this before the file grows (DESIGN, "Files and chunks", size after a
     * crash).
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

    /**
     * The file has other chunks at {@code [first, end)} now. Forgets clean sectors and layouts
     * there. No sector there may be dirty.
     */
    void replaced(InodeId inode, long first, long end);

    /**
     * The next offset from {@code offset} on with data, or with a hole, or -1 when there is none
     * below {@code size}.
     */
    long seek(InodeId inode, long offset, long size, boolean data);

    /**
     * The chunks of which every replica has everything (R4), for a lease that is returned with
     * everything flushed.
     */
    List<WholeChunk> handOver(InodeId inode);

    /**
     * Whether a write under this lease may or may not have reached the nodes, even if it failed
     * with EIO.
     */
    boolean isInDoubt(InodeId inode);

    /**
     * Reads whole files into memory before a program asks for them, all together. The caller uses
     * their leases until the end. Never waits.
     *
     * @param sizes of the files, in bytes; each file has one chunk at most. 0: only the layout of
     *     its first chunk
     * @return completes at the end, also when files could not be read
     */
    CompletableFuture<?> fetchAhead(Map<InodeId, Long> sizes);

    /**
     * Why bytes of the inode are still dirty, or null when the last write-back did not fail.
     * Write-back tries again.
     */
    @Nullable Errno failure(InodeId inode);

    /** Whether write-back of this range needs no further layout. Never waits. */
    boolean isOpenForWrites(InodeId inode, long offset, int length);

    /**
     * Creates or copies the chunks of this range now, as its write-back would. ENOSPC without room.
     */
    void openForWrites(InodeId inode, long offset, int length);

    /**
     * Everything is flushed and the lease is being returned. The sectors in memory may be valid
     * again under a later lease; see {@link #resume}.
     *
     * @param generation of the lease
     * @param version of the inode under it
     */
    void settle(InodeId inode, long generation, long version);

    /**
     * The lease is returned. Forgets layouts and epochs of the inode, and keeps the sectors that
     * {@link #settle} marked. Returns false when there are none: then the caller forgets
     * everything.
     */
    boolean park(InodeId inode);

    /**
     * A new lease has arrived. Call this before anything else under the lease.
     *
     * @param version of the inode under it
     * @param certainSince lease generation from which an unchanged version also means unchanged
     *     bytes; 0: never
     */
    void resume(InodeId inode, long version, long certainSince);

    /**
     * The file no longer exists. Call this before {@link #abandon}, so that a flush in progress
     * does not report the dropped bytes as lost. Never waits.
     */
    void markDeleted(InodeId inode);

    /**
     * The lease is lost. Forgets all sectors, layouts and epochs of the inode. Returns whether some
     * bytes were not written.
     */
    boolean abandon(InodeId inode);

    /**
     * Copies the dirty sectors, and all sectors in memory that reach behind the offset {@code
     * from}. Returns them by offset. Never waits.
     *
     * @param sectorsMax the copy ends after so many sectors
     */
    NavigableMap<Long, byte[]> copyUnsent(InodeId inode, long from, int sectorsMax);
}
