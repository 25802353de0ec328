/**
 * The server's half of the lease protocol, as a state machine: it grants leases, recalls them on a
 * conflict, and suspends or evicts sessions that do not respond. The client's half is in {@code
 * org.keelfs.lease}.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.metadata.lease.table;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
