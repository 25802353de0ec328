package org.keelfs.client.quorum;

/** How far a storage node is from a client, nearest first. */
public enum Distance {
    /** On the client's host. */
    HOST,
    /** On another host of the client's rack. */
    RACK,
    /** In another rack, or the client's rack is not known. */
    OTHER
}
