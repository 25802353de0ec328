/**
 * The server's table of file locks, as a state machine: it queues conflicting requests, detects
 * deadlocks, and delegates a file's locks to a mount.
 */
@NullMarked
package org.keelfs.metadata.lock.table;

import org.jspecify.annotations.NullMarked;
