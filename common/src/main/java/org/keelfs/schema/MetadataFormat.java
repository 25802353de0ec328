package org.keelfs.schema;

/** The one switch for rows that the last release would misread (docs/design/releases.md). */
public final class MetadataFormat {
    /** The format of release 0.1.0. A new store begins with it too. */
    public static final int OLDEST = 11;

    /** The format of this release. */
    public static final int NEWEST = 12;

    private MetadataFormat() {}

    /**
     * Whether rows of the newest format may be written: all metadata servers were seen to read it.
     */
    public static boolean isNewest(NamespaceTables tables) {
        return tables.counter(Counter.FORMAT) >= NEWEST;
    }
}
