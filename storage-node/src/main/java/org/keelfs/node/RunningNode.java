package org.keelfs.node;

import static org.keelfs.node.service.SectorService.WAITING_READS_MAX;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.Clock;
import org.keelfs.base.ThrottledLog;
import org.keelfs.buffer.BufferPool;
import org.keelfs.config.TlsFiles;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.metrics.Latencies;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.metrics.MetricsEndpoint;
import org.keelfs.metrics.RpcMetrics;
import org.keelfs.node.heal.ReplicaPuller;
import org.keelfs.node.heal.Scrubber;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.service.CopyOnWrite;
import org.keelfs.node.service.DropService;
import org.keelfs.node.service.InspectService;
import org.keelfs.node.service.NodeDirectory;
import org.keelfs.node.service.ParkedBytes;
import org.keelfs.node.service.PushService;
import org.keelfs.node.service.SectorService;
import org.keelfs.node.service.ServerClock;
import org.keelfs.node.store.DiskErrors;
import org.keelfs.node.store.DiskFiles;
import org.keelfs.node.store.HolePuncher;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreLock;
import org.keelfs.process.DaemonProcess;
import org.keelfs.process.Diagnosis;
import org.keelfs.process.LastLogError;
import org.keelfs.rpc.LeaderFinder;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcServer;
import org.keelfs.rpc.RpcStatistics;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.capability.CapabilityVerifier;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.DropChunksReply;
import org.keelfs.wire.proto.MetadataProto.DropChunksRequest;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.LatenciesValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running storage node. It creates the store, the services and the network transport, dispatches
 * incoming calls to the services, and closes everything in reverse order.
 */
public final class RunningNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RunningNode.class);

    /**
     * How many large chunks are copied to this node concurrently. The next constant limits the
     * queued copy requests.
     */
    private static final int MOVERS = 4;

    private static final int WAITING_MOVES_MAX = 256;

    /**
     * Maximum number of queued fsck calls. A check sends at most one for each fragment of an
     * erasure-coded chunk (pack).
     */
    private static final int WAITING_INSPECTIONS_MAX = 32;

    /** Queue limit for pushes, which is more than fit into the memory for parked runs. */
    private static final int WAITING_PUSHES_MAX = 256;

    private static final long STOP_TIMEOUT_MS = 10_000;

    /** Name of the file in the store's directory that records the scrubber's progress. */
    private static final String SCRUB_FILE = "scrub";

    /** Parts to close, the last opened first. */
    private final Deque<AutoCloseable> open = new ArrayDeque<>();

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final StorageNodeConfig config;
    private final RpcTransport transport;
    private final RpcServer listener;
    private final DropService drops;
    private final InspectService inspections;
    private final SectorService sectors;
    private final PushService pushes;
    private final Executor hashers;
    private final ReplicaPuller mover;
    private final BufferPool pool;
    private final Meters metrics;

    /**
     * Opens the store, listens, and contacts the metadata server.
     *
     * @param onFatal called when the node cannot continue: a failed store or a bug
     * @throws IOException with a message of one line; nothing is left open
     */
    public RunningNode(StorageNodeConfig config, Consumer<Throwable> onFatal) throws IOException {
        this.config = config;
        try {
            var identity = identity(config);
            Files.createDirectories(config.dataDir());
            open.push(StoreLock.acquire(config.dataDir()));
            this.pool = new BufferPool("sectors", (long) config.readBufferMib() << 20);
            open.push(pool);
            var index = openIndex(config);
            var files = new DiskFiles(config.dataDir(), new HolePuncher());
            var store = openStore(config, files, index, pool, onFatal);
            open.push(store);
            int cores = Runtime.getRuntime().availableProcessors();
            var readers = worker("store-reader", config.readThreadsFor(cores), WAITING_READS_MAX);
            var verifier = new CapabilityVerifier();
            var clock = new ServerClock(Clock.SYSTEM);
            var copying = worker("chunk-copier", 1, CopyOnWrite.WAITING_MAX);
            var copier = new CopyOnWrite(store, index, copying, onFatal);
            this.sectors =
                    new SectorService(
                            store, index, verifier, clock, pool, readers, copier, onFatal);
            this.drops = new DropService(index, store.commit());

            var scrubber =
                    new Scrubber(
                            store,
                            index,
                            pool,
                            config.scrubDays(),
                            config.dataDir().resolve(SCRUB_FILE),
                            RunningNode::startThread);
            open.push(scrubber);
            this.inspections = inspections(store, index, scrubber);
            this.transport = new RpcTransport(identity, rpcConfig(config));
            open.push(transport);
            this.mover = mover(store, index, scrubber, onFatal, transport);
            LeaderFinder server = metadataServer();
            this.hashers = worker("push-hasher", Math.clamp(cores / 4, 2, 4), WAITING_PUSHES_MAX);
            this.pushes = pushes(verifier, clock, server);
            this.listener =
                    transport.listen(
                            new InetSocketAddress(config.host(), config.port()),
                            RpcAccessPolicy.STORAGE_NODE,
                            this::onRequest,
                            config.quic());
            this.metrics = metrics(store, index, pool, scrubber, files.errors());
            RpcMetrics.register(transport.statistics(), metrics);
            if (config.metricsPort() >= 0) {
                open.push(endpoint(config.metricsPort(), metrics));
            }
            var reports =
                    new StoreReports(
                            config,
                            listener.address().getPort(),
                            config.fileSystemId(),
                            store,
                            index,
                            files.calls(),
                            mover.recent(),
                            heartbeat -> describe(heartbeat, store, index, scrubber, files));
            var peers = new PeerChecks(verifier, clock, transport::revoke);
            open.push(new MetadataLink(server, reports, peers, sectors, drops, onFatal));
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private PushService pushes(CapabilityVerifier verifier, ServerClock clock, RpcCaller server) {
        var directory =
                new NodeDirectory(
                        server,
                        node ->
                                transport.connectToNode(
                                        node.getName(), node.getHost(), node.getPort(), 1));

        return new PushService(verifier, clock, sectors.parked(), directory);
    }

    private InspectService inspections(SectorStore store, ChunkIndex index, Scrubber scrubber) {
        return new InspectService(
                store,
                index,
                pool,
                scrubber,
                worker("chunk-inspector", 1, WAITING_INSPECTIONS_MAX));
    }

    /** Finds the leading metadata server, which also renews the certificate of this node. */
    private LeaderFinder metadataServer() {
        var server =
                new LeaderFinder(
                        transport,
                        config.metadataHost(),
                        config.metadataPort(),
                        config.cert(),
                        task -> startThread("member-list", task));
        open.push(
                new CertificateRenewer(
                        () -> identity(config),
                        config.cert(),
                        CertificateRenewer.over(server),
                        transport,
                        task -> startThread("certificate-keeper", task)));
        return server;
    }

    private ReplicaPuller mover(
            SectorStore store,
            ChunkIndex index,
            Scrubber scrubber,
            Consumer<Throwable> onFatal,
            RpcTransport peers) {
        var mover =
                new ReplicaPuller(
                        store,
                        index,
                        scrubber,
                        worker("chunk-mover", MOVERS, WAITING_MOVES_MAX),
                        worker(
                                MessageLimits.SMALL_MOVES_MAX,
                                WAITING_MOVES_MAX,
                                Thread.ofVirtual().name("small-chunk-mover").factory()),
                        node ->
                                peers.connectToNode(
                                        node.getName(), node.getHost(), node.getPort(), 1),
                        onFatal);
        open.push(mover);
        return mover;
    }

    private void describe(
            HeartbeatRequest.Builder heartbeat,
            SectorStore store,
            ChunkIndex index,
            Scrubber scrubber,
            DiskFiles files) {
        heartbeat.setThrottled(sectors.takeThrottled());
        DiskErrors errors = files.errors();
        long stalledMs = files.calls().stalledMs();
        if (stalledMs > 0) {
            limited.say(
                    "stalled",
                    "The disk of %s has not responded for %d s"
                            .formatted(config.dataDir(), stalledMs / 1_000));
        }
        RpcStatistics traffic = transport.statistics();
        Latencies syncs = store.commit().commits().read();
        heartbeat
                .setSyncs(
                        LatenciesValue.newBuilder()
                                .addAllCounts(syncs.counts())
                                .setSumNs(syncs.sumNs()))
                .setTimeMs(System.currentTimeMillis())
                .setCertificateUntilMs(transport.certificateUntilMs())
                .setTrafficBytes(traffic.bytesIn() + traffic.bytesOut())
                .setLastScrubMs(scrubber.lastEndMs())
                .setDamagedSectors(index.damagedSectorCount())
                .setRepairedSectors(index.repairedSectorCount())
                .setDiskErrors(errors.count())
                .setLastErrorMs(LastLogError.timeMs())
                .setDiskFailing(errors.isFailing())
                .setDiskStalledMs(stalledMs)
                .addAllUnreadable(index.unreadableChunks(MessageLimits.UNREADABLE_CHUNKS_MAX));
    }

    private static MetricsEndpoint endpoint(int port, Meters metrics) throws IOException {
        return new MetricsEndpoint(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                Executors.newThreadPerTaskExecutor(
                        Thread.ofVirtual().name("keelfs-metrics-", 0).factory()),
                metrics::scrape);
    }

    private static TlsIdentity identity(StorageNodeConfig config) {
        return TlsFiles.load(config.ca(), config.cert(), config.key(), Role.NODE);
    }

    /** Reads the certificate again, for new connections. */
    public void renewCertificate() throws IOException {
        transport.renew(identity(config));
    }

    private static ChunkIndex openIndex(StorageNodeConfig config) throws IOException {
        return new ChunkIndex(
                config.dataDir().resolve("index"),
                config.indexBytes(),
                (long) config.indexCacheMib() << 20,
                DaemonProcess::stillStarting);
    }

    private static SectorStore openStore(
            StorageNodeConfig config,
            DiskFiles files,
            ChunkIndex index,
            BufferPool pool,
            Consumer<Throwable> onFatal)
            throws IOException {
        try {
            return new SectorStore(
                    files, index, config.storeOptions(), pool, RunningNode::startThread, onFatal);
        } catch (IOException | RuntimeException e) {
            index.close();
            throw e;
        }
    }

    private static RpcConfig rpcConfig(StorageNodeConfig config) {
        return RpcConfig.DEFAULT.withEventLoops(config.eventLoops());
    }

    private static void startThread(String name, Runnable loop) {
        var thread = new Thread(loop, name);
        thread.setDaemon(true);
        thread.start();
    }

    /** Threads for work that waits for the disk. */
    private ThreadPoolExecutor worker(String name, int threads, int waitingMax) {
        return worker(threads, waitingMax, Thread.ofPlatform().name(name).daemon().factory());
    }

    private ThreadPoolExecutor worker(int threads, int waitingMax, ThreadFactory factory) {
        var worker =
                new ThreadPoolExecutor(
                        threads,
                        threads,
                        0,
                        TimeUnit.SECONDS,
                        new LinkedBlockingQueue<>(waitingMax),
                        factory);
        open.push(() -> stop(worker));
        return worker;
    }

    private static void stop(ThreadPoolExecutor worker) throws InterruptedException {
        worker.shutdown();
        if (!worker.awaitTermination(STOP_TIMEOUT_MS, TimeUnit.MILLISECONDS)) {
            LOG.warn(
                    "work on the disk goes on after {} ms; stopping without them", STOP_TIMEOUT_MS);
        }
    }

    private Meters metrics(
            SectorStore store,
            ChunkIndex index,
            BufferPool pool,
            Scrubber scrubber,
            DiskErrors errors) {
        var meters = new Meters();
        var commit = store.commit();
        meters.histogram(Metric.STORE_FSYNC, commit.commits());
        meters.counter(Metric.STORE_APPENDED, commit::byteCount);
        meters.gauges(
                Metric.STORE_SPACE,
                Meters.of(Map.of("total", store::totalBytes, "free", store::freeBytes)));
        meters.gauge(Metric.STORE_CHUNKS, index::chunkCount);
        meters.counters(
                Metric.STORE_DAMAGED,
                Meters.of(
                        Map.of(
                                "read",
                                () -> index.damagedSectorCount() - scrubber.damagedSectorCount(),
                                "scrub",
                                scrubber::damagedSectorCount)));
        meters.counter(Metric.STORE_REPAIRED, index::repairedSectorCount);
        meters.counter(Metric.STORE_DISK_ERRORS, errors::count);
        meters.gauge(Metric.STORE_SCRUBBED, () -> scrubber.lastEndMs() / 1e3);
        meters.gauges(
                Metric.BUFFER_USED,
                Meters.of(
                        Map.of(
                                "sectors",
                                pool::bytesInUse,
                                "pushed",
                                sectors.parked()::bytes,
                                "index",
                                index::memoryBytes)));
        meters.gauges(
                Metric.BUFFER_BUDGET,
                Meters.of(
                        Map.of(
                                "sectors",
                                pool::budgetBytes,
                                "pushed",
                                () -> ParkedBytes.BYTES_MAX,
                                "index",
                                index::memoryBytesMax)));
        return meters;
    }

    private void onRequest(RpcRequest request) {
        Rpc<?, ?> method = request.method();
        if (method == Rpcs.SECTORS) {
            sectors.onSectors(request, hashers);
        } else if (method == Rpcs.PUSH) {
            pushes.onPush(request);
        } else if (method == Rpcs.DROP_CHUNKS) {
            drops.onDrops(request.decode(DropChunksRequest.parser()).getDropsList());
            request.reply(DropChunksReply.getDefaultInstance());
        } else if (method == Rpcs.MOVE_CHUNK) {
            mover.onOrder(request);
        } else if (method == Rpcs.REBUILD) {
            mover.onRebuild(request, pool);
        } else if (method == Rpcs.INSPECT_CHUNKS) {
            inspections.onInspect(request);
        } else if (method == Rpcs.LIST_CHUNKS) {
            inspections.onList(request);
        } else if (method == Rpcs.DIAGNOSE) {
            startThread("diagnosis", () -> diagnose(request));
        } else {
            request.fail(RpcStatus.REFUSED, "not a call for a storage node");
        }
    }

    private void diagnose(RpcRequest request) {
        try {
            byte[] zip = Diagnosis.zip(config, Map.of("metrics.txt", metrics.scrape()));
            request.reply(DiagnoseReply.newBuilder().setZip(ByteString.copyFrom(zip)).build());
        } catch (IOException e) {
            request.fail(RpcStatus.FAILED, String.valueOf(e.getMessage()));
        }
    }

    /** The address that it listens on. */
    InetSocketAddress address() {
        return listener.address();
    }

    /** Refuses new calls, makes everything durable, writes a checkpoint and closes the store. */
    @Override
    public void close() {
        while (!open.isEmpty()) {
            try {
                open.pop().close();
            } catch (Exception e) {
                LOG.warn("closing a part of the node failed", e);
            }
        }
    }
}
