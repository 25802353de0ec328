package org.keelfs.client.pack;

/** The steps of packing a chunk, in their order. */
public enum PackStep {
    /** The chunk is frozen, and is read next. */
    READ,
    /** The rows of the fragments are in flight. The labels are sent next. */
    WRITE,
    /** All fragments are durable, and are read next. */
    READ_BACK,
    /** The commit is sent next. */
    COMMIT,
    /** The commit is durable. */
    DONE
}
