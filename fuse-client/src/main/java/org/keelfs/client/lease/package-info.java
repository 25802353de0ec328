/**
 * Acquires, uses and returns the mount's leases. A lease permits the mount to cache an inode (READ)
 * or to change it (WRITE) until the metadata server recalls it.
 *
 * <p>{@link Leases} acquires leases and hands out a {@link LeaseUse} to each operation; a lease is
 * not returned while it is in use. Each lease has a {@link LeaseEntry}, which adds locking and
 * waiting to the {@code LeaseHolder} state machine.
 *
 * <p>{@link LeaseReturns} handles a recall. It lets a busy application finish its time slice
 * ({@link TimeSlices}), waits for the calls that use the lease, invalidates the kernel's caches
 * through {@link KernelCache}, has the {@link RecallTarget} flush the inode, and sends the return
 * through {@link ReturnQueue}. After a server restart, {@link LeaseReclaim} reclaims the leases.
 */
@NullMarked
package org.keelfs.client.lease;

import org.jspecify.annotations.NullMarked;
