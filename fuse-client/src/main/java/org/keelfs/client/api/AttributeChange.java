package org.keelfs.client.api;

import org.jspecify.annotations.Nullable;

/**
 * A change of attributes (setattr). Null leaves a value as it is.
 *
 * @param mode permission bits (low 12)
 * @param size new size in bytes: truncation or extension
 * @param atimeNs nanoseconds since 1970; {@link #NOW} for the daemon's clock
 * @param mtimeNs nanoseconds since 1970, or {@link #NOW}
 * @param ctimeNs nanoseconds since 1970, or {@link #NOW}
 * @param handle open handle of a truncation (ftruncate), 0 for none
 * @param killSuidGid clear setuid, and setgid of a group-executable file (FATTR_KILL_SUIDGID)
 */
public record AttributeChange(
        @Nullable Integer mode,
        @Nullable Integer uid,
        @Nullable Integer gid,
        @Nullable Long size,
        @Nullable Long atimeNs,
        @Nullable Long mtimeNs,
        @Nullable Long ctimeNs,
        long handle,
        boolean killSuidGid) {
    /** Stands for the current time of the daemon. */
    public static final long NOW = Long.MIN_VALUE;

    private static final long SECOND_NS = 1_000_000_000L;

    /** Clears setuid and setgid and changes nothing else. */
    public static final AttributeChange KILL_SUIDGID =
            new AttributeChange(null, null, null, null, null, null, null, 0, true);

    /** Sets the size in bytes: ftruncate(2), or truncate(2) with the handle 0. */
    public static AttributeChange ofSize(long size, long handle) {
        return new AttributeChange(null, null, null, size, null, null, null, handle, false);
    }

    /** Sets the permission bits: chmod(2). */
    public static AttributeChange ofMode(int mode) {
        return new AttributeChange(mode, null, null, null, null, null, null, 0, false);
    }

    /** Sets the owner and the group: chown(2). Null leaves one as it is. */
    public static AttributeChange ofOwner(@Nullable Integer uid, @Nullable Integer gid) {
        return new AttributeChange(null, uid, gid, null, null, null, null, 0, false);
    }

    /**
     * Nanoseconds since 1970. A time outside the years 1677 to 2262 becomes the nearest one inside.
     */
    public static long timeNs(long seconds, long nanoseconds) {
        long limit = Long.MAX_VALUE / SECOND_NS - 1;
        return Math.clamp(seconds, -limit, limit) * SECOND_NS + nanoseconds;
    }

    /**
     * Returns whether this change is made through an open handle and affects only the size and the
     * modification time, as write(2) does. The kernel has already checked the handle.
     */
    public boolean isLikeWrite() {
        boolean touches = mtimeNs == null || mtimeNs == NOW;
        return size != null
                && handle != 0
                && touches
                && mode == null
                && uid == null
                && gid == null
                && atimeNs == null;
    }

    /** A copy of this change, which also clears setuid and setgid. */
    public AttributeChange killingSuidGid() {
        return new AttributeChange(mode, uid, gid, size, atimeNs, mtimeNs, ctimeNs, handle, true);
    }

    /** A copy of this change with other permission bits. */
    public AttributeChange withMode(int newMode) {
        return new AttributeChange(
                newMode, uid, gid, size, atimeNs, mtimeNs, ctimeNs, handle, killSuidGid);
    }

    /** A copy of this change with another owner and group. */
    public AttributeChange withOwner(@Nullable Integer newUid, @Nullable Integer newGid) {
        return new AttributeChange(
                mode, newUid, newGid, size, atimeNs, mtimeNs, ctimeNs, handle, killSuidGid);
    }

    public boolean isEmpty() {
        return mode == null
                && uid == null
                && gid == null
                && size == null
                && atimeNs == null
                && mtimeNs == null
                && ctimeNs == null
                && !killSuidGid;
    }
}
