package org.keelfs.rpc;

import io.netty.util.internal.PlatformDependent;
import org.keelfs.base.FairBudget;
import org.keelfs.base.OpenFiles;

/**
 * What the peers of a transport share. A peer is the subject of a certificate: further connections
 * and renewed certificates give it no further share. Thread-safe.
 *
 * @param connections accepted TCP connections whose certificate is good
 * @param quicConnections the same for QUIC
 * @param strangersMax connections of one port that have not greeted yet
 * @param unfinishedFrames direct memory of frames that are being received
 * @param requests heap of decoded requests, until they are answered
 * @param replies direct memory of the bodies of replies, until they are written to the socket
 */
record PeerBudgets(
        FairBudget connections,
        FairBudget quicConnections,
        int strangersMax,
        FairBudget unfinishedFrames,
        FairBudget requests,
        FairBudget replies) {
    /** Heap for each connection that a process takes. An idle one needs a quarter of this. */
    private static final int CONNECTION_BYTES = 24 << 10;

    /** Each has a TLS handshake of some 50 kB outside of the heap; with QUIC, 700 kB at worst. */
    private static final int STRANGERS_MAX = 512;

    /**
     * Behind a lost packet, each may hold its flow control window outside of the heap: 16 MiB at
     * most.
     */
    private static final int QUIC_CONNECTIONS_MAX = 256;

    /** One peer gets half, and that must be enough for the longest message. */
    private static final long REQUESTS_BYTES_MIN = 33 << 20;

    /** By the limits of this process. Three eighths of its descriptors stay for its files. */
    static PeerBudgets ofThisProcess() {
        long heap = Runtime.getRuntime().maxMemory();
        long direct = PlatformDependent.estimateMaxDirectMemory();
        return new PeerBudgets(
                new FairBudget(Math.min(OpenFiles.MAX / 2, heap / CONNECTION_BYTES)),
                new FairBudget(QUIC_CONNECTIONS_MAX),
                Math.min(OpenFiles.MAX / 8, STRANGERS_MAX),
                new FairBudget(direct / 2),
                new FairBudget(Math.max(heap / 4, REQUESTS_BYTES_MIN)),
                new FairBudget(direct / 2));
    }
}
