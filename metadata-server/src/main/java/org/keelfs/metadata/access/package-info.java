/**
 * Server-side enforcement of permissions and quotas, for clients that cannot be trusted to enforce
 * them. {@link CommandGate} checks each command of an unprivileged session, using {@link
 * Reachability} to decide whether the session can get to an inode and {@link SessionPermissions} to
 * evaluate modes and ACLs. {@link QuotaCheck} checks quotas exactly when a mount asks for it, and
 * {@link QuotaBound} stops clients that ignore quotas. These classes have no I/O, clock or thread.
 */
@NullMarked
package org.keelfs.metadata.access;

import org.jspecify.annotations.NullMarked;
