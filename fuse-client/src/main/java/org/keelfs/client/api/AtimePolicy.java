package org.keelfs.client.api;

import org.keelfs.model.Attributes;

/** Which reads change access times: the mount options noatime and nodiratime. */
public enum AtimePolicy {
    ALL,
    NOT_OF_DIRECTORIES,
    NONE;

    public boolean notes(Attributes attributes) {
        return this == ALL || (this == NOT_OF_DIRECTORIES && !attributes.isDirectory());
    }
}
