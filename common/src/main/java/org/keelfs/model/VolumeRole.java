package org.keelfs.model;

/** What a session may do in its volume. Each role includes the ones before it. */
public enum VolumeRole {
    /** Reads what modes and ACLs allow to its ids. */
    READER,
    /** Also changes what modes and ACLs allow to its ids. */
    WRITER,
    /** Speaks for every user, and for root. The servers do not check its rights. */
    ROOT
}
