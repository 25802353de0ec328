package org.keelfs.client.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.InodeId;

class CleanCacheTest {
    private static final int FILES = 100;

    private final PagePool pool = new PagePool(256, MountRecord.NONE.pages());
    private final CleanCache cache = new CleanCache(pool);

    private FilePages written(long inode) {
        var file = new FilePages(new InodeId(inode), pool, new HashSet<>());
        try (var _ = file.lock.hold()) {
            var _ = file.write(0, 0, ByteBuffer.allocate(4096), 4096, cache.take(1, 0));
            cache.add(file.block(0));
        }
        return file;
    }

    /** A mount that copies many files would otherwise keep all of them in memory. */
    @Test
    void droppedFilesAreForgottenThoughFramesAreFree() {
        FilePages kept = written(1);
        for (int i = 2; i <= FILES; i++) {
            FilePages file = written(i);
            var freed = new PageList(1);
            try (var _ = file.lock.hold()) {
                var _ = file.drop(0, Long.MAX_VALUE, freed);
            }
            cache.give(freed);
        }
        cache.bound();
        assertEquals(1, cache.size());
        assertEquals(1, Long.bitCount(kept.block(0).present));
    }

    @Test
    void aSmallerCacheDropsCleanSectorsOnly() {
        var files = LongStream.range(0, FILES).mapToObj(this::written).toList();
        for (FilePages file : files.subList(10, FILES)) {
            try (var _ = file.lock.hold()) {
                FlushOp op = file.collect(new RunSplitter(1 << 20), false, 1).getFirst();
                var _ = file.finish(op, true, new PageList(0));
            }
        }
        cache.resize(20);
        assertEquals(20, pool.residentCount());
        cache.resize(0);
        assertEquals(10, pool.residentCount());
        assertTrue(files.subList(0, 10).stream().allMatch(file -> file.isPresent(0)));
    }
}
