package org.keelfs.rpc;

/**
 * The limits and timeouts of a transport.
 *
 * @param eventLoops number of threads that do the network I/O and the TLS encryption
 * @param connectTimeoutMs total time for the TCP or QUIC connection, TLS and the handshake
 * @param pingMs a side that has sent nothing for this long sends a PING; a peer that has sent
 *     nothing for three times this long is disconnected
 * @param requestBytesMax limit on the bytes of outstanding outgoing calls per connection; further
 *     calls fail with BUSY
 * @param incomingBytesMax limit on the bytes of outstanding received requests per connection;
 *     further requests get BUSY. It is larger than requestBytesMax, so only a peer that ignores its
 *     own limit reaches it
 * @param incomingTotalBytesMax limit on the bytes of outstanding received requests on all
 *     connections; above it, each connection may have only one request at a time
 * @param replyBytesMax limit on the bytes of replies that the peer has not read yet, per
 *     connection; above it, the peer's requests get BUSY
 * @param incomingCallsMax limit on the number of outstanding requests per connection, whatever
 *     their size
 * @param backoffFirstMs backoff after the first failed connection attempt; it doubles after each
 *     further failure
 * @param backoffMaxMs maximum backoff
 * @param keyBytesMax traffic after which a connection is replaced, and with it the keys; see {@link
 *     Link#wear}
 * @param kind the protocol of outgoing connections
 */
public record RpcConfig(
        int eventLoops,
        int connectTimeoutMs,
        int pingMs,
        long requestBytesMax,
        long incomingBytesMax,
        long incomingTotalBytesMax,
        long replyBytesMax,
        int incomingCallsMax,
        int backoffFirstMs,
        int backoffMaxMs,
        long keyBytesMax,
        TransportKind kind) {
    private static final long MIB = 1 << 20;

    /**
     * One event loop for every two cores: with more they would mostly wake each other. Eight carry
     * 10 Gbit/s of writes with three replicas.
     */
    private static final int LOOPS =
            Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, 8);

    /**
     * One key of AES-GCM may protect about 360 GiB in TLS (RFC 8446, section 5.5), and 2^28 packets
     * of up to 2 KiB in QUIC (RFC 9001, appendix B.1.1). This is less than half of either.
     */
    private static final long KEY_BYTES_MAX = 128L << 30;

    /** Defaults that suit a cluster of several hosts. */
    public static final RpcConfig DEFAULT =
            new RpcConfig(
                    LOOPS,
                    5_000,
                    3_000,
                    32 * MIB,
                    64 * MIB,
                    128 * MIB,
                    64 * MIB,
                    16_384,
                    50,
                    2_000,
                    KEY_BYTES_MAX,
                    TransportKind.TCP);

    /** A copy with another number of event loops; 0 keeps the number. */
    public RpcConfig withEventLoops(int count) {
        return with(
                count == 0 ? eventLoops : count,
                connectTimeoutMs,
                pingMs,
                requestBytesMax,
                incomingBytesMax,
                replyBytesMax);
    }

    /** Returns a copy with a different maximum backoff between connection attempts. */
    public RpcConfig withBackoffMaxMs(int ms) {
        return with(ms, keyBytesMax, kind);
    }

    /** A copy that connects by another protocol. */
    public RpcConfig withKind(TransportKind other) {
        return with(backoffMaxMs, keyBytesMax, other);
    }

    /** Returns a copy that replaces connections after a different amount of traffic. */
    RpcConfig withKeyBytesMax(long bytes) {
        return with(backoffMaxMs, bytes, kind);
    }

    private RpcConfig with(int backoffMs, long keyBytes, TransportKind protocol) {
        return new RpcConfig(
                eventLoops,
                connectTimeoutMs,
                pingMs,
                requestBytesMax,
                incomingBytesMax,
                incomingTotalBytesMax,
                replyBytesMax,
                incomingCallsMax,
                backoffFirstMs,
                backoffMs,
                keyBytes,
                protocol);
    }

    /** Returns a copy with a different connect timeout. */
    RpcConfig withConnectTimeoutMs(int ms) {
        return with(eventLoops, ms, pingMs, requestBytesMax, incomingBytesMax, replyBytesMax);
    }

    /** A copy with another time between PINGs. */
    RpcConfig withPingMs(int ms) {
        return with(
                eventLoops, connectTimeoutMs, ms, requestBytesMax, incomingBytesMax, replyBytesMax);
    }

    /** Returns a copy with different byte limits. */
    RpcConfig withBytesMax(long request, long incoming, long reply) {
        return with(eventLoops, connectTimeoutMs, pingMs, request, incoming, reply);
    }

    private RpcConfig with(
            int loops, int connectMs, int newPingMs, long request, long incoming, long reply) {
        return new RpcConfig(
                loops,
                connectMs,
                newPingMs,
                request,
                incoming,
                incomingTotalBytesMax,
                reply,
                incomingCallsMax,
                backoffFirstMs,
                backoffMaxMs,
                keyBytesMax,
                kind);
    }
}
