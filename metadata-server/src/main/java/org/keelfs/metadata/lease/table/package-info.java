/**
 * The server's half of the lease protocol, as a state machine: it grants leases, recalls them on a
 * conflict, and suspends or evicts sessions that do not respond. The client's half is in {@code
 * org.keelfs.lease}.
 *
 * <p>{@link LeaseTable} is the entry point. It keeps a {@link LeaseSession} with the deadlines of
 * each session, and leaves granting and recalling to {@link LeaseQueues}, which keeps a {@link
 * LeasedInode} with the holders and waiting requests of each inode. All output goes through {@link
 * LeaseEffects}.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.metadata.lease.table;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
