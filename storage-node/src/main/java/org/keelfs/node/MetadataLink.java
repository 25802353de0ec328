package org.keelfs.node;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.node.service.DropService;
import org.keelfs.node.service.SectorService;
import org.keelfs.node.store.StoreFailedException;
import org.keelfs.process.DaemonProcess;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.NonVotingCodec;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a storage node in contact with the metadata server by sending its registration, heartbeats
 * and chunk reports. The replies carry capability keys, the server's time and instructions to drop
 * chunks. It runs on a dedicated blocking thread.
 */
final class MetadataLink implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MetadataLink.class);

    /** Metadata servers that start together with this node have a leader within this time. */
    private static final long ELECTION_NS = 60_000_000_000L;

    /** Long enough for several commits on a server with a slow disk. */
    private static final long CALL_TIMEOUT_MS = 10_000;

    /** Heartbeat interval until the reply to the first registration gives the server's interval. */
    private static final long FIRST_HEARTBEAT_MS = 500;

    /**
     * Heartbeat interval while chunks are being dropped, because each reply lists only a few
     * thousand.
     */
    private static final long DROPPING_HEARTBEAT_MS = 100;

    /**
     * Fewer drop instructions in a reply do not speed up the heartbeats, because applications
     * remove some files all the time.
     */
    private static final int MANY_DROPS = 32;

    /**
     * Heartbeat interval of a full node, because the server places no chunk on it until it learns
     * of free space.
     */
    private static final long FULL_HEARTBEAT_MS = 500;

    /** A node with less free space is full. This is one chunk of the largest size. */
    private static final long FULL_BYTES = 64 << 20;

    /**
     * How long to retry when the store appears to be running elsewhere. After a power failure, the
     * server considers the old process alive for three heartbeats.
     */
    private static final long BUSY_NS = TimeUnit.SECONDS.toNanos(30);

    private final LeaderFinder server;
    private final StoreReports reports;
    private final PeerChecks peers;
    private final SectorService sectors;
    private final DropService drops;
    private final Consumer<Throwable> onFatal;
    private final ServerState kept;
    private final Thread thread;

    /** A permit ends the pause between two heartbeats. */
    private final Semaphore wake = new Semaphore(0);

    private volatile boolean stopped;

    private int node;
    private long heartbeatMs = FIRST_HEARTBEAT_MS;

    private final ChunkReporter reporter;
    private final long startedAtNs = System.nanoTime();
    private boolean unresponsive;

    /** The revocation time from the last reply that contained revocations. */
    private long revokedMs;

    /** Whether the last reply listed many chunks to drop, so that there may be more. */
    private boolean dropping;

    MetadataLink(
            LeaderFinder server,
            StoreReports reports,
            PeerChecks peers,
            SectorService sectors,
            DropService drops,
            Consumer<Throwable> onFatal) {
        this.server = server;
        this.reports = reports;
        this.reporter =
                new ChunkReporter(server, reports::chunksFrom, reports.copies(), System::nanoTime);
        this.peers = peers;
        this.sectors = sectors;
        this.drops = drops;
        this.onFatal = onFatal;
        this.kept = new ServerState(reports.config().dataDir(), reports.diskCalls());
        peers.revoke(kept.revocations());
        this.thread = new Thread(this::run, "metadata-link");
        thread.setDaemon(true);
        // A new leader places no chunk on this node before the node has registered.
        server.onNewLeader(wake::release);
        thread.start();
    }

    private void run() {
        try {
            do {
                heartbeatOrLog();
                DaemonProcess.alive();
            } while (!awaitStop());
            if (node != 0 && !unresponsive) {
                // Tells the server where the log ends. An older copy of the store is recognised by
                // a shorter log.
                heartbeatOrLog();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void heartbeatOrLog() throws InterruptedException {
        try {
            if (node == 0) {
                register();
            } else {
                heartbeat();
            }
            if (node != 0) {
                report();
            }
            if (unresponsive && node != 0) {
                LOG.info("metadata server {} responds again", server.address());
                unresponsive = false;
            }
        } catch (RpcException e) {
            long runningNs = System.nanoTime() - startedAtNs;
            // The first server of a new cluster closes its connections when it founds a group.
            if (!unresponsive
                    && ((node != 0 && runningNs >= ELECTION_NS)
                            || isFault(e.status(), runningNs))) {
                LOG.warn(
                        "metadata server {} does not respond: {}; trying again",
                        server.address(),
                        e.getMessage());
                unresponsive = true;
            }
        } catch (StoreFailedException _) {
            // The store has logged the cause, and the node is shutting down. The server is not at
            // fault.
        } catch (IOException | RuntimeException e) {
            LOG.error("the calls to metadata server {} failed", server.address(), e);
        }
    }

    /**
     * Returns whether a failed registration deserves a warning. An unreachable server does not,
     * because the transport already logs that.
     */
    static boolean isFault(RpcStatus status, long runningNs) {
        return status == RpcStatus.REFUSED
                || (status != RpcStatus.UNREACHABLE && runningNs >= ELECTION_NS);
    }

    private void register() throws InterruptedException, IOException {
        var request = kept.show(reports.registration()).build();
        var reply = server.callAndWait(Rpcs.REGISTER_NODE, request, CALL_TIMEOUT_MS);
        if (!reply.getRefused().isEmpty()) {
            onRefused(reply.getRefused(), reply.getBusy());
            return;
        }
        kept.onMark(reply.getMark());
        revokedMs = 0; // A different database may use different times.
        reports.store()
                .registered(
                        reply.getNode(),
                        NonVotingCodec.decode(reply.getNonVoting()),
                        reply.getRegistration());
        peers.learn(reply.getServerTimeMs(), reply.getKeysList());
        node = reply.getNode();
        heartbeatMs = reply.getHeartbeatMs() > 0 ? reply.getHeartbeatMs() : heartbeatMs;
        sectors.onRegistered(node);
        LOG.info(
                "registered with ID {} at {}, a heartbeat every {} ms",
                node,
                server.address(),
                heartbeatMs);
        if (!reply.getResumed()) {
            reporter.begin();
        }
    }

    /**
     * Handles a refused registration. It is retried only if the store appears to be in use
     * elsewhere, because only that may clear up soon.
     */
    private void onRefused(String reason, boolean busy) {
        if (busy && System.nanoTime() - startedAtNs < BUSY_NS) {
            if (!unresponsive) {
                LOG.warn("the cluster refuses this store: {}; trying again", reason);
                unresponsive = true;
            }
            return;
        }
        end(busy ? Errno.EBUSY : Errno.EACCES, reason);
    }

    private void end(Errno errno, String reason) {
        LOG.error("the cluster refuses this store: {}", reason);
        node = 0;
        sectors.onRegistered(node);
        stop();
        onFatal.accept(new FsException(errno, reason));
    }

    private void heartbeat() throws InterruptedException, IOException {
        dropping = false;
        var dropped = drops.dropped();
        var request =
                reports.heartbeat()
                        .setNode(node)
                        .addAllDropped(dropped)
                        .setRevokedMs(revokedMs)
                        .setStoredHolds(kept.storedHolds());
        var reply = server.callAndWait(Rpcs.HEARTBEAT, request.build(), CALL_TIMEOUT_MS);
        if (!reply.getRefused().isEmpty()) {
            end(Errno.EBUSY, reply.getRefused());
            return;
        }
        if (reply.getRegisterAgain()) {
            node = 0;
            register();
            if (node != 0) {
                wake.release(); // Only a heartbeat tells the server the state of the disk.
            }
            return;
        }
        peers.learn(reply.getServerTimeMs(), reply.getKeysList());
        if (reply.getRevocationsCount() > 0) {
            revokedMs = kept.onRevocations(reply.getRevocationsList()) ? reply.getRevokedMs() : 0;
            peers.revoke(kept.revocations());
        }
        kept.onMark(reply.getMark());
        drops.onTold(dropped);
        drops.onDrops(reply.getDropsList());
        dropping = reply.getDropsCount() >= MANY_DROPS;
        if (reply.getReportDue()) {
            reporter.begin();
        }
    }

    private void report() throws InterruptedException {
        List<DropChunk> orders = reporter.step(node);
        if (!orders.isEmpty()) {
            drops.onDrops(orders);
        }
        dropping |= orders.size() >= MANY_DROPS;
    }

    private long heartbeatMaxMs() {
        if (dropping) {
            return DROPPING_HEARTBEAT_MS;
        }
        return reports.store().freeBytes() < FULL_BYTES ? FULL_HEARTBEAT_MS : Long.MAX_VALUE;
    }

    private boolean awaitStop() throws InterruptedException {
        long pauseMs = Math.min(heartbeatMs, heartbeatMaxMs());
        // All nodes register with a new leader at once. The jitter spreads their heartbeats again.
        if (wake.tryAcquire(
                pauseMs - ThreadLocalRandom.current().nextLong(1 + pauseMs / 4),
                TimeUnit.MILLISECONDS)) {
            int _ = wake.drainPermits();
        }
        return stopped;
    }

    private void stop() {
        stopped = true;
        wake.release();
    }

    @Override
    public void close() {
        stop();
        try {
            thread.join(CALL_TIMEOUT_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
