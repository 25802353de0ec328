package org.keelfs.wire;

import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32C;

/** A short hash of the name of a rack or a host. A collision only makes a far node seem near. */
public final class NameHash {
    /** The hash of the empty name, which matches no name. */
    public static final int NONE = 0;

    private NameHash() {}

    /** Returns the hash of a name, which is identical in every process. */
    public static int of(String name) {
        var crc = new CRC32C();
        crc.update(name.getBytes(StandardCharsets.UTF_8));
        return (int) crc.getValue();
    }
}
