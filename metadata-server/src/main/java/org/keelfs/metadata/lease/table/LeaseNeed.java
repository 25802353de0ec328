package org.keelfs.metadata.lease.table;

import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/** A condition on one inode that must hold before a request continues. */
public record LeaseNeed(InodeId inode, Kind kind) {
    /** Kind of a need. */
    public enum Kind {
        READ,
        WRITE,
        /** No other session has a lease while a command is applied. The session gets no lease. */
        RECALL_OTHERS,
        /**
         * No other session has a WRITE lease while a command is applied. Others may keep READ,
         * because they need not see the change. The session gets no lease.
         */
        RECALL_WRITER;

        /** Whether a command has this need. Other sessions get no lease until it is applied. */
        boolean isCommand() {
            return this == RECALL_OTHERS || this == RECALL_WRITER;
        }

        /** The lease mode that conflicts with the same holders as this need. */
        LeaseMode mode() {
            return this == READ || this == RECALL_WRITER ? LeaseMode.READ : LeaseMode.WRITE;
        }
    }

    public static LeaseNeed read(InodeId inode) {
        return new LeaseNeed(inode, Kind.READ);
    }

    public static LeaseNeed write(InodeId inode) {
        return new LeaseNeed(inode, Kind.WRITE);
    }

    public static LeaseNeed unseen(InodeId inode) {
        return new LeaseNeed(inode, Kind.RECALL_WRITER);
    }

    public static LeaseNeed clear(InodeId inode) {
        return new LeaseNeed(inode, Kind.RECALL_OTHERS);
    }
}
