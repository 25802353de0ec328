package org.keelfs.client.mount;

/** How a client behaves in an outage. */
public enum ClientKind {
    /** A mount or a block device. Its programs wait, and its session outlives a pause. */
    DAEMON,
    /** A command. It fails after a minute, and is evicted when it falls silent. */
    COMMAND
}
