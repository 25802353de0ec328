package org.keelfs.lease;

import org.keelfs.model.InodeId;

/** A condition on one inode that must hold before a request continues. */
public record LeaseNeed(InodeId inode, Kind kind) {
    /** Kind of a need. */
    public enum Kind {
        READ,
        WRITE,
        /** No other session has a lease while a command is applied. The session gets no lease. */
        CLEAR,
        /** The same, but other sessions may keep READ: they need not see the change. */
        UNSEEN;

        /** Whether a command has this need. Other sessions get no lease until it is applied. */
        boolean isCommand() {
            return this == CLEAR || this == UNSEEN;
        }

        /** The mode with whose holders this need conflicts as little or as much. */
        LeaseMode mode() {
            return this == READ || this == UNSEEN ? LeaseMode.READ : LeaseMode.WRITE;
        }
    }

    public static LeaseNeed read(InodeId inode) {
        return new LeaseNeed(inode, Kind.READ);
    }

    public static LeaseNeed write(InodeId inode) {
        return new LeaseNeed(inode, Kind.WRITE);
    }

    public static LeaseNeed unseen(InodeId inode) {
        return new LeaseNeed(inode, Kind.UNSEEN);
    }

    public static LeaseNeed clear(InodeId inode) {
        return new LeaseNeed(inode, Kind.CLEAR);
    }
}
