package org.keelfs.namespace;

import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.InodeStamps;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.NamespaceTables;

/**
 * Accumulates changes to one inode row, which {@link #put} then stores with the next version.
 * Confined to its command.
 */
public final class InodeEdit {
    /** FS_IMMUTABLE_FL of FS_IOC_SETFLAGS. */
    public static final int IMMUTABLE = 0x10;

    /** FS_APPEND_FL of FS_IOC_SETFLAGS. */
    public static final int APPEND_ONLY = 0x20;

    private final InodeRow before;
    Attributes attributes;
    InodeId parent;
    long nextPosition;
    long trimBound;
    int xattrBits;
    int xattrBytes;
    boolean linkable;

    private InodeStamps stamps;

    private InodeEdit(InodeRow row) {
        before = row;
        attributes = row.attributes();
        parent = row.parent();
        nextPosition = row.nextPosition();
        trimBound = row.trimBound();
        xattrBits = row.xattrBits();
        xattrBytes = row.xattrBytes();
        linkable = row.linkable();
        stamps = row.stamps();
    }

    /** Starts from this row. */
    public static InodeEdit of(InodeRow row) {
        return new InodeEdit(row);
    }

    /** Sets {@link InodeRow#trimBound}, in bytes. Never below the size. */
    public InodeEdit trimBound(long bound) {
        trimBound = bound;
        return this;
    }

    /** Sets mtime and ctime, after a change of the content of a file or directory. */
    InodeEdit contentChanged(long timeNs) {
        attributes = attributes.withTimes(attributes.atimeNs(), timeNs, timeNs);
        return this;
    }

    InodeEdit attributesChanged(long timeNs) {
        attributes = attributes.withTimes(attributes.atimeNs(), attributes.mtimeNs(), timeNs);
        return this;
    }

    /** Raises the size to at least this value, and adjusts the count of allocated sectors. */
    InodeEdit grow(long size, long allocatedDelta) {
        attributes =
                attributes.withSize(
                        Math.max(attributes.size(), size),
                        Math.max(0, attributes.allocatedSectors() + allocatedDelta));
        return unconfirmed();
    }

    /** Sets the size, and an estimate of the allocated sectors. */
    InodeEdit resize(long size, long sectors) {
        attributes = attributes.withSize(size, sectors);
        return unconfirmed();
    }

    /** Replaces the count of allocated sectors. Only a count with holes can be confirmed. */
    InodeEdit count(SectorCount count) {
        resize(attributes.size(), count.sectors());
        boolean hasHoles = count.sectors() < SectorCount.ofSize(attributes.size());
        if (count.isConfirmed() && hasHoles && !attributes.isSharedDevice()) {
            xattrBits |= InodeRow.SECTORS_CONFIRMED;
        }
        return this;
    }

    /** Turns the count of allocated sectors into an estimate. */
    InodeEdit unconfirmed() {
        xattrBits &= ~InodeRow.SECTORS_CONFIRMED;
        return this;
    }

    /** Changes the link count by a positive or negative number. */
    public InodeEdit addLinks(int count) {
        attributes = attributes.withLinkCount(attributes.linkCount() + count);
        return this;
    }

    /**
     * Marks the inode as changed, so that currently suspended sessions can detect a conflict (see
     * {@link Suspensions}).
     *
     * @param contents whether the change also conflicts with their dirty data and shared locks
     */
    InodeEdit stamp(NamespaceTables tables, boolean contents) {
        long epoch = tables.counter(Counter.SUSPENDED_AT);
        if (epoch != 0) {
            // The previous format has no stamps for locks, so each change counts as one.
            stamps =
                    MetadataFormat.isNewest(tables)
                            ? stamps.changed(epoch, contents)
                            : stamps.locked(epoch, contents);
        }
        return this;
    }

    /** Like {@link #stamp}, for a file lock. */
    InodeEdit stampLock(NamespaceTables tables, boolean exclusive) {
        stamps = stamps.locked(tables.counter(Counter.SUSPENDED_AT), exclusive);
        return this;
    }

    /** Sets the permission bits. */
    InodeEdit mode(int bits) {
        attributes = attributes.withPrivileges(bits, attributes.uid(), attributes.gid());
        return this;
    }

    /**
     * Clears setuid, and also setgid if the group may execute, like a write by an unprivileged
     * user.
     */
    InodeEdit killSuidSgid() {
        int mode = attributes.mode();
        boolean keepsSetgid = (mode & Modes.GROUP_EXECUTE) == 0;
        return mode(mode & ~Modes.SETUID & (keepsSetgid ? ~0 : ~Modes.SETGID));
    }

    /** Stores the row with the next version and returns it. */
    public InodeRow put(NamespaceTables tables) {
        return stamp(tables, true).putNextVersion(tables);
    }

    /**
     * Stores the row with the next version, after a change of links or attributes that does not
     * affect the contents. A suspended session can still write its dirty data afterwards, unless
     * the file was removed, or has flags or privileges that a write must respect or clear.
     */
    InodeRow putKeepingContents(NamespaceTables tables) {
        boolean barsWrites =
                attributes.linkCount() == 0
                        || attributes.flags() != before.attributes().flags()
                        || (attributes.mode() & (Modes.SETUID | Modes.SETGID)) != 0
                        || (xattrBits & InodeRow.CAPABILITY) != 0;
        return stamp(tables, barsWrites).putNextVersion(tables);
    }

    private InodeRow putNextVersion(NamespaceTables tables) {
        InodeRow row = build(before.attributes().version() + 1);
        tables.putInode(row);
        return row;
    }

    /**
     * Stores the row with its old version. Use this only for changes that are not visible in the
     * attributes, because the holder of the WRITE lease caches those and increments the version
     * itself.
     */
    public InodeRow putUnseen(NamespaceTables tables) {
        InodeRow row = build(before.attributes().version());
        tables.putInode(row);
        return row;
    }

    private InodeRow build(long version) {
        return new InodeRow(
                attributes.withVersion(version),
                before.volume(),
                parent,
                nextPosition,
                trimBound,
                xattrBits,
                xattrBytes,
                before.target(),
                linkable,
                stamps,
                before.mark());
    }
}
