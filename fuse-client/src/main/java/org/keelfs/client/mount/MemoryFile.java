package org.keelfs.client.mount;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.keelfs.client.restart.SharedMemory;
import org.keelfs.client.restart.SharedPages;

/**
 * The {@link SharedMemory} of a mount, in a sparse file that its supervisor keeps open. The record
 * is at its start. Guarded by its own monitor.
 */
final class MemoryFile implements SharedMemory {
    /** Where the slabs begin, which limits the record to 16 million slots. */
    private static final long SLABS_AT = 1L << 30;

    /** Slabs are mapped in groups, because Linux limits the number of mappings. */
    private static final int GROUP_SLABS = 64;

    private final Map<Integer, ByteBuffer> groups = new HashMap<>();
    private Path file;
    private LongBuffer words = LongBuffer.allocate(0);

    MemoryFile(Path file) {
        this.file = file;
    }

    /**
     * Whether this is a file of memfd_create(2). Any other may be on a disk, or on a small tmpfs.
     */
    synchronized boolean isInMemory() throws IOException {
        return Files.readSymbolicLink(file).toString().startsWith("/memfd:");
    }

    /** Continues in a new, empty file. No slab may be in use. */
    synchronized void moveTo(Path other) {
        file = other;
        words = LongBuffer.allocate(0);
    }

    @Override
    public synchronized LongBuffer words(int wordsMin) throws IOException {
        if (words.capacity() < wordsMin) {
            // The size of a record of 0.3.0 is that of its file.
            long bytes =
                    Math.max((long) wordsMin * Long.BYTES, isInMemory() ? 0 : Files.size(file));
            if (bytes > SLABS_AT) {
                throw new IOException("it has reached 1 GiB");
            }
            words = map(0, bytes).order(ByteOrder.nativeOrder()).asLongBuffer();
        }
        return words;
    }

    @Override
    public synchronized ByteBuffer slab(int index) {
        return groups.computeIfAbsent(index / GROUP_SLABS, this::mapGroup)
                .slice(index % GROUP_SLABS * SharedPages.SLAB_BYTES, SharedPages.SLAB_BYTES);
    }

    private ByteBuffer mapGroup(int group) {
        long bytes = (long) GROUP_SLABS * SharedPages.SLAB_BYTES;
        try {
            return map(SLABS_AT + group * bytes, bytes);
        } catch (IOException e) {
            throw new UncheckedIOException("the cache of the mount cannot grow", e);
        }
    }

    private ByteBuffer map(long offset, long bytes) throws IOException {
        // The interrupt of an application's request closes the channel, and must not fail the call.
        boolean wasInterrupted = false;
        try {
            while (true) {
                wasInterrupted |= Thread.interrupted();
                try (var open = new RandomAccessFile(file.toFile(), "rw")) {
                    return open.getChannel().map(FileChannel.MapMode.READ_WRITE, offset, bytes);
                } catch (ClosedByInterruptException _) {
                    wasInterrupted = true;
                }
            }
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    @Override
    public boolean isFile() {
        return true;
    }
}
