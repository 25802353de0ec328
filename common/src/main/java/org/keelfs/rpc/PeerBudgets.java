package org.keelfs.rpc;

import io.netty.util.internal.PlatformDependent;
import org.keelfs.base.FairBudget;
import org.keelfs.base.OpenFiles;

/**
 * The resource budgets that all peers of a transport share, so that no single peer can exhaust the
 * process's connections or memory. A peer is identified by the subject of its certificate, so
 * opening more connections or renewing the certificate does not enlarge its share. Thread-safe.
 *
 * @param connections accepted TCP connections with a valid certificate
 * @param quicConnections accepted QUIC connections with a valid certificate
 * @param strangersMax maximum number of connections per port that have not completed the handshake
 * @param unfinishedFrames direct memory of frames that are being received
 * @param requests heap of decoded requests, until they are replied to
 * @param replies direct memory of reply bodies, until they are written to the socket
 */
record PeerBudgets(
        FairBudget connections,
        FairBudget quicConnections,
        int strangersMax,
        FairBudget unfinishedFrames,
        FairBudget requests,
        FairBudget replies) {
    /**
     * Heap budgeted for each connection that a process accepts. An idle one needs a quarter of
     * this.
     */
    private static final int CONNECTION_BYTES = 24 << 10;

    /**
     * Limit on unauthenticated connections. Each holds about 50 kB off-heap for its TLS handshake,
     * or with QUIC up to 700 kB.
     */
    private static final int STRANGERS_MAX = 512;

    /**
     * Limit on QUIC connections. After a lost packet, each may buffer its whole flow control window
     * off-heap, up to 16 MiB.
     */
    private static final int QUIC_CONNECTIONS_MAX = 256;

    /**
     * Minimum size of the request budget. One peer gets at most half, which must be enough for the
     * longest message.
     */
    private static final long REQUESTS_BYTES_MIN = 33 << 20;

    /**
     * Derives the budgets from the limits of this process. Three eighths of its file descriptors
     * remain for files.
     */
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
