package org.keelfs.client.api;

import org.keelfs.model.Attributes;

/** Which reads change access times: the mount options noatime, nodiratime and strictatime. */
public enum AtimePolicy {
    ALL,
    NOT_OF_DIRECTORIES,
    NONE,
    STRICT,
    STRICT_NOT_OF_DIRECTORIES;

    public boolean notes(Attributes attributes) {
        return this == ALL || this == STRICT || (this != NONE && !attributes.isDirectory());
    }

    /** Whether a recent access time changes too, which the relatime rule would keep. */
    public boolean isStrict() {
        return this == STRICT || this == STRICT_NOT_OF_DIRECTORIES;
    }
}
