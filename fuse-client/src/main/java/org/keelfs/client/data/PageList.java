package org.keelfs.client.data;

import java.util.Arrays;

/**
 * A list of the pages that a thread has taken from the pool or will return to it. Confined to one
 * thread.
 */
final class PageList {
    int[] frames;
    int count;

    PageList(int capacity) {
        this.frames = new int[capacity];
    }

    void add(int frame) {
        if (count == frames.length) {
            frames = Arrays.copyOf(frames, Math.max(16, 2 * count));
        }
        frames[count++] = frame;
    }

    int remove() {
        return frames[--count];
    }

    void addAll(PageList others) {
        while (others.count > 0) {
            add(others.remove());
        }
    }
}
