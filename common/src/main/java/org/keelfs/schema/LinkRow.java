package org.keelfs.schema;

import org.keelfs.model.InodeId;

/**
 * A name of an inode, seen from the inode.
 *
 * @param position the position of the entry in the directory. 0: the inode is an orphan, and its
 *     last name was in this directory
 */
public record LinkRow(InodeId directory, long position) {}
