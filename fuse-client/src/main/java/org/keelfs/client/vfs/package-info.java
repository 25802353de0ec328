/**
 * Implements the system calls of a mount on inodes, handles and locks, without using any FUSE or
 * RPC type.
 *
 * <p>{@link Vfs} is the entry point. It translates inode numbers and passes each call to the class
 * for its group of system calls, such as {@code NamespaceOperations}, {@code OpenOperations},
 * {@code FileOperations} or {@code AttributeOperations}. These classes share the leases, caches,
 * command queue and data path that {@code VfsParts} bundles. They serve a call from the caches when
 * a lease covers it, and otherwise go to the metadata server.
 *
 * <p>The remaining classes deal with changes that are not yet durable. {@code Recalls} writes them
 * back before a lease is returned, and {@link FinalFlush} does so for the whole mount. After a
 * suspended session, {@code Resumption} finds the conflicts with other hosts, {@code LostChanges}
 * discards and reports the affected changes, and {@link LostFiles} keeps their dirty data for
 * lost+found.
 */
@NullMarked
package org.keelfs.client.vfs;

import org.jspecify.annotations.NullMarked;
