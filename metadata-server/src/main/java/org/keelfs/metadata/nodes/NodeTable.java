package org.keelfs.metadata.nodes;

import com.google.protobuf.ByteString;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.metadata.monitor.ClockDifference;
import org.keelfs.metrics.Latencies;
import org.keelfs.metrics.RecentLatencies;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.schema.NodeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.NameHash;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.MetadataProto.Revocation;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Everything that the server knows about the storage nodes: their recorded rows, combined with
 * their latest heartbeats and probes. From this the table determines which nodes are alive. Its
 * {@link ComparisonSchedule} decides whose replicas must be compared, and its {@link NodePlacement}
 * which nodes get new chunks. Confined to the service's executor.
 */
public final class NodeTable {
    /** Chunks that are listed for one node. With more, all of its replicas are compared. */
    public static final int MISSED_CHUNKS_MAX = 4_096;

    /** Nodes in one batch of a comparison. A failover repeats no batch that has ended. */
    public static final int COMPARED_TOGETHER = 8;

    /** Heartbeats that may be missing: one lost, one late. */
    private static final int MISSED_MAX = 3;

    /**
     * Median sync latency above which a node is slow. A seal waits for about five syncs of a
     * member.
     */
    private static final long SLOW_SYNC_NS = 500_000_000;

    /** With less free space a node refuses a large write. */
    private static final long FULL_BYTES = 2 << 20;

    /** A new replica counts as load for about this many heartbeats. */
    private static final double LOAD_DECAY = 0.9;

    /**
     * Delay before a returning node is compared. Mounts that write to a chunk bring such a node up
     * to date by themselves.
     */
    static final long SETTLE_NS = TimeUnit.SECONDS.toNanos(10);

    static final long COMPARE_NS = TimeUnit.DAYS.toNanos(1);

    /**
     * Pause before the next comparison of a replica that did not respond or is still out of date.
     */
    static final long RETRY_NS = TimeUnit.SECONDS.toNanos(30);

    /** A running node has this long to find a new leader, also if its heartbeats are quick. */
    private static final long FIND_LEADER_NS = TimeUnit.SECONDS.toNanos(5);

    /**
     * Time per node that the start of a term spends on handshakes and on the reclaims of mounts.
     */
    private static final long HANDSHAKE_NS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long CROWDED_NS_MAX = TimeUnit.MINUTES.toNanos(2);

    private final long livenessTimeoutNs;

    /**
     * Time of this server's start, or of the end of its last pause. Heartbeats that were missed
     * before then are ignored, because the server could not have read them.
     */
    private long listensSinceNs;

    private long tickedNs;
    private final Map<NodeId, Node> nodes = new TreeMap<>();
    private final BadFragments badFragments = new BadFragments();
    private final ComparisonSchedule comparisons = new ComparisonSchedule(this);
    private final NodePlacement placement = new NodePlacement(this);

    /** The names without a valid certificate. */
    private final Set<String> revoked = new HashSet<>();

    private List<Revocation> revocations = List.of();

    /**
     * When the replicas of a node are next compared with the others.
     *
     * @param wasAway whether it may have missed writes. A new store has missed nothing
     */
    record Comparison(long atNs, boolean wasAway) {}

    /** One node. */
    public static final class Node {
        private NodeRow row;
        private boolean registered;

        private final NodeContact contact = new NodeContact();
        final MissedChunks missed = new MissedChunks();
        private long heardNs;
        Comparison next;

        /** Start time of a completed comparison that is not yet recorded in the row. */
        @Nullable Long comparedNs;

        double load;
        private NodeReport report = NodeReport.started(0, 0, 0);
        private long bytesPerSecond;

        private final RecentLatencies syncs = new RecentLatencies();
        private final ClockDifference clock = new ClockDifference();

        private Node(NodeRow row) {
            this.row = row;
            this.next = new Comparison(0, row.comparison().due());
        }

        /** Whether it was away or missed writes, and its replicas are not yet known to be equal. */
        public boolean mayBeStale() {
            return next.wasAway || !missed.isEmpty();
        }

        /**
         * Whether the node was away, or may have missed writes to a chunk that matches the
         * predicate.
         */
        public boolean mayBeStale(Predicate<ChunkId> counts) {
            return next.wasAway || missed.hasAny(counts);
        }

        boolean hasFailed() {
            return next.wasAway || missed.hasFailure();
        }

        /** How long its disk has been hanging. Returns 0 if the process has terminated. */
        public long diskStalledMs() {
            return contact.isClosed() ? 0 : report.diskStalledMs();
        }

        /**
         * Number of replicas that did not respond to their last comparison, or are still out of
         * date.
         */
        public long unrepairedChunks() {
            return missed.unrepaired();
        }

        /** Whether the node does not respond to this server at its port. */
        public boolean isUnreachable() {
            return contact.isUnreachable();
        }

        /**
         * Whether the node has been responding to this server for so long that a mount which still
         * cannot reach it has a problem of its own.
         */
        public boolean isSteady() {
            return contact.isSteady();
        }

        public NodeRow row() {
            return row;
        }

        /** The location that the node has claimed to this server, if its row has another one. */
        public NodeRow.@Nullable Location unacceptedLocation() {
            return row.location().equals(contact.claimed) ? null : contact.claimed;
        }

        /** Whether the node has registered since this server started. */
        public boolean isRegistered() {
            return registered;
        }

        public NodeReport report() {
            return report;
        }

        public ClockDifference clock() {
            return clock;
        }

        /** Latencies of syncing its log, over the last 30 to 60 seconds. */
        public Latencies recentSyncs() {
            return syncs.read();
        }

        /** Bytes that it sent and received between its last two heartbeats. */
        public long bytesPerSecond() {
            return bytesPerSecond;
        }
    }

    /**
     * @param onRecord the nodes on record
     * @param heartbeatNs time between their heartbeats
     */
    public NodeTable(List<NodeRow> onRecord, long heartbeatNs, long nowNs) {
        this.livenessTimeoutNs = MISSED_MAX * heartbeatNs;
        this.listensSinceNs = nowNs;
        this.tickedNs = nowNs;
        onRecord.forEach(row -> nodes.put(row.id(), new Node(row)));
    }

    /** Time between two heartbeats of a node. */
    public int heartbeatMs() {
        return (int) TimeUnit.NANOSECONDS.toMillis(livenessTimeoutNs / MISSED_MAX);
    }

    /** Notices when this server itself was stopped or busy. Called several times a second. */
    public void tick(long nowNs) {
        if (nowNs - tickedNs >= livenessTimeoutNs) {
            listensSinceNs = nowNs;
        }
        tickedNs = nowNs;
    }

    /** Updates a registered node, before the reply is sent to it. */
    public void onRegistered(NodeRow row, long totalBytes, long freeBytes, long nowNs) {
        boolean known = nodes.containsKey(row.id());
        Node node = nodes.computeIfAbsent(row.id(), _ -> new Node(row));
        node.row = row;
        node.registered = true;
        revoked.remove(row.name());
        node.contact.onRegistered();
        node.heardNs = nowNs;
        node.next = new Comparison(nowNs + SETTLE_NS, known);
        node.report = NodeReport.started(totalBytes, freeBytes, node.report.chunks());
        node.bytesPerSecond = 0;
    }

    /**
     * Updates a node whose recorded process has registered again. It keeps the comparison schedule
     * from its row.
     */
    public void onResumed(Node node, NodeRow row, long totalBytes, long freeBytes, Clock clock) {
        long nowNs = clock.nanoTime();
        boolean wasAway =
                node.registered
                        ? !isAlive(row.id(), nowNs)
                        : node.next.wasAway
                                || (nowNs - listensSinceNs
                                                >= Math.max(livenessTimeoutNs, FIND_LEADER_NS)
                                        && !isCrowded(nowNs));
        long sinceNs = clock.wallNs() - TimeUnit.MILLISECONDS.toNanos(row.comparison().lastMs());
        long dailyNs = nowNs + Math.clamp(COMPARE_NS - sinceNs, SETTLE_NS, COMPARE_NS);
        Comparison planned = node.registered ? node.next : new Comparison(dailyNs, false);
        onRegistered(row, totalBytes, freeBytes, nowNs);
        node.next = wasAway ? node.next : planned;
    }

    /** Notes the rack and host in a node's registration. They have no effect on placement. */
    public void onClaimed(NodeId id, NodeRow.Location location) {
        Objects.requireNonNull(nodes.get(id)).contact.claimed = location;
    }

    /** Writes the state of a node's comparisons into its row. Returns the row. */
    public NodeRow updateRow(NodeId id, Clock clock) {
        Node node = Objects.requireNonNull(nodes.get(id));
        long nowNs = clock.nanoTime();
        boolean unresponsive = node.registered && nowNs - node.heardNs >= livenessTimeoutNs;
        long lastMs =
                node.comparedNs == null
                        ? node.row.comparison().lastMs()
                        : (clock.wallNs() - (nowNs - node.comparedNs)) / 1_000_000;
        node.comparedNs = null;
        boolean due = node.mayBeStale() || unresponsive || node.isUnreachable();
        node.row = node.row.withComparison(new NodeRow.Comparison(due, lastMs));
        return node.row;
    }

    /** Sets the connection of a node. Returns whether it is a new one. */
    public boolean onConnected(NodeId id, RpcPeer connection) {
        Node node = nodes.get(id);
        if (node == null || connection.equals(node.contact.connection())) {
            return false;
        }
        node.contact.onConnected(connection);
        return true;
    }

    /** Notes that this connection has closed. */
    public void onDisconnected(RpcPeer connection) {
        for (Node node : nodes.values()) {
            if (connection.equals(node.contact.connection())) {
                node.contact.onClosed();
            }
        }
    }

    /**
     * Records the result of a probe. A node that responds again has missed the writes in between.
     */
    void onProbed(NodeId id, boolean answered, long nowNs) {
        Node node = nodes.get(id);
        if (node != null && (answered || !isCrowded(nowNs))) {
            if (answered && node.isUnreachable()) {
                node.next = new Comparison(nowNs + SETTLE_NS, true);
            }
            node.contact.onProbed(answered);
        }
    }

    /** Replaces a row that changed without a registration. */
    public void update(NodeRow row) {
        Node node = nodes.get(row.id());
        if (node != null) {
            node.row = row;
        }
    }

    /**
     * The revocations have changed.
     *
     * @param untilMs by name, as in {@link org.keelfs.schema.RevocationRow}
     * @param issuedMs when the newest known certificate of a name was issued
     */
    public void onRevocations(Map<String, Long> untilMs, ToLongFunction<String> issuedMs) {
        revocations =
                nodes.values().stream()
                        .sorted(Comparator.comparing(node -> node.row.gone()))
                        .map(node -> node.row.name())
                        .filter(untilMs::containsKey)
                        .distinct()
                        .limit(MessageLimits.NODES_MAX)
                        .map(
                                name ->
                                        Revocation.newBuilder()
                                                .setName(name)
                                                .setUntilMs(untilMs.getOrDefault(name, 0L))
                                                .build())
                        .toList();
        revoked.clear();
        revocations.stream()
                .filter(each -> issuedMs.applyAsLong(each.getName()) <= each.getUntilMs())
                .forEach(each -> revoked.add(each.getName()));
    }

    /** The revocations of the names of nodes, for clients. */
    public List<Revocation> revocations() {
        return revocations;
    }

    /**
     * Whether the node has only revoked certificates. One that is connected has a valid one, which
     * may be issued by hand.
     */
    public boolean isRevoked(Node node) {
        return revoked.contains(node.row.name()) && node.contact.connection() == null;
    }

    /** Input of {@link NodeAdmission} for a caller on this connection. */
    public List<NodeAdmission.Known> known(RpcPeer asking, long nowNs) {
        return nodes.values().stream()
                .map(
                        node ->
                                new NodeAdmission.Known(
                                        node.row,
                                        lastStart(node, asking, nowNs),
                                        node.report.chunks()))
                .toList();
    }

    private NodeAdmission.LastStart lastStart(Node node, RpcPeer asking, long nowNs) {
        if (!isHeard(node.row.id(), nowNs)) {
            // Running nodes have had no time to report if this server has just started or was
            // paused.
            return nowNs - listensSinceNs < livenessTimeoutNs
                    ? NodeAdmission.LastStart.HEARD
                    : NodeAdmission.LastStart.SILENT;
        }
        RpcPeer connection = node.contact.connection();
        return connection == null || connection.equals(asking)
                ? NodeAdmission.LastStart.HEARD
                : NodeAdmission.LastStart.ANSWERS;
    }

    /** Updates a node after its heartbeat. Returns whether its disk has just begun to fail. */
    public boolean onHeartbeat(Node node, NodeReport report, long nowNs) {
        boolean fails = report.diskFailing() && !node.report.diskFailing();
        long before = node.report.trafficBytes();
        if (report.diskStalledMs() > 0) {
            // A node whose disk hangs is effectively dead, so it still counts as unresponsive.
            node.heardNs = nowNs - Math.max(livenessTimeoutNs, nowNs - node.heardNs);
            node.report = report;
            return fails;
        }
        if (!isAlive(node.row.id(), nowNs)) {
            node.next = new Comparison(nowNs + SETTLE_NS, true);
        }
        if (before > 0 && nowNs > node.heardNs) {
            double seconds = (nowNs - node.heardNs) / 1e9;
            node.bytesPerSecond = (long) ((report.trafficBytes() - before) / seconds);
        }
        node.syncs.onCount(report.syncs(), nowNs);
        node.heardNs = nowNs;
        node.report = report;
        node.load *= LOAD_DECAY;
        return fails;
    }

    public @Nullable Node node(NodeId id) {
        return nodes.get(id);
    }

    /** Decides which replicas are compared next. */
    public ComparisonSchedule comparisons() {
        return comparisons;
    }

    /** Chooses the nodes for new replicas. */
    public NodePlacement placement() {
        return placement;
    }

    public BadFragments badFragments() {
        return badFragments;
    }

    /** All nodes, also removed ones. */
    public Collection<Node> all() {
        return nodes.values();
    }

    /** Whether all these nodes have reported which sectors they cannot read. */
    public boolean haveReported(ReplicaSet members) {
        return members.nodes().stream().allMatch(id -> reportOf(id).isComplete());
    }

    /** Whether one of these nodes has lost sectors of its replica, or may have. */
    public boolean haveLostPartOf(ChunkId chunk, ReplicaSet members) {
        return members.nodes().stream().anyMatch(id -> reportOf(id).hasLostPartOf(chunk));
    }

    private NodeReport reportOf(NodeId id) {
        Node node = nodes.get(id);
        return node == null ? NodeReport.started(0, 0, 0) : node.report;
    }

    /** Whether the node's last heartbeat is recent, and its connection has not closed. */
    public boolean isAlive(NodeId id, long nowNs) {
        Node node = nodes.get(id);
        return node != null && !node.contact.isClosed() && isHeard(id, nowNs);
    }

    /** Whether the node is alive and responds at its port. Only then are its replicas available. */
    public boolean answers(NodeId id, long nowNs) {
        Node node = nodes.get(id);
        return node != null && !node.isUnreachable() && isAlive(id, nowNs);
    }

    /** Whether the node's last heartbeat is recent. */
    public boolean isHeard(NodeId id, long nowNs) {
        Node node = nodes.get(id);
        return node != null
                && node.registered
                && !node.row.gone()
                && (nowNs - node.heardNs < livenessTimeoutNs
                        || (isCrowded(nowNs)
                                && node.heardNs - listensSinceNs >= 0
                                && node.report.diskStalledMs() == 0));
    }

    /**
     * Whether heartbeats and probes may still be queued after the first calls of a term. A late one
     * must not trigger a comparison that takes hours.
     */
    private boolean isCrowded(long nowNs) {
        return nodes.size() > COMPARED_TOGETHER
                && nowNs - listensSinceNs < Math.min(nodes.size() * HANDSHAKE_NS, CROWDED_NS_MAX);
    }

    /** Nodes that are alive. */
    public Set<NodeId> living(long nowNs) {
        return nodes.keySet().stream()
                .filter(id -> isAlive(id, nowNs))
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Nodes whose chunks must move: first the {@link #lost} ones, then those that an administrator
     * is draining.
     */
    public Set<NodeId> leaving(long unresponsiveMs, Clock clock) {
        Set<NodeId> leaving = lost(unresponsiveMs, clock);
        nodes.values().stream()
                .filter(node -> node.row.draining())
                .forEach(node -> leaving.add(node.row.id()));
        return leaving;
    }

    /**
     * Removed and revoked nodes, and those that have been unresponsive for this long without
     * announced maintenance.
     */
    public Set<NodeId> lost(long unresponsiveMs, Clock clock) {
        long nowNs = clock.nanoTime();
        long nowMs = clock.wallNs() / 1_000_000;
        Set<NodeId> lost = new LinkedHashSet<>();
        for (Node node : nodes.values()) {
            NodeId id = node.row.id();
            boolean unresponsive =
                    !isAlive(id, nowNs) && unresponsiveMs(id, nowNs) >= unresponsiveMs;
            boolean maintained = node.row.maintainedUntilMs() > nowMs;
            if (node.row.gone() || isRevoked(node) || (unresponsive && !maintained)) {
                lost.add(id);
            }
        }
        return lost;
    }

    /** The nodes under maintenance, which may be switched off at any moment. */
    public Set<NodeId> maintained(Clock clock) {
        long nowMs = clock.wallNs() / 1_000_000;
        Set<NodeId> maintained = new LinkedHashSet<>();
        for (Node node : nodes.values()) {
            if (!node.row.gone() && node.row.maintainedUntilMs() > nowMs) {
                maintained.add(node.row.id());
            }
        }
        return maintained;
    }

    /** A replica for a message: the node's address, and the receiver's capability there. */
    public Replica describe(NodeId id, SignedCapability capability, long nowNs) {
        var replica =
                Replica.newBuilder()
                        .setNode(id.value())
                        .setCapability(capability)
                        .setAlive(isAlive(id, nowNs));
        Node node = nodes.get(id);
        if (node != null) {
            // Without a port, not even a mount that has missed the revocation can connect.
            replica.setName(node.row.name())
                    .setHost(node.row.host())
                    .setPort(isRevoked(node) ? 0 : node.row.port());
            replica.setRemoved(node.row.gone())
                    .setDiskClassValue(placement.effectiveClass(node.row).ordinal());
            replica.setRackHash(NameHash.of(node.row.rack()))
                    .setHostnameHash(NameHash.of(node.row.hostname()));
        }
        return replica.build();
    }

    /** {@link RpcPeer#subject} of the node, or null without a connection. */
    public @Nullable ByteString subject(NodeId id) {
        Node node = nodes.get(id);
        RpcPeer connection = node == null ? null : node.contact.connection();
        return connection == null ? null : connection.subject();
    }

    /** Milliseconds since the last heartbeat, as far as this server could hear one. */
    public long unresponsiveMs(NodeId id, long nowNs) {
        Node node = nodes.get(id);
        long unresponsiveNs = nowNs - listensSinceNs;
        if (node != null && node.registered) {
            unresponsiveNs = Math.min(unresponsiveNs, nowNs - node.heardNs);
        }
        return unresponsiveNs / 1_000_000;
    }

    /** Whether an administrator drains the node, or has removed it. */
    public boolean isGivenUp(NodeId id) {
        Node node = nodes.get(id);
        return node == null || node.row.draining() || node.row.gone();
    }

    /** Whether the node has reported that it takes no more sectors. */
    public boolean isFull(NodeId id) {
        NodeReport report = reportOf(id);
        return report.totalBytes() > 0 && report.freeBytes() < FULL_BYTES;
    }

    /** Whether applications would notice a seal that waits for the disk of this node. */
    public boolean isSlow(NodeId id) {
        return nodes.get(id) instanceof Node node
                && node.recentSyncs().quantileNs(0.5) > SLOW_SYNC_NS;
    }

    /**
     * Whether the node has space for a copy of a frozen chunk. A copy for a trim may use its
     * reserve.
     */
    public boolean hasSpaceToCopy(NodeId id, boolean forBytes) {
        return !(forBytes ? isFull(id) : reportOf(id).reserveLow());
    }

    /** Whether each node has reported its space since the server started. */
    public boolean haveAllReported() {
        return nodes.values().stream().allMatch(n -> n.row.gone() || n.report.totalBytes() > 0);
    }

    /** Whether each node that is not removed is alive. */
    public boolean areAllAlive(long nowNs) {
        return nodes.values().stream()
                .allMatch(node -> node.row.gone() || isAlive(node.row.id(), nowNs));
    }

    /** Whether the server has only just begun to listen, and some node has not found it yet. */
    public boolean awaitsRegistrations(long nowNs) {
        return nowNs - listensSinceNs < livenessTimeoutNs && !haveAllReported();
    }

    /**
     * Like {@link #awaitsRegistrations}, but for a few seconds at most, because applications are
     * waiting.
     */
    public boolean expectsReports(long nowNs) {
        return awaitsRegistrations(nowNs) && nowNs - listensSinceNs < FIND_LEADER_NS;
    }

    /** Whether all nodes, or at least this many, have reported their space since the start. */
    public boolean haveReported(int count) {
        return haveAllReported()
                || nodes.values().stream()
                                .filter(n -> !n.row.gone() && n.report.totalBytes() > 0)
                                .count()
                        >= count;
    }

    /** Bytes in use on the disks of all nodes, by their last reports. */
    public long usedBytes() {
        return nodes.values().stream()
                .filter(node -> !node.row.gone())
                .mapToLong(node -> Math.max(0, node.report.totalBytes() - node.report.freeBytes()))
                .sum();
    }

    /**
     * Returns one report for each file system of the nodes of some classes. Of the nodes that share
     * one, the one with the most free space counts, so that no node can make another one's disk
     * look full.
     */
    public Collection<NodeReport> reportsByFileSystem(Predicate<DiskClass> classes) {
        // Directories with project quotas share a device, but each has its own size.
        record Disk(long fileSystemId, long totalBytes, @Nullable NodeId unidentified) {}
        var reports = new LinkedHashMap<Disk, NodeReport>();
        for (Node node : nodes.values()) {
            long id = node.report.fileSystemId();
            if (!node.row.gone() && classes.test(node.row.diskClass())) {
                reports.merge(
                        new Disk(id, node.report.totalBytes(), id == 0 ? node.row.id() : null),
                        node.report,
                        BinaryOperator.maxBy(Comparator.comparingLong(NodeReport::freeBytes)));
            }
        }
        return reports.values();
    }

    /** Whether a newer store under the same certificate exists and is alive. */
    public boolean hasLaterStore(NodeId id, long nowNs) {
        Node old = nodes.get(id);
        return old != null
                && nodes.values().stream()
                        .map(Node::row)
                        .anyMatch(
                                row ->
                                        row.name().equals(old.row.name())
                                                && row.id().compareTo(id) > 0
                                                && isAlive(row.id(), nowNs));
    }

    /** Maps each node that an administrator is replacing to the node that gets its chunks. */
    public Map<NodeId, NodeId> replacements() {
        return nodes.values().stream()
                .filter(node -> node.row.replacement() != 0)
                .collect(
                        Collectors.toUnmodifiableMap(
                                node -> node.row.id(), node -> new NodeId(node.row.replacement())));
    }
}
