package org.keelfs.model;

/** The object of a lease: an inode, or the file locks of an inode. */
public sealed interface Leasable permits InodeId, Leasable.Locks {
    /** The inode that this object is, or belongs to. */
    InodeId inode();

    /** The file locks of an inode. Their lease never moves together with the inode's lease. */
    record Locks(InodeId inode) implements Leasable {}
}
