package org.keelfs.client.restart;

import java.nio.ByteBuffer;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/** Stands in for shared memory in a client without a supervisor. Guarded by its own monitor. */
public final class PrivateMemory implements SharedMemory {
    private final Map<Integer, ByteBuffer> slabs = new HashMap<>();
    private LongBuffer words = LongBuffer.allocate(0);

    @Override
    public synchronized LongBuffer words(int wordsMin) {
        if (words.capacity() < wordsMin) {
            words = LongBuffer.wrap(Arrays.copyOf(words.array(), wordsMin));
        }
        return words;
    }

    @Override
    public synchronized ByteBuffer slab(int index) {
        return slabs.computeIfAbsent(
                index,
                _ ->
                        ByteBuffer.allocateDirect(SharedPages.SLAB_BYTES + SharedPages.PAGE_BYTES)
                                .alignedSlice(SharedPages.PAGE_BYTES));
    }

    @Override
    public boolean isFile() {
        return false;
    }
}
