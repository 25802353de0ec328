package org.keelfs.client.mount;

/** How a client behaves in an outage. */
public enum ClientKind {
    /**
     * A mount or a block device. Its applications wait during an outage, and its session survives a
     * pause.
     */
    DAEMON,
    /**
     * A command-line tool. It fails after a minute, and is evicted when it becomes unresponsive.
     */
    COMMAND
}
