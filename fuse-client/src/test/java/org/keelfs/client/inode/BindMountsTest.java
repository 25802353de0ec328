package org.keelfs.client.inode;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.inode.BindMounts.Place;
import org.keelfs.client.restart.Fact.Bound;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

final class BindMountsTest {
    private static final InodeId CLAIM = new InodeId(10);
    private static final InodeId OTHER = new InodeId(11);
    private static final InodeId DIRECTORY = new InodeId(12);
    private static final InodeId FILE = new InodeId(13);

    private final MetadataCache cache = new MetadataCache(100, 100, MountRecord.NONE);
    private final BindMounts binds = new BindMounts(cache, MountRecord.NONE);

    private Place placeOfFileIfItsDirectoryIsIn(InodeId parent) {
        cache.sawAt(FILE, DIRECTORY, Name.of("file"));
        cache.sawAt(DIRECTORY, parent, Name.of("directory"));
        return binds.place(FILE, CLAIM);
    }

    @Test
    void aFileIsOutsideOnlyIfItsNamesLeadToTheRootOrToAnotherBindMount() {
        assertEquals(Place.INSIDE, placeOfFileIfItsDirectoryIsIn(CLAIM));
        assertEquals(Place.OUTSIDE, placeOfFileIfItsDirectoryIsIn(InodeId.ROOT));
        assertEquals(Place.UNKNOWN, placeOfFileIfItsDirectoryIsIn(OTHER));
        binds.add(new Bound(1, OTHER, AtimePolicy.ALL, false));
        assertEquals(Place.OUTSIDE, binds.place(FILE, CLAIM));
        binds.remove(1);
        assertEquals(Place.UNKNOWN, binds.place(FILE, CLAIM));
    }

    @Test
    void outdatedNamesThatFormACycleTellNothing() {
        assertEquals(Place.UNKNOWN, placeOfFileIfItsDirectoryIsIn(FILE));
    }
}
