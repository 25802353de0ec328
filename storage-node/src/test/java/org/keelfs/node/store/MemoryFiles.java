package org.keelfs.node.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * A disk in memory that can fail and lose what was not synced. Thread-safe: one lock. A crash keeps
 * synced bytes and any part of the others, in blocks; after it the old object refuses everything.
 */
final class MemoryFiles implements StoreFiles {
    private static final int BLOCK = 512;

    private static final class Content {
        byte[] bytes = new byte[0];
        byte[] synced = new byte[0];

        Content copy() {
            var copy = new Content();
            copy.bytes = bytes.clone();
            copy.synced = bytes.clone();
            return copy;
        }
    }

    private final TreeMap<String, Content> files = new TreeMap<>();
    private TreeMap<String, Content> syncedNames = new TreeMap<>();
    private boolean dead;

    /** Bytes that writes may still take before they fail; negative: no limit. */
    long writeBudget = -1;

    /** Bytes that a write call takes at most, so that all writes are short. */
    long writeMax = Long.MAX_VALUE;

    /** Calls of sync until one fails; negative: none does. */
    int syncsLeft = -1;

    /** Time that a sync takes at least. */
    volatile int syncMs;

    /** A sync copies nothing and takes no time. Such a disk cannot crash. */
    volatile boolean syncsAtOnce;

    /** If set, each sync of a file needs a permit to end. */
    volatile Semaphore syncGate;

    final AtomicInteger syncsBegun = new AtomicInteger();

    /** What the file system says is free. */
    volatile long usable = 1L << 40;

    /** Size of the disk. Writes beyond it are taken: tests look at what is free. */
    long capacity = 1L << 40;

    int punched;

    /** Handles that may be open at once. */
    int openMax = Integer.MAX_VALUE;

    /** The next attempts to open a file that find no descriptor. */
    int refusals;

    /** Handles that are open. */
    private int open;

    /** What a power cut leaves: synced bytes, and others as the dice say. */
    synchronized MemoryFiles crash(Random random) {
        dead = true;
        var after = new MemoryFiles();
        double kept = random.nextInt(3) / 2.0;
        for (var name : syncedNames.keySet()) {
            var content = syncedNames.get(name);
            var left = new Content();
            int size =
                    content.synced.length
                            + (content.bytes.length > content.synced.length
                                    ? random.nextInt(
                                            content.bytes.length - content.synced.length + 1)
                                    : 0);
            left.bytes = Arrays.copyOf(content.synced, size);
            for (int at = 0; at < size; at += BLOCK) {
                int end = Math.min(size, at + BLOCK);
                if (end > content.synced.length && random.nextDouble() < kept) {
                    int from = Math.max(at, content.synced.length);
                    System.arraycopy(content.bytes, from, left.bytes, from, end - from);
                }
            }
            left.synced = left.bytes.clone();
            after.files.put(name, left);
        }
        after.syncedNames = new TreeMap<>(after.files);
        return after;
    }

    /** The same files as they are, synced or not: what kill -9 leaves. */
    synchronized MemoryFiles kill() {
        dead = true;
        return copy();
    }

    /** An independent copy. */
    synchronized MemoryFiles copy() {
        var copy = new MemoryFiles();
        files.forEach((name, content) -> copy.files.put(name, content.copy()));
        copy.syncedNames = new TreeMap<>(copy.files);
        return copy;
    }

    synchronized byte[] bytes(String name) {
        return files.get(name).bytes.clone();
    }

    synchronized void put(String name, byte[] bytes) {
        var content = new Content();
        content.bytes = bytes.clone();
        content.synced = bytes.clone();
        files.put(name, content);
        syncedNames.put(name, content);
    }

    private void checkAlive() throws IOException {
        if (dead) {
            throw new IOException("the state machine is off");
        }
    }

    @Override
    public synchronized List<String> list() throws IOException {
        checkAlive();
        return List.copyOf(files.keySet());
    }

    @Override
    public synchronized StoreFile open(String name) throws IOException {
        checkAlive();
        takeHandle(name);
        return new Handle(files.computeIfAbsent(name, _ -> new Content()));
    }

    @Override
    public synchronized StoreFile openToRead(String name) throws IOException {
        checkAlive();
        var content = files.get(name);
        if (content == null) {
            throw new NoSuchFileException(name);
        }
        takeHandle(name);
        return new Handle(content);
    }

    private synchronized void takeHandle(String name) throws IOException {
        if (open >= openMax || refusals-- > 0) {
            throw new FileSystemException(name, null, "Too many open files");
        }
        open++;
    }

    /** Handles that are open now. */
    synchronized int openCount() {
        return open;
    }

    @Override
    public synchronized void delete(String name) throws IOException {
        checkAlive();
        files.remove(name);
    }

    @Override
    public synchronized void rename(String from, String to) throws IOException {
        checkAlive();
        files.put(to, files.remove(from));
    }

    @Override
    public synchronized void syncDirectory() throws IOException {
        checkAlive();
        syncedNames = new TreeMap<>(files);
    }

    /** Whether a power cut leaves this file. */
    synchronized boolean hasDurableName(String name) {
        return syncedNames.containsKey(name);
    }

    @Override
    public synchronized long usableBytes() {
        long used = files.values().stream().mapToLong(content -> content.bytes.length).sum();
        return Math.min(usable, capacity - used);
    }

    @Override
    public long totalBytes() {
        return 1L << 40;
    }

    @Override
    public synchronized void punch(String name, long offset, long length) throws IOException {
        checkAlive();
        var content = files.get(name);
        Arrays.fill(content.bytes, (int) offset, (int) (offset + length), (byte) 0);
        Arrays.fill(content.synced, (int) offset, (int) (offset + length), (byte) 0);
        punched++;
    }

    private final class Handle implements StoreFile {
        private final Content content;
        private boolean closed;

        Handle(Content content) {
            this.content = content;
        }

        @Override
        public long write(ByteBuffer[] buffers, int count, long offset) throws IOException {
            synchronized (MemoryFiles.this) {
                checkAlive();
                var parts = new ArrayList<byte[]>();
                long total = 0;
                for (int i = 0; i < count && total < writeMax; i++) {
                    long take = Math.min(buffers[i].remaining(), writeMax - total);
                    if (writeBudget >= 0) {
                        take = Math.min(take, writeBudget);
                        writeBudget -= take;
                    }
                    byte[] part = new byte[(int) take];
                    buffers[i].get(part);
                    parts.add(part);
                    total += take;
                    if (buffers[i].hasRemaining()) {
                        break;
                    }
                }
                if (total == 0 && writeBudget == 0) {
                    throw new IOException("No space left on device");
                }
                int end = (int) (offset + total);
                if (end > content.bytes.length) {
                    content.bytes = Arrays.copyOf(content.bytes, end);
                }
                int at = (int) offset;
                for (byte[] part : parts) {
                    System.arraycopy(part, 0, content.bytes, at, part.length);
                    at += part.length;
                }
                return total;
            }
        }

        @Override
        public int read(ByteBuffer buffer, long offset) throws IOException {
            synchronized (MemoryFiles.this) {
                if (dead || closed) {
                    throw new ClosedChannelException();
                }
                int left = (int) (content.bytes.length - offset);
                if (left <= 0) {
                    return -1;
                }
                int n = Math.min(left, buffer.remaining());
                buffer.put(content.bytes, (int) offset, n);
                return n;
            }
        }

        @Override
        public void sync() throws IOException {
            if (syncsAtOnce) {
                return;
            }
            // Bytes that are written during a sync are not durable after it.
            byte[] before;
            synchronized (MemoryFiles.this) {
                before = content.bytes.clone();
            }
            syncsBegun.incrementAndGet();
            if (syncGate instanceof Semaphore gate) {
                gate.acquireUninterruptibly();
            }
            LockSupport.parkNanos(syncMs * 1_000_000L);
            synchronized (MemoryFiles.this) {
                checkAlive();
                if (syncsLeft == 0) {
                    throw new IOException("Input/output error");
                }
                syncsLeft--;
                content.synced = before;
            }
        }

        @Override
        public long size() {
            synchronized (MemoryFiles.this) {
                return content.bytes.length;
            }
        }

        @Override
        public void truncate(long size) throws IOException {
            synchronized (MemoryFiles.this) {
                checkAlive();
                content.bytes = Arrays.copyOf(content.bytes, (int) size);
            }
        }

        @Override
        public void close() {
            synchronized (MemoryFiles.this) {
                open -= closed ? 0 : 1;
                closed = true;
            }
        }
    }
}
