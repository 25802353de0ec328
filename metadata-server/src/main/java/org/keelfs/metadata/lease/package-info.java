/**
 * Connects the lease table, a state machine without I/O, to the rest of the metadata server. {@link
 * LeaseDriver} feeds it requests and carries out its effects, and {@link Neighbours} predicts which
 * leases to recall in advance.
 */
@NullMarked
package org.keelfs.metadata.lease;

import org.jspecify.annotations.NullMarked;
