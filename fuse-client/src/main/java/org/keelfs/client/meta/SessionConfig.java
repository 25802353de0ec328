package org.keelfs.client.meta;

/**
 * Times and names for calls to the metadata server.
 *
 * @param volume name
 * @param mountId stable identity of the mount, 16 bytes
 * @param operationTimeoutMs deadline of an operation of the kernel; then EIO
 * @param leaseMarginMs the most that clocks drift apart in a lease term; leases end this much
 *     earlier here
 * @param resumable whether the server shall suspend the session instead of evicting it
 */
public record SessionConfig(
        String volume,
        byte[] mountId,
        long operationTimeoutMs,
        long leaseMarginMs,
        boolean resumable) {}
