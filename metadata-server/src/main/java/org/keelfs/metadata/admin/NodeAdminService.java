package org.keelfs.metadata.admin;

import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeProbes;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.transaction.PutNodeTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Restores;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.AcceptNodeRequest;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.NodeDuty;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.RemoveNodeRequest;
import org.keelfs.wire.proto.MetadataProto.SetNodeClassRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles administrators' requests to remove, drain or maintain a storage node, or to change its
 * location or disk class. A request is rejected if the cluster could not operate after it. Before
 * deciding, the service probes the nodes, because heartbeats reveal a failure only after some
 * seconds. An unresponsive node delays the probe, so the chunks are counted afterwards. Confined to
 * the service's executor.
 */
public final class NodeAdminService {
    private static final Logger LOG = LoggerFactory.getLogger(NodeAdminService.class);

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final NodeTable nodes;
    private final ReplicaCensus census;
    private final NodeProbes probes;
    private final Healer healer;

    public NodeAdminService(
            ServiceContext context,
            NodeTable nodes,
            ReplicaCensus census,
            NodeProbes probes,
            Healer healer) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.nodes = nodes;
        this.census = census;
        this.probes = probes;
        this.healer = healer;
    }

    /** Registers the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.REMOVE_NODE, this::remove);
        routes.add(Rpcs.CHANGE_NODE, this::change);
        routes.add(Rpcs.ACCEPT_NODE, this::accept);
        routes.add(
                Rpcs.SET_NODE_CLASS,
                (rpc, request) -> decide(Rpcs.SET_NODE_CLASS, rpc, false, _ -> setClass(request)));
    }

    /**
     * Sets the class of a store. The reply warns of a volume for which a class is then too small.
     * That is no reason to refuse, because a class states a fact about a disk.
     */
    private CompletableFuture<NodeReply> setClass(SetNodeClassRequest request) {
        NodeRow row =
                find(request.getNode(), request.getId())
                        .withClass(DiskClass.parse(request.getDiskClass()));
        List<VolumeRow> volumes =
                log.read(
                        tables -> {
                            MetadataFormat.requireDiskClasses(tables);
                            return tables.volumes();
                        });
        LOG.info("{} now has class {}", row.name(), row.diskClass());
        CompletableFuture<NodeRow> recorded = record(row);
        NodeReply.Builder reply = about(row, heldBy(row));
        for (VolumeRow volume : volumes) {
            try {
                nodes.placement()
                        .requireClasses(volume.classes(), volume.replicas(), clock.nanoTime());
            } catch (FsException e) {
                reply.setMessage(
                        "volume %s will use other classes too: %s"
                                .formatted(volume.name(), e.getMessage()));
            }
        }
        return recorded.thenApply(_ -> reply.build());
    }

    private void accept(RpcRequest rpc, AcceptNodeRequest request) {
        decide(Rpcs.ACCEPT_NODE, rpc, false, _ -> acceptLocation(request));
    }

    /**
     * Accepts the location that a node claims. All stores with the node's name are updated, so that
     * a later store inherits the new location.
     */
    private CompletableFuture<NodeReply> acceptLocation(AcceptNodeRequest request) {
        List<NodeRow> stores =
                request.getId() == 0
                        ? storesOf(request.getNode())
                        : List.of(find("", request.getId()));
        NodeRow row = stores.getLast();
        List<NodeRow.Location> claimed =
                stores.stream()
                        .map(each -> Objects.requireNonNull(nodes.node(each.id())))
                        .map(NodeTable.Node::unacceptedLocation)
                        .filter(Objects::nonNull)
                        .distinct()
                        .toList();
        if (claimed.size() > 1) {
            throw new FsException(
                    Errno.EINVAL,
                    "the stores of %s claim different locations: give --id with the one to accept"
                            .formatted(row.name()));
        }
        NodeReply.Builder reply = about(row, heldBy(row));
        if (claimed.isEmpty()) {
            reply.setMessage("claims no other location, and keeps " + row.location());
            return CompletableFuture.completedFuture(reply.build());
        }
        NodeRow.Location location = claimed.getFirst();
        LOG.info("{} now has {}", row.name(), location);
        CompletableFuture<?>[] recorded =
                nodes.all().stream()
                        .map(NodeTable.Node::row)
                        .filter(each -> each.name().equals(row.name()))
                        .map(each -> record(each.locatedAt(location)))
                        .toArray(CompletableFuture[]::new);
        return CompletableFuture.allOf(recorded)
                .thenApply(_ -> reply.setMessage("now has " + location).build());
    }

    /** Removes a node whose store will not come back. */
    private void remove(RpcRequest rpc, RemoveNodeRequest request) {
        decide(
                Rpcs.REMOVE_NODE,
                rpc,
                !request.getForce(),
                answering -> {
                    NodeRow row = find(request.getNode(), request.getId());
                    if (rpc.isCancelled()) {
                        throw new FsException(Errno.ECANCELED, "the administrator has gone");
                    }
                    if (!request.getForce()) {
                        Set<NodeId> staying = requireMajorities(row, answering);
                        requireOtherNodes(row, _ -> true, "add a node first, or use --force");
                        // Skipped during a restore, because no node catches up until the restore
                        // ends, and the restore waits for this removal.
                        if (!log.read(Restores::isPending)) {
                            requireCurrent(row, staying);
                        }
                    }
                    long held = heldBy(row);
                    LOG.warn(
                            "{} is removed; {} there",
                            NodeNames.in(nodes).of(row.id()),
                            Plural.of(held, "chunk was", "chunks were"));
                    return record(row.removed()).thenApply(_ -> about(row, held).build());
                });
    }

    /**
     * Drains a node, announces its maintenance, or ends both. Replies with the number of chunks
     * that it holds.
     */
    private void change(RpcRequest rpc, ChangeNodeRequest request) {
        boolean asks = !request.getWaits() && request.getDuty() != NodeDuty.SERVES;
        decide(
                Rpcs.CHANGE_NODE,
                rpc,
                asks,
                answering -> {
                    NodeRow before = find(request.getNode(), request.getId());
                    NodeRow row = ordered(request, before, answering);
                    NodeReply reply = about(row, heldBy(row)).setMessage(healer.needs()).build();
                    if (row.equals(before)) {
                        return CompletableFuture.completedFuture(reply);
                    }
                    LOG.info("{} {}", NodeNames.in(nodes).of(row.id()), duty(row));
                    return record(row).thenApply(_ -> reply);
                });
    }

    /**
     * @param asks whether the request needs to know which nodes respond
     * @param order carries out the request, or rejects it with an FsException
     */
    private void decide(
            Rpc<?, NodeReply> type,
            RpcRequest rpc,
            boolean asks,
            Function<Set<NodeId>, CompletableFuture<NodeReply>> order) {
        CompletableFuture<Set<NodeId>> answering =
                asks ? probes.answering() : CompletableFuture.completedFuture(Set.of());
        CallReplies.send(
                rpc,
                CallReplies.orRefusal(
                        type,
                        answering
                                .thenComposeAsync(this::afterCount, executor)
                                .thenComposeAsync(order, executor)));
    }

    /** Completes when all present chunks have been counted. */
    private CompletableFuture<Set<NodeId>> afterCount(Set<NodeId> answering) {
        var counted = new CompletableFuture<Set<NodeId>>();
        census.afterNextCount(_ -> counted.complete(answering));
        return counted;
    }

    private CompletableFuture<NodeRow> record(NodeRow row) {
        nodes.update(row);
        return log.submitSynced(new PutNodeTransaction(row));
    }

    private long heldBy(NodeRow row) {
        return census.lossOf(row.id(), Set.of()).held() + census.packs().heldBy(row.id());
    }

    /** Returns the node's row as it will be after this request. */
    private NodeRow ordered(ChangeNodeRequest request, NodeRow before, Set<NodeId> answering) {
        if (request.getWaits()) {
            if (!before.draining()) {
                throw new FsException(Errno.ECANCELED, before.name() + " is not drained any more");
            }
            return before;
        }
        if (request.getDuty() == NodeDuty.MAINTAINED) {
            if (!request.getForce()) {
                if (before.draining()) {
                    throw new FsException(
                            Errno.EBUSY,
                            before.name() + " is being drained; --force ends the drain");
                }
                Set<NodeId> staying = requireMajorities(before, answering);
                if (answering.contains(before.id())) {
                    requireCurrent(before, staying);
                }
            }
            return before.maintainedUntil(nowMs() + request.getMaintenanceMs());
        }
        if (request.getDuty() != NodeDuty.DRAINED) {
            return before.serving();
        }
        int by =
                request.getReplacement().isEmpty()
                        ? 0
                        : replacement(request.getReplacement(), before);
        // For a drain that is under way, the command only waits.
        if (!before.draining()) {
            requireTargets(before, answering);
        }
        return before.drainedTo(by);
    }

    /**
     * Throws unless the data stays available without the leaving node, and returns the nodes that
     * remain available. A node under maintenance is not one of them, because it may be switched off
     * at any moment.
     */
    private Set<NodeId> requireMajorities(NodeRow leaving, Set<NodeId> answering) {
        Set<NodeId> staying =
                others(leaving)
                        .filter(row -> row.maintainedUntilMs() <= nowMs())
                        .map(NodeRow::id)
                        .filter(answering::contains)
                        .collect(Collectors.toUnmodifiableSet());
        String absent =
                others(leaving)
                        .filter(row -> !staying.contains(row.id()))
                        .map(NodeRow::name)
                        .limit(8)
                        .collect(Collectors.joining(", "));
        String why =
                (absent.isEmpty() ? "" : " (not answering or under maintenance: " + absent + ")")
                        + (log.read(Restores::isPending)
                                ? " (as of the backup: the restore may still find later replicas)"
                                : "")
                        + "; use --force to override";
        var loss = census.lossOf(leaving.id(), staying);
        if (loss.withoutMajority() > 0) {
            throw new FsException(
                    Errno.EBUSY,
                    "without %s, %s could not be used%s%s"
                            .formatted(
                                    leaving.name(),
                                    Plural.of(loss.withoutMajority(), "chunk"),
                                    loss.lost() == 0
                                            ? ""
                                            : ", and "
                                                    + Plural.of(loss.lost(), "has", "have")
                                                    + " no other replica",
                                    why));
        }
        long unreadable = census.packs().unreadableWithout(leaving.id(), staying);
        if (unreadable > 0) {
            throw new FsException(
                    Errno.EBUSY,
                    "without %s, %s would have too few fragments to be read%s"
                            .formatted(leaving.name(), Plural.of(unreadable, "pack"), why));
        }
        if (answering.contains(leaving.id())) {
            requireVolumes(leaving, replicas -> staying.size() > replicas / 2, why);
        }
        return staying;
    }

    /**
     * Throws unless the remaining nodes are up to date, because otherwise applications would wait
     * while a seal transfers the missed writes. On EAGAIN the command retries.
     */
    private void requireCurrent(NodeRow leaving, Set<NodeId> staying) {
        Predicate<ChunkId> shared =
                id ->
                        log.read(
                                tables ->
                                        tables.chunk(id) instanceof ChunkRow row
                                                && row.replicas().contains(leaving.id()));
        Set<NodeId> behind =
                nodes.all().stream()
                        .filter(node -> node.mayBeStale(shared))
                        .map(node -> node.row().id())
                        .filter(staying::contains)
                        .collect(Collectors.toCollection(TreeSet::new));
        Set<NodeId> current = new HashSet<>(staying);
        current.removeAll(behind);
        if (census.lossOf(leaving.id(), current).withoutMajority() > 0) {
            String obstacle =
                    healer.bytesPerSecond() == 0
                            ? ", but healing is paused"
                            : behind.stream().anyMatch(nodes::isFull) ? ", but a disk is full" : "";
            throw new FsException(
                    obstacle.isEmpty() ? Errno.EAGAIN : Errno.EBUSY,
                    "%s must catch up before %s leaves%s; see keelfs status, or use --force to override"
                            .formatted(
                                    NodeNames.in(nodes).of(behind.stream().limit(8).toList()),
                                    leaving.name(),
                                    obstacle));
        }
    }

    private void requireTargets(NodeRow drained, Set<NodeId> answering) {
        requireOtherNodes(drained, row -> !row.draining(), "add a node first");
        Set<NodeId> targets =
                nodes.placement().candidates(clock.nanoTime()).stream()
                        .filter(Candidate::hasCapacity)
                        .map(Candidate::node)
                        .filter(answering::contains)
                        .collect(Collectors.toUnmodifiableSet());
        long stuck = census.withoutTarget(drained.id(), targets);
        if (stuck > 0) {
            throw new FsException(
                    Errno.EBUSY,
                    "no live node with free space can take %s of %s: add a node first"
                            .formatted(Plural.of(stuck, "chunk"), drained.name()));
        }
        long fragments = census.packs().withoutTarget(drained.id(), targets);
        if (fragments > 0) {
            throw new FsException(
                    Errno.EBUSY,
                    "no other node or host with free space can take %s of %s: add a node first"
                            .formatted(Plural.of(fragments, "fragment"), drained.name()));
        }
    }

    private void requireOtherNodes(NodeRow leaving, Predicate<NodeRow> counts, String advice) {
        long left = names(others(leaving).filter(counts));
        requireVolumes(leaving, replicas -> left >= replicas, ": " + advice);
    }

    /**
     * Throws if a volume would be left with too few nodes. A volume that already has too few does
     * not block the request.
     */
    private void requireVolumes(NodeRow leaving, IntPredicate works, String advice) {
        long all = names(rows());
        for (VolumeRow volume : log.read(tables -> tables.volumes())) {
            if (volume.replicas() <= all && !works.test(volume.replicas())) {
                throw new FsException(
                        Errno.EBUSY,
                        "without %s, no new file of volume %s could get its %s%s"
                                .formatted(
                                        leaving.name(),
                                        volume.name(),
                                        Plural.of(volume.replicas(), "replica"),
                                        advice));
            }
        }
    }

    /** Counts distinct node names, because two replicas of a chunk never share a certificate. */
    private static long names(Stream<NodeRow> rows) {
        return rows.map(NodeRow::name).distinct().count();
    }

    private Stream<NodeRow> rows() {
        return nodes.all().stream().map(NodeTable.Node::row).filter(row -> !row.gone());
    }

    private Stream<NodeRow> others(NodeRow but) {
        return rows().filter(row -> !row.id().equals(but.id()));
    }

    private long nowMs() {
        return clock.wallNs() / 1_000_000;
    }

    /** The node with this number, or else with this name. Node 1 may be named node2. */
    private NodeRow find(String name, int id) {
        if (id != 0) {
            return rows().filter(row -> row.id().value() == id)
                    .findFirst()
                    .orElseThrow(
                            () -> new FsException(Errno.ENOENT, "there is no node with ID " + id));
        }
        List<NodeRow> stores = storesOf(name);
        if (stores.size() > 1) {
            List<Integer> ids = stores.stream().map(row -> row.id().value()).toList();
            throw new FsException(
                    Errno.EINVAL,
                    "%s has several stores: give --id with one of %s".formatted(name, ids));
        }
        return stores.getFirst();
    }

    /** The number of the newest store with this name. It may replace an older one of its name. */
    private int replacement(String name, NodeRow replaced) {
        NodeId by = storesOf(name).getLast().id();
        if (by.equals(replaced.id())) {
            throw new FsException(Errno.EINVAL, replaced.name() + " cannot replace itself");
        }
        return by.value();
    }

    /** Returns the stores with this name, oldest first. Throws if there are none. */
    private List<NodeRow> storesOf(String name) {
        List<NodeRow> stores = rows().filter(row -> row.name().equals(name)).toList();
        if (stores.isEmpty()) {
            String hint =
                    name.matches("[0-9]+")
                            ? "; for the node with this number say --id " + name
                            : "; see keelfs node list";
            throw new FsException(Errno.ENOENT, "there is no node named " + name + hint);
        }
        return stores;
    }

    private static String duty(NodeRow row) {
        if (row.draining()) {
            return "is being drained";
        }
        return row.maintainedUntilMs() > 0
                ? "is under maintenance until " + Instant.ofEpochMilli(row.maintainedUntilMs())
                : "serves as usual";
    }

    private static NodeReply.Builder about(NodeRow row, long chunks) {
        return NodeReply.newBuilder()
                .setNode(row.id().value())
                .setName(row.name())
                .setChunks(chunks);
    }
}
