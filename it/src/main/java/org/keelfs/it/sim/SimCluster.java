package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.InvariantViolation;
import org.keelfs.it.check.History;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.register.RoundTimes;
import org.keelfs.schema.ChunkRow;

/**
 * One run of the deterministic simulator. Nodes, clients and a model of the metadata server run
 * under faults derived from a seed, and then all faults are healed. Safety is checked over the
 * whole history, and liveness over the time after the healing.
 */
public final class SimCluster {
    /** One attempt of a round. */
    static final long ATTEMPT_NS = 20_000;

    /** Deadline of a round after the healing. */
    private static final long CALM_DEADLINE_NS = 150_000;

    private static final long FAULT_STEP_NS = 40_000;

    /** A restarted node is back within this. */
    private static final long DOWN_NS = 120_000;

    /**
     * After the healing all operations end within this: for each operation left one wait for a dead
     * session (recall, term) and a few rounds to their deadlines.
     */
    private static final long CALM_PER_OPERATION_NS = 4_000_000;

    /** A few changes of the replica set for each chunk. */
    private static final long HEAL_NS = 500_000;

    private static final long REPLICATION_NS = 4_000_000;

    /** A run that goes on after so many events is stuck in a loop. */
    private static final long EVENTS_MAX = 400_000;

    final SimScheduler scheduler;
    final SimOptions options;
    final SimRules rules;
    final SimNetwork network;
    final SimMetadata metadata;
    final SimHealing healing;
    final SimPacks packs;
    final SimSnapshots snapshots;
    final SimPackCounts packCounts = new SimPackCounts();
    final History history = new History();
    final DeviceCounts counts = new DeviceCounts();
    private final TreeMap<NodeId, SimNode> nodes = new TreeMap<>();
    private final TreeSet<NodeId> gone = new TreeSet<>();
    private final List<SimClient> clients = new ArrayList<>();
    private final @Nullable List<String> trace;
    private long lastSession;
    private long lastValue;
    private boolean healed;

    /** How a run ended. */
    public record Result(
            @Nullable String violation,
            long hash,
            long events,
            int answered,
            DeviceCounts counts,
            SimPackCounts packCounts,
            SimSnapshotCounts snapshotCounts,
            List<String> trace) {}

    private SimCluster(long seed, SimOptions options, SimRules rules, boolean tracing) {
        this.scheduler = new SimScheduler(seed);
        this.options = options;
        this.rules = rules;
        this.trace = tracing ? new ArrayList<>() : null;
        this.network = new SimNetwork(scheduler, options);
        for (int i = 0; i < options.replicas + options.spareNodes; i++) {
            addNode();
        }
        this.metadata = new SimMetadata(this);
        this.healing = new SimHealing(this);
        this.packs = new SimPacks(this);
        this.snapshots = new SimSnapshots(this);
        for (int i = 0; i < options.clients; i++) {
            clients.add(new SimClient(i, this));
        }
    }

    /** Runs one seed. */
    public static Result run(long seed, SimOptions options, SimRules rules, boolean tracing) {
        var cluster = new SimCluster(seed, options, rules, tracing);
        String violation;
        try {
            violation = cluster.play();
        } catch (InvariantViolation broken) {
            violation = "invariant: " + broken.getMessage();
        }
        return new Result(
                violation,
                cluster.scheduler.hash(),
                cluster.scheduler.executed(),
                cluster.history.answered(),
                cluster.counts,
                cluster.packCounts,
                cluster.snapshots.counts,
                cluster.trace == null ? List.of() : cluster.trace);
    }

    private @Nullable String play() {
        clients.forEach(SimClient::start);
        var fault = new Fault(this, options);
        for (int step = 1; step <= options.faultSteps; step++) {
            scheduler.after(step * FAULT_STEP_NS, 1, fault::step);
        }
        scheduler.after((options.faultSteps + 1) * FAULT_STEP_NS, 2, this::heal);
        long calmEnd = Long.MAX_VALUE;
        while (!finished() && scheduler.nowNs() < calmEnd) {
            if (!scheduler.step() || scheduler.executed() > EVENTS_MAX) {
                return "liveness: stuck after " + scheduler.executed() + " events: " + unfinished();
            }
            if (healed && calmEnd == Long.MAX_VALUE) {
                calmEnd = scheduler.nowNs() + CALM_PER_OPERATION_NS * operationsLeft();
            }
        }
        if (!finished()) {
            return "liveness: not done in time: " + unfinished();
        }
        clients.forEach(SimClient::abandon);
        String violation = history.check();
        if (violation == null) {
            packs.check();
        }
        return violation == null ? replicate() : violation;
    }

    /** In the end each chunk has all of its replicas again. */
    private @Nullable String replicate() {
        long end = scheduler.nowNs() + REPLICATION_NS;
        while (metadata.chunkToHeal() != null) {
            metadata.wantChange();
            if (!scheduler.step() || scheduler.nowNs() > end) {
                return "replication: not all replicas are as good as new: "
                        + metadata.chunkToHeal();
            }
        }
        return null;
    }

    boolean finished() {
        return healed && clients.stream().allMatch(SimClient::finished);
    }

    private int operationsLeft() {
        return clients.stream().mapToInt(SimClient::left).sum() + 1;
    }

    private String unfinished() {
        return clients.stream()
                .filter(c -> !c.finished())
                .map(SimClient::toString)
                .toList()
                .toString();
    }

    private void heal() {
        trace("healed");
        healed = true;
        network.heal();
        nodes.values().forEach(SimNode::restart);
        clients.forEach(SimClient::thaw);
        healAgain();
    }

    /** As the metadata server does for nodes that come back (AntiEntropy). */
    private void healAgain() {
        if (metadata.chunkToHeal() != null) {
            metadata.wantChange();
        }
        scheduler.after(HEAL_NS, SimMetadata.ENDPOINT, this::healAgain);
    }

    boolean healed() {
        return healed;
    }

    RoundTimes times() {
        return new RoundTimes(
                ATTEMPT_NS, scheduler.nowNs() + (healed ? CALM_DEADLINE_NS : options.deadlineNs));
    }

    SectorRun whole() {
        return new SectorRun(0, options.sectors);
    }

    long newValue() {
        return ++lastValue;
    }

    // ---- sessions ----

    SessionId newSession() {
        var session = new SessionId(++lastSession);
        metadata.open(session);
        return session;
    }

    @Nullable SimClient clientOf(SessionId session) {
        for (SimClient client : clients) {
            if (client.session().equals(session)) {
                return client;
            }
        }
        return null;
    }

    List<SimClient> clients() {
        return clients;
    }

    // ---- nodes ----

    SimNode node(NodeId id) {
        var node = nodes.get(id);
        if (node == null) {
            throw new InvariantViolation("no such node: " + id);
        }
        return node;
    }

    private void addNode() {
        var id = new NodeId(nodes.size() + 1);
        nodes.put(id, new SimNode(id, this));
    }

    boolean gone(NodeId node) {
        return gone.contains(node);
    }

    /** Nodes that are not replaced. */
    List<NodeId> living() {
        return nodes.keySet().stream().filter(id -> !gone.contains(id)).toList();
    }

    /** A set of living nodes. */
    ReplicaSet place() {
        return SimHealing.choose(
                this,
                living(),
                options.resizes
                        ? 1 + scheduler.below(Math.min(5, living().size()))
                        : options.replicas);
    }

    /** Whether a current replica set contains a permanently lost node. */
    boolean placeIsNeeded() {
        return metadata.chunks().stream().anyMatch(this::placeIsNeeded);
    }

    boolean placeIsNeeded(ChunkRow chunk) {
        return chunk.replicas().nodes().stream().anyMatch(gone::contains);
    }

    void restartLater(SimNode node) {
        scheduler.after(scheduler.between(5_000, DOWN_NS), 3, node::restart);
    }

    /** Loses the node's store permanently, and adds a new node in its place (R12). */
    void replace(SimNode node) {
        node.crash();
        gone.add(node.id);
        addNode();
        metadata.wantChange();
    }

    void trace(String format, @Nullable Object... arguments) {
        if (trace != null) {
            trace.add("%9d ".formatted(scheduler.nowNs()) + format.formatted(arguments));
        }
    }
}
