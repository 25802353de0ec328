package org.keelfs.model;

import java.util.Locale;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;

/**
 * The kind of a storage node's disk. A volume or an erasure-coded chunk (pack) may ask for one
 * (docs/design/replication.md, "Disk classes"). The classes are ordered from fast to slow, and
 * their ordinals are part of the protocol.
 */
public enum DiskClass {
    /** Of a node: not known. Of a volume or a pack: any node will do. */
    NONE,
    NVME,
    SSD,
    HDD;

    /** Parses a name in any case, or the result of {@link #field}. Throws EINVAL. */
    public static DiskClass parse(String text) {
        for (DiskClass each : values()) {
            if (text.isEmpty() || each.name().equalsIgnoreCase(text.strip())) {
                return each;
            }
        }
        throw new FsException(
                Errno.EINVAL,
                "'%s' is not a disk class: use nvme, ssd, hdd or none"
                        .formatted(Printable.of(text)));
    }

    /** The class with this ordinal, or NONE if this release does not know it. */
    public static DiskClass of(int ordinal) {
        return ordinal > 0 && ordinal < values().length ? values()[ordinal] : NONE;
    }

    /** The value in rows and messages, where NONE is the empty default. */
    public String field() {
        return this == NONE ? "" : toString();
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
