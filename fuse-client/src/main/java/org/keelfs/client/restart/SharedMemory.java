package org.keelfs.client.restart;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.LongBuffer;

/**
 * The memory of a mount that outlives its process: the words of the {@link MountRecord}, and the
 * slabs of {@link SharedPages}. Both begin as zeros. Thread-safe.
 */
public interface SharedMemory {
    /**
     * Returns the words of the record, after extending them to at least this many.
     *
     * @throws IOException if they cannot be extended
     */
    LongBuffer words(int wordsMin) throws IOException;

    /** Returns the same {@link SharedPages#SLAB_BYTES} bytes for each call with this index. */
    ByteBuffer slab(int index);

    /** Whether the slabs are a mapped file, rather than anonymous memory. */
    boolean isFile();
}
