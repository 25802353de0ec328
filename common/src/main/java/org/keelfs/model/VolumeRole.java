package org.keelfs.model;

/** What a session may do in its volume. Each role includes the ones before it. */
public enum VolumeRole {
    /** May read whatever modes and ACLs allow for the session's ids. */
    READER,
    /** May also change whatever modes and ACLs allow for the session's ids. */
    WRITER,
    /** May act as any user, including root. The servers do not check its permissions. */
    ROOT
}
