package org.keelfs.schema;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.KnownRelease;

/**
 * The format of the metadata, which decides what rows the leader may write. An older server would
 * misread the rows of a later format, so the format is raised only when all metadata servers can
 * read it (docs/design/releases.md).
 */
public final class MetadataFormat {
    /**
     * The format whose rows a leader may write at once, because every server that it talks to reads
     * them. A store gets at least this number when it is opened.
     */
    public static final int PREVIOUS = KnownRelease.PREVIOUS.metadataFormat();

    /** The format of this release. */
    public static final int NEWEST = KnownRelease.CURRENT.metadataFormat();

    private MetadataFormat() {}

    /** The format that is switched on. {@link Counter#FORMAT} is 0 until it is first raised. */
    public static int of(NamespaceTables tables) {
        return (int) Math.max(PREVIOUS, tables.counter(Counter.FORMAT));
    }

    /** Whether the rows that this release introduces may be written. */
    public static boolean isNewest(NamespaceTables tables) {
        return of(tables) >= NEWEST;
    }

    /** Throws EBUSY while an older leader could be elected, which would ignore disk classes. */
    public static void requireDiskClasses(NamespaceTables tables) {
        FsException.require(
                isNewest(tables),
                Errno.EBUSY,
                "disk classes need release 0.4.0: upgrade all metadata servers first");
    }
}
