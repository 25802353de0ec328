package org.keelfs.client.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

final class MetadataCacheTest {
    private static final int PAGE = 500;

    private final MetadataCache cache = new MetadataCache(1_000, 1_000, MountRecord.NONE);

    /** As a listing does it, page by page. */
    private CachedDirectory list(InodeId inode, int pages) {
        CachedDirectory directory = cache.directory(inode);
        for (int at = 0; at < pages * PAGE; at++) {
            if (at % PAGE == 0) {
                directory = cache.directory(inode);
            }
            Child child = new Child(new InodeId(100 + at), FileType.REGULAR, at + 1);
            directory.learn(directory.ticket(), Name.of("n" + at), child);
        }
        directory.learnListed(directory.ticket(), 0, CachedDirectory.END);
        return directory;
    }

    /** A listing shows many names before a program opens the first one. */
    @Test
    void theLatestNamesAreRememberedWhenThereAreTooMany() {
        int all = MetadataCache.LAST_SEEN_MAX + 5_000;
        for (int i = 0; i < all; i++) {
            cache.sawAt(new InodeId(100 + i), new InodeId(1), Name.of("n" + i));
        }
        for (int i = 0; i < all; i++) {
            assertEquals(i >= 5_000, cache.lastSeen(new InodeId(100 + i)) != null, "n" + i);
        }
    }

    @Test
    void aWalkOverLargeDirectoriesKeepsABoundedNumberOfEntries() {
        for (int i = 1; i <= 40; i++) {
            CachedDirectory directory = list(new InodeId(i), 40);
            assertTrue(directory.isComplete(), "the one in use is known whole");
            assertTrue(
                    cache.entryCount() <= MetadataCache.ENTRIES_MAX + PAGE,
                    () -> cache.entryCount() + " entries");
        }
        int whole = 0;
        for (int i = 1; i <= 40; i++) {
            CachedDirectory directory = cache.directory(new InodeId(i));
            boolean complete = directory.isComplete();
            assertEquals(complete, directory.find(Name.of("n0")) != null, "all or nothing");
            whole += complete ? 1 : 0;
        }
        assertTrue(whole >= 8 && whole <= 12, whole + " are known whole");
    }

    @Test
    void whatLeavesTheCacheIsNotCounted() {
        CachedDirectory left = list(new InodeId(1), 2);
        assertEquals(2 * PAGE, cache.entryCount());
        cache.forgetDirectory(new InodeId(1));
        left.put(Name.of("late"), new Child(new InodeId(7), FileType.REGULAR, 7));
        assertNull(left.find(Name.of("late")), "nobody tells it of changes any more");
        assertEquals(0, cache.entryCount());
    }

    @Test
    void smallDirectoriesInGreatNumberAreBoundedToo() {
        for (int i = 1; i <= 900; i++) {
            CachedDirectory _ = list(new InodeId(i), 1);
        }
        assertTrue(cache.entryCount() <= MetadataCache.ENTRIES_MAX + PAGE);
        assertTrue(list(new InodeId(901), 1).isComplete());
    }

    @Test
    void largeXattrsAndTargetsLeaveTheCacheAndAttributesStay() {
        var big = new MetadataCache(100_000, 10, MountRecord.NONE);
        var value = new byte[60_000];
        var target = new byte[4_000];
        int count = 30_000;
        for (int i = 0; i < count; i++) {
            var attributes =
                    new Attributes(
                            new InodeId(i),
                            FileType.SYMLINK,
                            0777,
                            0,
                            0,
                            1,
                            0,
                            0,
                            0,
                            0,
                            0,
                            0,
                            0,
                            0,
                            1);
            var inode =
                    i < count / 10
                            ? new CachedInode(attributes, Map.of(Name.of("user.a"), value), null)
                            : new CachedInode(attributes, Map.of(), target);
            if (i % 2 == 0) {
                big.learn(inode);
            } else {
                big.replace(inode);
            }
            assertEquals(inode, big.inode(attributes.inode()), "the latest one is whole");
        }
        long bytes = 0;
        for (int i = 0; i < count; i++) {
            CachedInode left = Objects.requireNonNull(big.inode(new InodeId(i)));
            bytes += left.xattrs() == null ? 0 : (long) left.xattrs().size() * value.length;
            bytes += left.symlinkTarget() == null ? 0 : target.length;
        }
        assertTrue(bytes <= 32 << 20, bytes + " bytes");
    }

    @Test
    void longNamesCountTwice() {
        CachedDirectory directory = cache.directory(new InodeId(1));
        directory.learnAbsence(directory.ticket(), Name.of("a".repeat(255)));
        directory.put(Name.of("b".repeat(255)), new Child(new InodeId(7), FileType.REGULAR, 1));
        directory.put(Name.of("c".repeat(255)), new Child(new InodeId(8), FileType.REGULAR, 2));
        assertEquals(6, cache.entryCount());
        directory.learnListed(directory.ticket(), 0, CachedDirectory.END);
        directory.putAbsence(Name.of("c".repeat(255)));
        assertEquals(2, cache.entryCount());
        cache.clear();
        assertEquals(0, cache.entryCount());
    }
}
