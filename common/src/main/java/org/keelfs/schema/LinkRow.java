package org.keelfs.schema;

import org.keelfs.model.InodeId;

/**
 * A back reference from an inode to one of its directory entries.
 *
 * @param position the position of the entry in the directory, or 0 if the inode is an orphan whose
 *     last entry was in this directory
 */
public record LinkRow(InodeId directory, long position) {}
