package org.keelfs.client.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;

final class RefusedPagesTest {
    @Test
    void failedWritesShareOneInvalidationWhileItWaits() {
        List<String> dropped = new ArrayList<>();
        Queue<Runnable> waiting = new ArrayDeque<>();
        var kernel =
                new KernelCache() {
                    @Override
                    public boolean invalidateData(InodeId inode, long offset, long length) {
                        return dropped.add(offset + "+" + length);
                    }
                };
        var pages = new RefusedPages(kernel, waiting::add);
        pages.drop(InodeId.ROOT, 100, 10);
        pages.drop(InodeId.ROOT, 50, 10);
        assertEquals(1, waiting.size());
        waiting.remove().run();
        pages.drop(InodeId.ROOT, 0, 1);
        waiting.remove().run();
        assertEquals(List.of("50+60", "0+1"), dropped);
    }
}
