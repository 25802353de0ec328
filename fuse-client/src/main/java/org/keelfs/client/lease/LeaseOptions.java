package org.keelfs.client.lease;

/**
 * How a request for a lease treats an inode that other mounts use in a shared mode
 * (docs/design/sharing.md).
 *
 * @param unlessShared whether a request for WRITE on a shared directory fails with EAGAIN
 * @param addsNoNames whether the caller queues no new names in a directory that another mount is
 *     building, so that it may have WRITE there
 * @param acceptsDirect whether the caller can use a DIRECT lease instead of the mode it asks for
 * @param directWriteEnd the offset at which the caller's write ends, if that write is worth
 *     switching the file to DIRECT; otherwise 0
 * @param wantsLayout whether a grant of WRITE should bring the layout of the first chunk
 */
public record LeaseOptions(
        boolean unlessShared,
        boolean addsNoNames,
        boolean acceptsDirect,
        long directWriteEnd,
        boolean wantsLayout) {
    /** The caller needs the mode that it asks for, and recalls all shared leases in its way. */
    public static final LeaseOptions NONE = new LeaseOptions(false, false, false, 0, false);

    /** The caller accepts DIRECT if other mounts are using the file in that mode. */
    public static final LeaseOptions JOINS_DIRECT = new LeaseOptions(false, false, true, 0, false);

    /** The caller writes up to this offset, and prefers DIRECT to taking turns. */
    public static LeaseOptions directWrite(long end) {
        return new LeaseOptions(false, false, true, end, false);
    }

    /** The caller leaves a shared directory to the server. */
    public static LeaseOptions unlessShared(boolean addsNoNames) {
        return new LeaseOptions(true, addsNoNames, false, 0, false);
    }

    /** The same options for a caller that is about to read or write the file. */
    public LeaseOptions withLayout() {
        return new LeaseOptions(unlessShared, addsNoNames, acceptsDirect, directWriteEnd, true);
    }
}
