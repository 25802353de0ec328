package org.keelfs.it.bench;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;

/** The bytes of one file of {@link MemoryFileSystem}. Missing chunks are holes. Thread-safe. */
final class MemoryBytes {
    static final int SECTOR = 4096;
    private static final int CHUNK = 4 * SECTOR;
    private static final byte[] HOLE = new byte[CHUNK];

    private final TreeMap<Long, byte[]> chunks = new TreeMap<>();
    private final AtomicLong bytesUsed;
    private long size;

    /**
     * @param bytesUsed by all files
     */
    MemoryBytes(AtomicLong bytesUsed) {
        this.bytesUsed = bytesUsed;
    }

    synchronized long size() {
        return size;
    }

    synchronized long sectors() {
        return (long) chunks.size() * (CHUNK / SECTOR);
    }

    synchronized int read(long offset, ByteBuffer into) {
        int wanted = Math.clamp(size - offset, 0, into.remaining());
        int done = 0;
        while (done < wanted) {
            int from = (int) ((offset + done) % CHUNK);
            int count = Math.min(wanted - done, CHUNK - from);
            into.put(chunks.getOrDefault((offset + done) / CHUNK, HOLE), from, count);
            done += count;
        }
        return wanted;
    }

    /** Writes at the offset, or at the end when it is negative. */
    synchronized void write(long offset, ByteBuffer source) {
        long at = offset < 0 ? size : offset;
        while (source.hasRemaining()) {
            int from = (int) (at % CHUNK);
            int count = Math.min(source.remaining(), CHUNK - from);
            source.get(chunks.computeIfAbsent(at / CHUNK, _ -> newChunk()), from, count);
            at += count;
        }
        size = Math.max(size, at);
    }

    private byte[] newChunk() {
        bytesUsed.addAndGet(CHUNK);
        return new byte[CHUNK];
    }

    synchronized void extend(long newSize) {
        size = Math.max(size, newSize);
    }

    synchronized void truncate(long newSize) {
        if (newSize < size) {
            zero(newSize, (size / CHUNK + 1) * CHUNK);
        }
        size = newSize;
    }

    synchronized void zero(long start, long end) {
        for (long index : List.copyOf(chunks.subMap(start / CHUNK, end / CHUNK + 1).keySet())) {
            int from = Math.clamp(start - index * CHUNK, 0, CHUNK);
            int to = Math.clamp(end - index * CHUNK, 0, CHUNK);
            if (to - from == CHUNK) {
                chunks.remove(index);
                bytesUsed.addAndGet(-CHUNK);
            } else {
                Arrays.fill(chunks.getOrDefault(index, HOLE), from, to, (byte) 0);
            }
        }
    }

    /** Returns the next offset that has data, or that is in a hole, or -1 if there is none. */
    synchronized long seek(long offset, boolean hole) {
        if (offset < 0 || offset >= size) {
            return -1;
        }
        if (!hole) {
            Long next = chunks.ceilingKey(offset / CHUNK);
            return next == null ? -1 : Math.max(offset, next * CHUNK);
        }
        long at = offset;
        while (chunks.containsKey(at / CHUNK)) {
            at = (at / CHUNK + 1) * CHUNK;
        }
        return Math.min(at, size);
    }
}
