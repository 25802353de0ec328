package org.keelfs.rpc;

/**
 * Limits and times of a transport.
 *
 * @param eventLoops threads that move bytes, and encrypt them for TLS
 * @param connectTimeoutMs for TCP or QUIC, TLS and the handshake together
 * @param pingMs a side that sent nothing for this long sends a PING; a peer that was silent for
 *     three times this long is cut off
 * @param requestBytesMax unanswered bytes of sent calls per connection; above it a call ends BUSY
 * @param incomingBytesMax unanswered bytes of received requests per connection; above it they are
 *     answered BUSY. Larger than requestBytesMax, so only a peer that ignores its own limit meets
 *     this one
 * @param incomingTotalBytesMax unanswered bytes of received requests on all connections; above it a
 *     connection gets only one request at a time
 * @param replyBytesMax replies that the peer has not read yet, per connection; above it its
 *     requests are answered BUSY
 * @param incomingCallsMax unanswered requests per connection, whatever their size
 * @param backoffFirstMs pause after the first failed attempt to connect; doubled after each further
 *     one
 * @param backoffMaxMs longest pause
 * @param kind of the connections that the transport makes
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
        TransportKind kind) {
    private static final long MIB = 1 << 20;

    /**
     * One event loop for every two cores: with more they would mostly wake each other. Eight carry
     * 10 Gbit/s of writes with three replicas.
     */
    private static final int LOOPS =
            Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, 8);

    /** Good for a cluster of hosts. */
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

    /** A copy with another longest pause between attempts to connect. */
    public RpcConfig withBackoffMaxMs(int ms) {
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
                ms,
                kind);
    }

    /** A copy that connects by another protocol. */
    public RpcConfig withKind(TransportKind other) {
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
                backoffMaxMs,
                other);
    }

    /** A copy with another time for connecting. */
    RpcConfig withConnectTimeoutMs(int ms) {
        return with(eventLoops, ms, pingMs, requestBytesMax, incomingBytesMax, replyBytesMax);
    }

    /** A copy with another time between PINGs. */
    RpcConfig withPingMs(int ms) {
        return with(
                eventLoops, connectTimeoutMs, ms, requestBytesMax, incomingBytesMax, replyBytesMax);
    }

    /** A copy with other limits of bytes. */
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
                kind);
    }
}
