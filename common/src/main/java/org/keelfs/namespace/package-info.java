/**
 * The POSIX semantics of the namespace, shared by the metadata server and the mounts. Each change,
 * such as create, rename or setattr, is a {@link NamespaceCommand} that first checks and then
 * applies itself through the interface {@code NamespaceTables}. A mount can therefore run a command
 * on its own state, reply to the application, and send the command later through its {@link
 * CommandQueue}.
 *
 * <p>{@link NamespaceReads} and {@link Permissions} provide the lookups and access checks, and
 * {@link InodeEdit} changes inode rows. {@link Chunks}, {@link Packs} and {@link Orphans} track
 * references and remove what is no longer used.
 */
@NullMarked
package org.keelfs.namespace;

import org.jspecify.annotations.NullMarked;
