package org.keelfs.buffer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Allocates reference-counted off-heap buffers (payloads) within a fixed budget of bytes, and
 * reuses released ones. When the budget is exhausted, a caller either fails or waits, depending on
 * the method. Thread-safe: one lock guards all state.
 *
 * <p>The bytes of a new payload are not cleared.
 */
public final class BufferPool implements AutoCloseable {
    /* Memory comes in blocks of a few sizes. The pool keeps returned blocks for the next request.
     * Sizes are 4160 bytes times a power of two, and one and a half times that. So n stored sectors
     * of 4128 bytes fit wherever n sectors of 4096 bytes do, and at most a third of a block is
     * unused.
     *
     * The budget covers blocks in use and kept blocks. When kept blocks of other sizes fill the
     * budget, the system gets them back. Payloads above the largest size are allocated and freed
     * each time. Threads wait for memory in the order of arrival: short requests do not starve long
     * ones.
     */
    /** One stored sector with its share of the log record's header. */
    private static final int SMALLEST_BLOCK = 4160;

    /** Even sizes double from the smallest. The last size is 1024 sectors, the longest frame. */
    private static final int SIZE_COUNT = 21;

    private static final int ALIGNMENT_BYTES = 64;

    private static final byte SPOILED = (byte) 0xDB;

    /** True in all tests. */
    private static final boolean SPOILS = BufferPool.class.desiredAssertionStatus();

    private final String name;
    private final long budgetBytes;
    private final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private final ArrayDeque<Block>[] kept;

    @GuardedBy("lock")
    private final ArrayDeque<Condition> waiters = new ArrayDeque<>();

    @GuardedBy("lock")
    private long bytesInUse;

    @GuardedBy("lock")
    private long bytesKept;

    @GuardedBy("lock")
    private boolean closed;

    /**
     * Memory of a fixed size. Each block has an arena of its own, so that it can be freed alone.
     */
    private record Block(Arena arena, ByteBuffer memory) {
        @SuppressWarnings("MustBeClosedChecker") // see free()
        static Block of(int bytes) {
            Arena arena = Arena.ofShared();
            return new Block(arena, arena.allocate(bytes, ALIGNMENT_BYTES).asByteBuffer());
        }

        int bytes() {
            return memory.capacity();
        }

        void free() {
            arena.close();
        }
    }

    /**
     * @param name for messages
     * @param budgetBytes the most memory that the pool holds
     */
    @SuppressWarnings({"unchecked", "rawtypes"})
    public BufferPool(String name, long budgetBytes) {
        this.name = name;
        this.budgetBytes = budgetBytes;
        this.kept = new ArrayDeque[SIZE_COUNT];
        for (int i = 0; i < SIZE_COUNT; i++) {
            kept[i] = new ArrayDeque<>();
        }
    }

    public long budgetBytes() {
        return budgetBytes;
    }

    /** Bytes of the blocks that are handed out. */
    public long bytesInUse() {
        lock.lock();
        try {
            return bytesInUse;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Allocates a buffer without waiting.
     *
     * @throws BudgetExceededException if the budget is exhausted
     */
    public PayloadBuffer allocate(int length) {
        var payload = tryAllocate(length);
        if (payload == null) {
            throw exceeded(length);
        }
        return payload;
    }

    /** Allocates a buffer, or returns null if the budget is currently exhausted. */
    public @Nullable PayloadBuffer tryAllocate(int length) {
        if (length == 0) {
            return PayloadBuffer.EMPTY;
        }
        Block block;
        lock.lock();
        try {
            block = waiters.isEmpty() ? take(blockBytes(length)) : null;
        } finally {
            lock.unlock();
        }
        return block == null ? null : payload(block, length);
    }

    /**
     * Allocates a buffer, waiting for memory if necessary. Never call this on an event loop.
     *
     * @throws BudgetExceededException if not enough memory became free in time
     */
    public PayloadBuffer allocate(int length, long timeoutMs) throws InterruptedException {
        if (length == 0) {
            return PayloadBuffer.EMPTY;
        }
        Block block;
        lock.lock();
        try {
            block = await(blockBytes(length), TimeUnit.MILLISECONDS.toNanos(timeoutMs));
        } finally {
            lock.unlock();
        }
        if (block == null) {
            throw exceeded(length);
        }
        return payload(block, length);
    }

    @GuardedBy("lock")
    private @Nullable Block await(int bytes, long timeoutNs) throws InterruptedException {
        Block block = waiters.isEmpty() ? take(bytes) : null;
        if (block != null || bytes > budgetBytes) {
            return block;
        }
        Condition turn = lock.newCondition();
        waiters.add(turn);
        try {
            long leftNs = timeoutNs;
            while (block == null && leftNs > 0) {
                leftNs = turn.awaitNanos(leftNs);
                block = turn.equals(waiters.peek()) ? take(bytes) : null;
            }
            return block;
        } finally {
            waiters.remove(turn);
            wakeFirst();
        }
    }

    @GuardedBy("lock")
    private void wakeFirst() {
        Condition first = waiters.peek();
        if (first != null) {
            first.signal();
        }
    }

    /** Bytes of the block that holds this length. */
    private static int blockBytes(int length) {
        int size = sizeIndex(length);
        return size < 0 ? length : bytesOf(size);
    }

    /**
     * Index of the smallest size that holds this length, or -1 when the length is above all sizes.
     */
    private static int sizeIndex(int length) {
        if (length <= SMALLEST_BLOCK) {
            return 0;
        }
        // Size 2k is the smallest size times 2^k, size 2k + 1 is one and a half times that.
        int k = 31 - Integer.numberOfLeadingZeros((length - 1) / SMALLEST_BLOCK);
        int size = length <= bytesOf(2 * k + 1) ? 2 * k + 1 : 2 * k + 2;
        return size < SIZE_COUNT ? size : -1;
    }

    private static int bytesOf(int size) {
        int even = SMALLEST_BLOCK << (size >> 1);
        return (size & 1) == 0 ? even : even + (even >> 1);
    }

    @GuardedBy("lock")
    private @Nullable Block take(int bytes) {
        if (closed) {
            throw new IllegalStateException("buffer pool " + name + " is closed");
        }
        int size = sizeIndex(bytes);
        Block block = size < 0 ? null : kept[size].pollLast();
        if (block != null) {
            bytesKept -= bytes;
        } else {
            if (bytesInUse + bytes > budgetBytes) {
                return null;
            }
            freeKept(bytesInUse + bytesKept + bytes - budgetBytes);
            block = Block.of(bytes);
        }
        bytesInUse += bytes;
        return block;
    }

    /** Frees kept blocks, the largest first, until this many bytes are free. */
    @GuardedBy("lock")
    private void freeKept(long bytes) {
        long left = bytes;
        for (int size = SIZE_COUNT - 1; size >= 0 && left > 0; size--) {
            Block block;
            while (left > 0 && (block = kept[size].pollFirst()) != null) {
                left -= block.bytes();
                bytesKept -= block.bytes();
                block.free();
            }
        }
    }

    private PayloadBuffer payload(Block block, int length) {
        return new CountedPayload(block.memory().slice(0, length), () -> giveBack(block));
    }

    /**
     * Fills released memory with a pattern if assertions are enabled, so that tests fail when
     * something still reads it.
     */
    public static void spoil(ByteBuffer memory, int offset, int length) {
        if (SPOILS) {
            MemorySegment.ofBuffer(memory).asSlice(offset, length).fill(SPOILED);
        }
    }

    private void giveBack(Block block) {
        spoil(block.memory(), 0, block.bytes());
        int size = sizeIndex(block.bytes());
        boolean free = true;
        lock.lock();
        try {
            bytesInUse -= block.bytes();
            if (size >= 0 && !closed) {
                kept[size].addLast(block);
                bytesKept += block.bytes();
                free = false;
            }
            wakeFirst();
        } finally {
            lock.unlock();
        }
        if (free) {
            block.free();
        }
    }

    private BudgetExceededException exceeded(int length) {
        return new BudgetExceededException(
                "buffer pool %s: no space for %d bytes, %d of %d are in use"
                        .formatted(name, length, bytesInUse(), budgetBytes));
    }

    /** Frees the kept blocks. Blocks in use are freed when they are released. */
    @Override
    public void close() {
        lock.lock();
        try {
            closed = true;
            freeKept(bytesKept);
        } finally {
            lock.unlock();
        }
    }
}
