package org.keelfs.client.inode;

/**
 * Changes of an inode that the metadata server does not know.
 *
 * @param size bytes; 0: unchanged
 * @param mtimeNs since 1970; 0: unchanged
 * @param atimeNs since 1970; 0: unchanged
 * @param allocatedDelta new sectors at the nodes that the server has not counted
 * @param killSuidGid whether a write cleared setuid and setgid
 */
public record Unsent(
        long size, long mtimeNs, long atimeNs, long allocatedDelta, boolean killSuidGid) {
    public static final Unsent NOTHING = new Unsent(0, 0, 0, 0, false);

    /** Whether programs have changed the file, and not only read it. */
    boolean isChange() {
        return size != 0 || mtimeNs != 0 || killSuidGid;
    }

    Unsent withAccess(long accessNs) {
        return new Unsent(size, mtimeNs, accessNs, allocatedDelta, killSuidGid);
    }

    Unsent withSizeAtMost(long sizeMax) {
        return new Unsent(Math.min(size, sizeMax), mtimeNs, atimeNs, allocatedDelta, killSuidGid);
    }

    Unsent withoutKill() {
        return new Unsent(size, mtimeNs, atimeNs, allocatedDelta, false);
    }
}
