package org.keelfs.metadata.service;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Plural;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.gc.ChunkReports;
import org.keelfs.metadata.gc.Garbage;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeAdmission;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeReport;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.session.CallBudgets;
import org.keelfs.metadata.transaction.PutNodeTransaction;
import org.keelfs.metrics.Latencies;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.NonVotingCodec;
import org.keelfs.wire.proto.MetadataProto.ChunkReportReply;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.RelayProto.LocateNodeReply;
import org.keelfs.wire.proto.RelayProto.LocateNodeRequest;
import org.keelfs.wire.proto.RelayProto.LocatedNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the calls of storage nodes: registration, heartbeats, chunk reports and address lookups.
 * The replies also tell a node which chunks to delete, and bring it keys, revocations and log
 * marks. Confined to the service's executor.
 */
public final class NodeService {
    private static final Logger LOG = LoggerFactory.getLogger(NodeService.class);

    private static final int STORE_IDENTITY_BYTES = 16;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final NodeTable nodes;
    private final Garbage garbage;
    private final ChunkReports reports;
    private final Epochs epochs;
    private final CapabilityIssuer issuer;
    private final Healer healer;
    private final LogMarks marks;
    private final CallBudgets budgets;

    public NodeService(
            ServiceContext context,
            NodeTable nodes,
            Garbage garbage,
            ChunkReports reports,
            Epochs epochs,
            CapabilityIssuer issuer,
            Healer healer,
            LogMarks marks,
            CallBudgets budgets) {
        this.budgets = budgets;
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.nodes = nodes;
        this.garbage = garbage;
        this.reports = reports;
        this.epochs = epochs;
        this.issuer = issuer;
        this.healer = healer;
        this.marks = marks;
    }

    /** Adds the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.REGISTER_NODE, this::register);
        routes.add(Rpcs.HEARTBEAT, this::heartbeat);
        routes.add(Rpcs.CHUNK_REPORT, this::chunkReport);
        routes.add(Rpcs.LOCATE_NODE, this::locate);
    }

    private void register(RpcRequest rpc, RegisterNodeRequest request) {
        if (request.getStoreIdentity().size() != STORE_IDENTITY_BYTES
                || request.getName().isEmpty()
                || request.getHost().isEmpty()
                || request.getPort() <= 0) {
            throw new RpcException(
                    RpcStatus.REFUSED, "a node has a store identity, a name, a host and a port");
        }
        var answer = decide(rpc.peer(), request);
        switch (answer) {
            case NodeAdmission.Answer.Refused(String reason, boolean busy) -> {
                limited.say(
                        List.of(rpc.peer().commonName(), reason),
                        "Storage node '%s' is refused: %s".formatted(request.getName(), reason));
                rpc.reply(RegisterNodeReply.newBuilder().setRefused(reason).setBusy(busy).build());
            }
            case NodeAdmission.Answer.Admitted(NodeRow row) -> admit(rpc, request, row);
        }
    }

    private NodeAdmission.Answer decide(RpcPeer peer, RegisterNodeRequest request) {
        NodeId former = marks.onRegistration(request, peer.commonName());
        var known = new ArrayList<>(nodes.known(peer, clock.nanoTime()));
        if (former != null && request.getStartsCount() > 0) {
            known.add(NodeAdmission.former(former, request, known));
            known.sort(Comparator.comparing(each -> each.row().id()));
        }
        int last = Math.toIntExact(log.read(tables -> tables.counter(Counter.NODE)));
        var answer = NodeAdmission.decide(known, peer.commonName(), request, epochs.draw(), last);
        if (former != null && answer instanceof NodeAdmission.Answer.Admitted) {
            marks.onReadmitted();
        }
        return answer;
    }

    /**
     * Admits a node. The node table is updated first, because the next registration depends on it.
     */
    private void admit(RpcRequest rpc, RegisterNodeRequest request, NodeRow row) {
        var before = nodes.node(row.id());
        boolean lost =
                before != null && row.nonVoting().before() != before.row().nonVoting().before();
        boolean resumed = before != null && NodeAdmission.resumes(before.row(), request);
        if (before != null && resumed) {
            nodes.onResumed(
                    before,
                    row,
                    plausible(request.getTotalBytes()),
                    plausible(request.getFreeBytes()),
                    clock);
        } else {
            nodes.onRegistered(
                    row,
                    plausible(request.getTotalBytes()),
                    plausible(request.getFreeBytes()),
                    clock.nanoTime());
        }
        nodes.onClaimed(row.id(), new NodeRow.Location(request.getRack(), request.getHostname()));
        // One record has the new start and the comparison that it makes due.
        NodeRow stored = nodes.updateRow(row.id(), clock);
        watch(row.id(), rpc.peer());
        CallReplies.send(
                rpc,
                record(stored)
                        .thenCombineAsync(
                                marks.markFor(row),
                                (_, mark) -> {
                                    log(row, lost);
                                    return admission(row).toBuilder()
                                            .setMark(mark)
                                            .setResumed(resumed)
                                            .build();
                                },
                                executor));
    }

    /** A closed connection shows that the node's process has ended. */
    private void watch(NodeId id, RpcPeer peer) {
        if (nodes.onConnected(id, peer)) {
            peer.onClose(() -> executor.execute(() -> nodes.onDisconnected(peer)));
        }
    }

    private CompletableFuture<NodeRow> record(NodeRow row) {
        return log.submitSynced(new PutNodeTransaction(row));
    }

    private void log(NodeRow row, boolean lost) {
        if (lost) {
            LOG.warn(
                    "The store of {} is an older copy or damaged: each of its replicas"
                            + " counts again when it is repaired",
                    NodeNames.in(nodes).of(row.id()));
        }
        LOG.info(
                "Storage node {} is at {}, rack {}, host {}",
                NodeNames.in(nodes).of(row.id()),
                Endpoints.of(row.host(), row.port()),
                row.rack(),
                row.hostname());
    }

    private RegisterNodeReply admission(NodeRow row) {
        long now = issuer.serverTimeMs();
        return RegisterNodeReply.newBuilder()
                .setNode(row.id().value())
                .setNonVoting(NonVotingCodec.encode(row.nonVoting()))
                .setRegistration(row.registration())
                .addAllKeys(issuer.keysFor(row.id(), now))
                .setServerTimeMs(now)
                .setHeartbeatMs(nodes.heartbeatMs())
                .build();
    }

    private void heartbeat(RpcRequest rpc, HeartbeatRequest request) {
        NodeId id = new NodeId(request.getNode());
        HeartbeatReply.Builder reply =
                HeartbeatReply.newBuilder().setServerTimeMs(issuer.serverTimeMs());
        NodeTable.Node known = registered(rpc, id);
        if (known == null) {
            rpc.reply(reply.setRegisterAgain(true).build());
            return;
        }
        NodeRow row = known.row();
        if (request.getStart() != row.lastStart()) {
            String reason =
                    "another process serves this store at %s"
                            .formatted(Endpoints.of(row.host(), row.port()));
            LOG.warn("{} is told to stop: {}", NodeNames.in(nodes).of(id), reason);
            rpc.reply(reply.setRefused(reason).build());
            return;
        }
        Set<ChunkId> unreadable =
                request.getUnreadableList().stream()
                        .map(ChunkId::new)
                        .collect(Collectors.toUnmodifiableSet());
        NodeReport report = report(request, unreadable);
        known.clock().onMessage(request.getTimeMs(), issuer.serverTimeMs());
        if (nodes.onHeartbeat(known, report, clock.nanoTime()) && !row.draining()) {
            drainBadDisk(row, report.diskErrors());
        }
        marks.onHeartbeat(id, request);
        unreadable.forEach(chunk -> healer.repairSectors(id, chunk));
        watch(id, rpc.peer());
        if (!request.getThrottled().isEmpty()) {
            budgets.onThrottledByNode(request.getThrottled(), row.name());
        }
        if (request.getLogEnd() > row.logEnd()) {
            var longer = known.row().withLogEnd(request.getLogEnd());
            nodes.update(longer);
            var _ = log.submit(new PutNodeTransaction(longer));
        }
        if (request.getDamagedCount() > 0) {
            limited.say(
                    id,
                    NodeNames.in(nodes).of(id)
                            + " has "
                            + Plural.of(request.getDamagedCount(), "damaged chunk"));
        }
        garbage.onDropped(id, request.getDroppedList().stream().map(ChunkId::new).toList());
        reply.addAllKeys(issuer.keysFor(id, issuer.serverTimeMs()))
                .setReportDue(garbage.takeReportDue(id));
        long revokedMs = log.read(tables -> tables.counter(Counter.REVOKED_MS));
        if (revokedMs != request.getRevokedMs()) {
            reply.setRevokedMs(revokedMs);
            log.read(Tables::revocations).forEach(each -> reply.addRevocations(marks.signed(each)));
        }
        CallReplies.send(
                rpc,
                garbage.dropsFor(id)
                        .thenCombine(
                                marks.markFor(row),
                                (drops, mark) -> reply.addAllDrops(drops).setMark(mark).build()));
    }

    private static NodeReport report(HeartbeatRequest request, Set<ChunkId> unreadable) {
        return new NodeReport(
                request.getRelease(),
                plausible(request.getTotalBytes()),
                plausible(request.getFreeBytes()),
                request.getFileSystemId(),
                plausible(request.getStoredBytes()),
                request.getChunks(),
                request.getTrafficBytes(),
                request.getLastScrubMs(),
                request.getDamagedSectors(),
                request.getRepairedSectors(),
                request.getDiskErrors(),
                request.getDiskFailing(),
                request.getDiskStalledMs(),
                request.getReserveLow(),
                Latencies.of(request.getSyncs().getCountsList(), request.getSyncs().getSumNs()),
                request.getCertificateUntilMs(),
                request.getLastErrorMs(),
                unreadable);
    }

    /**
     * Clamps a reported size, because a node may lie about its disk. Up to 4 PiB, sums and
     * percentages do not overflow.
     */
    private static long plausible(long bytes) {
        return Math.clamp(bytes, 0, 1L << 52);
    }

    private void drainBadDisk(NodeRow row, long errors) {
        LOG.error(
                "The disk of {} has returned {}. Its chunks move to other nodes."
                        + " Replace the disk",
                NodeNames.in(nodes).of(row.id()),
                Plural.of(errors, "error"));
        NodeRow draining = row.drainedTo(0);
        nodes.update(draining);
        var _ = record(draining);
    }

    /** The node of this id, or null when the caller has to register first. */
    private NodeTable.@Nullable Node registered(RpcRequest rpc, NodeId id) {
        NodeTable.Node node = nodes.node(id);
        if (node == null || !node.isRegistered() || node.row().gone()) {
            return null;
        }
        if (!node.row().name().equals(rpc.peer().commonName())) {
            throw new RpcException(
                    RpcStatus.REFUSED,
                    "the store of "
                            + node.row().name()
                            + " is not "
                            + rpc.peer().commonName()
                            + "'s");
        }
        return node;
    }

    private void chunkReport(RpcRequest rpc, ChunkReportRequest request) {
        NodeId id = new NodeId(request.getNode());
        if (registered(rpc, id) == null) {
            rpc.reply(ChunkReportReply.getDefaultInstance());
            return;
        }
        CallReplies.send(
                rpc,
                reports.check(id, request.getChunksList())
                        .thenApply(
                                drops -> ChunkReportReply.newBuilder().addAllDrops(drops).build()));
    }

    private LocateNodeReply locateAll() {
        var reply = LocateNodeReply.newBuilder();
        var maintained = nodes.maintained(clock);
        for (NodeTable.Node node : nodes.all()) {
            NodeRow row = node.row();
            if (!row.gone()) {
                reply.addNodes(
                        LocatedNode.newBuilder()
                                .setName(row.name())
                                .setHost(row.host())
                                .setPort(row.port())
                                .setAlive(nodes.isAlive(row.id(), clock.nanoTime()))
                                .setMaintenance(maintained.contains(row.id())));
            }
        }
        return reply.build();
    }

    private void locate(RpcRequest rpc, LocateNodeRequest request) {
        if (request.getAll()) {
            rpc.reply(locateAll());
            return;
        }
        NodeTable.Node node =
                request.getNode() > 0 ? nodes.node(new NodeId(request.getNode())) : null;
        if (node == null || node.row().gone()) {
            throw new RpcException(RpcStatus.REFUSED, "there is no node " + request.getNode());
        }
        NodeRow row = node.row();
        rpc.reply(
                LocateNodeReply.newBuilder()
                        .setName(row.name())
                        .setHost(row.host())
                        .setPort(row.port())
                        .build());
    }
}
