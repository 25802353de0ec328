package org.keelfs.client.meta;

import org.keelfs.client.restart.MountRecord;

/**
 * The settings of a session with the metadata server.
 *
 * @param volume the name of the volume
 * @param mountId stable identity of the mount, 16 bytes
 * @param operationTimeoutMs time after which an operation from the kernel fails with EIO
 * @param leaseMarginMs maximum clock drift during a lease term; leases expire this much earlier on
 *     the mount
 * @param resumable whether the server should suspend the session instead of evicting it
 * @param record keeps the session for a successor
 * @param mirrorTurn the turn in which the session writes the copy of a mirror, or 0
 */
public record SessionConfig(
        String volume,
        byte[] mountId,
        long operationTimeoutMs,
        long leaseMarginMs,
        boolean resumable,
        MountRecord record,
        long mirrorTurn) {}
