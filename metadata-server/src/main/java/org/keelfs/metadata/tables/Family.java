package org.keelfs.metadata.tables;

import java.nio.charset.StandardCharsets;

/**
 * The column families of the database. {@link Keys} encodes their keys. Append new ones at the end.
 */
public enum Family {
    INODE,
    ENTRY,
    POSITION,
    XATTR,
    MAP,
    CHUNK,
    GARBAGE,
    PIN,
    SESSION,
    REPLY,
    CLUSTER,
    REMOVAL,
    LINK,
    AUDIT,
    PACK,
    PAST,
    LAYER,
    NODE_SET;

    public byte[] columnFamilyName() {
        return name().toLowerCase(java.util.Locale.ROOT).getBytes(StandardCharsets.US_ASCII);
    }

    /** Whether snapshots keep old rows of this family. Its keys begin with an inode number. */
    boolean isSaved() {
        return switch (this) {
            case INODE, ENTRY, POSITION, XATTR, MAP, REMOVAL, LINK -> true;
            default -> false;
        };
    }
}
