/**
 * The state that a mount keeps for the inodes that it uses: open handles, pending attribute
 * changes, pins and write-back errors. Each such inode has a {@link FileState} in the table {@link
 * FileStates}, and {@link Handles} finds open handles by number.
 *
 * <p>An operation goes through {@link InodeAccess}, which acquires the inode's lease and locks in a
 * fixed order. While the resulting {@link InodeUse} is open, the mount does not return the lease.
 * {@link InodeReader} supplies attributes, from the cache under a lease and otherwise from the
 * metadata server.
 *
 * <p>Under a WRITE lease, the mount's size and times of a file are newer than the server's, and are
 * kept in an {@link OwnedFile}. {@link WriteBacks} sends them to the server, always after the data
 * that they cover. If a change is lost, {@link WriteErrors} has fsync(2) report it.
 *
 * <p>{@link OpenFilePins} pins open files at the server, so that they survive the removal of their
 * last directory entry. {@link UnlinkGrace} keeps unlinked files for a moment, so that an open(2)
 * that races with the removal still succeeds.
 */
@NullMarked
package org.keelfs.client.inode;

import org.jspecify.annotations.NullMarked;
