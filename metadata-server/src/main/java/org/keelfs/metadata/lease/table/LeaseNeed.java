package org.keelfs.metadata.lease.table;

import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/** A condition on one inode that must hold before a request continues. */
public record LeaseNeed(InodeId inode, Kind kind) {
    /**
     * Kind of a need. The first four ask for a lease of that mode. The others belong to a command,
     * whose session gets no lease, and are listed from the weakest to the strongest.
     */
    public enum Kind {
        PERMISSIONS,
        READ,
        WRITE,
        DIRECT,
        /**
         * No other session has a WRITE lease while the command is applied. Others may keep READ,
         * because they need not see the change.
         */
        RECALL_WRITER,
        /**
         * No other session has READ or WRITE. Leases in a shared mode stay, because the command
         * changes nothing that they cover.
         */
        RECALL_CACHES,
        /**
         * No other session has a lease. The session's own lease is recalled too if it has a shared
         * mode, so that a mount never has to update what such a lease covers.
         */
        RECALL_OTHERS;

        /** Whether a command has this need. Other sessions get no lease until it is applied. */
        boolean isCommand() {
            return compareTo(RECALL_WRITER) >= 0;
        }

        /** The lease mode that this need asks for, or that is nearest to a command's need. */
        LeaseMode mode() {
            return switch (this) {
                case PERMISSIONS -> LeaseMode.PERMISSIONS;
                case READ, RECALL_WRITER -> LeaseMode.READ;
                case WRITE, RECALL_CACHES, RECALL_OTHERS -> LeaseMode.WRITE;
                case DIRECT -> LeaseMode.DIRECT;
            };
        }

        static Kind of(LeaseMode mode) {
            return switch (mode) {
                case PERMISSIONS -> PERMISSIONS;
                case READ -> READ;
                case WRITE -> WRITE;
                case DIRECT -> DIRECT;
                case NONE -> throw new IllegalArgumentException("no lease is needed");
            };
        }
    }

    /** The need for a lease of this mode, which must not be NONE. */
    public static LeaseNeed of(InodeId inode, LeaseMode mode) {
        return new LeaseNeed(inode, Kind.of(mode));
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

    /** Returns the stronger of two needs that commands have on the same inode. */
    public LeaseNeed stronger(LeaseNeed other) {
        return kind.compareTo(other.kind) >= 0 ? this : other;
    }
}
