package org.keelfs.schema;

/**
 * The epochs of the newest suspensions during which something has happened to an inode, or 0
 * ({@link org.keelfs.namespace.Suspensions}).
 *
 * @param touchedAt it was changed or locked
 * @param writtenAt its contents were changed, or it was locked exclusively; never above {@code
 *     touchedAt}
 * @param lockedAt it was locked; never above {@code touchedAt}
 * @param lockedExclusivelyAt it was locked exclusively; never above {@code writtenAt}
 */
public record InodeStamps(long touchedAt, long writtenAt, long lockedAt, long lockedExclusivelyAt) {
    /** The stamps of a new inode. */
    public static final InodeStamps NONE = new InodeStamps(0, 0, 0, 0);

    /** The stamps after a change, which may be one of the contents. */
    public InodeStamps changed(long epoch, boolean contents) {
        return new InodeStamps(
                Math.max(touchedAt, epoch),
                Math.max(writtenAt, contents ? epoch : 0),
                lockedAt,
                lockedExclusivelyAt);
    }

    /** The stamps after a lock. */
    public InodeStamps locked(long epoch, boolean exclusive) {
        InodeStamps changed = changed(epoch, exclusive);
        return new InodeStamps(
                changed.touchedAt,
                changed.writtenAt,
                Math.max(lockedAt, epoch),
                Math.max(lockedExclusivelyAt, exclusive ? epoch : 0));
    }
}
