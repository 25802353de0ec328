package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.keelfs.base.Invariant;
import org.keelfs.metadata.heal.Reseal;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.CounterSource;
import org.keelfs.register.Digest;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.keelfs.register.WholeChunk;
import org.keelfs.replicaset.CatchUp;
import org.keelfs.replicaset.ReplicaPull;
import org.keelfs.schema.ChunkRow;
import org.keelfs.security.capability.CapabilityPermissions;

/**
 * Drives changes of the replica set, as the metadata server's healer does. It sometimes stops
 * waiting for a change, which then commits late.
 */
final class SimHealing {
    private static final long PATIENCE_NS = 60_000;
    private static final long COMMIT_MAX_NS = 5_000;
    private static final long LATE_COMMIT_NS = 150_000;
    private static final long FILL_MAX_NS = 30_000;
    private static final long AGAIN_NS = 20_000;

    private final SimCluster cluster;
    private long running;

    SimHealing(SimCluster cluster) {
        this.cluster = cluster;
    }

    /** The metadata server has restarted, and knows nothing of a change. */
    void restart() {
        running++;
        againIfNeeded();
    }

    private void againIfNeeded() {
        if (cluster.placeIsNeeded()) {
            cluster.scheduler.after(AGAIN_NS, SimMetadata.ENDPOINT, cluster.metadata::wantChange);
        }
    }

    /**
     * Changes the set of a chunk to a fresh choice of nodes. Nodes that join copy the chunk first,
     * at least a part of it, while sessions use it. A copy that is not recorded OPEN is opened
     * instead. When the faults are over, replicas on living nodes are healed and stay.
     *
     * @param end to be run when another change may begin
     */
    void start(Runnable end) {
        long id = ++running;
        var row =
                cluster.healed() ? cluster.metadata.chunkToHeal() : cluster.metadata.chunkToMove();
        var to = row == null || !stays(row) ? cluster.place() : row.replicas();
        if (row == null || row.replicas().equals(to) != stays(row)) {
            end.run();
            return;
        }
        for (NodeId node : to.nodes()) {
            if (!row.replicas().contains(node)) {
                fill(row, node);
            }
        }
        cluster.scheduler.after(
                cluster.scheduler.between(0, FILL_MAX_NS),
                SimMetadata.ENDPOINT,
                () -> {
                    if (id == running) {
                        change(id, row.id(), to, end);
                    }
                });
    }

    /** Whether the chunk is sealed on the nodes that it has. */
    private boolean stays(ChunkRow row) {
        return row.origin() != null || (cluster.healed() && !cluster.placeIsNeeded(row));
    }

    private void fill(ChunkRow row, NodeId joining) {
        for (NodeId source : row.replicas().nodes()) {
            cluster.scheduler.after(
                    cluster.scheduler.between(0, FILL_MAX_NS),
                    joining.value(),
                    () -> cluster.node(joining).fill(row.id(), cluster.node(source)));
        }
    }

    private void change(long id, ChunkId chunk, ReplicaSet to, Runnable end) {
        var row = cluster.metadata.row(chunk);
        if (row == null
                || row.replicas().equals(to) != stays(row)
                || !cluster.metadata.beginChange(row)) {
            running++;
            end.run();
            againIfNeeded();
            return;
        }
        cluster.metadata.drawForChange(
                row,
                fresh -> {
                    if (id == running) {
                        seal(id, row, fresh, to, end);
                    }
                });
    }

    private void seal(long id, ChunkRow row, ChunkRow fresh, ReplicaSet to, Runnable end) {
        var from = fresh.replicas();
        cluster.trace("healing %s -> %s in %d", from, to, fresh.epoch());
        var grant =
                new ChunkGrant(
                        fresh.id(),
                        fresh.epoch(),
                        to,
                        cluster.whole(),
                        Mode.READ,
                        new SessionId(0));
        cluster.metadata.run(
                round(grant, fresh),
                fresh,
                cluster.metadata.originOf(fresh),
                true,
                outcome -> {
                    if (outcome instanceof SealOutcome.Sealed opened) {
                        commit(id, row, from, to, opened, end);
                    } else {
                        end(id, row, end);
                    }
                });
        cluster.scheduler.after(PATIENCE_NS, SimMetadata.ENDPOINT, () -> end(id, row, end));
    }

    private SealRound round(ChunkGrant grant, ChunkRow fresh) {
        var from = fresh.replicas();
        boolean opens = fresh.origin() != null;
        if (!grant.set().equals(from)) {
            return cluster.rules.setChange(
                    new SealPlan(
                            grant,
                            from,
                            Reseal.resize(from, grant.set()).whole(),
                            fresh.hint(),
                            cluster.times()));
        }
        SealPlan plan =
                cluster.healed()
                        ? new SealPlan(grant, from, from.nodes(), null, cluster.times())
                        : new SealPlan(grant, from, null, cluster.times());
        return opens ? cluster.rules.sealCopy(plan) : cluster.rules.seal(plan);
    }

    private void commit(
            long id,
            ChunkRow row,
            ReplicaSet from,
            ReplicaSet to,
            SealOutcome.Sealed opened,
            Runnable end) {
        Invariant.check(
                to.size() >= from.size() || opened.sealed().containsAll(to.nodes()),
                "all members of the smaller set %s are sealed",
                to);
        if (cluster.rules.dropsBeforeCommit()) {
            from.nodes().stream()
                    .filter(node -> !to.contains(node))
                    .forEach(node -> cluster.metadata.order(node, row.id(), opened.epoch(), true));
        }
        boolean late = !cluster.healed() && cluster.scheduler.chance(25);
        cluster.scheduler.after(
                cluster.scheduler.between(0, late ? LATE_COMMIT_NS : COMMIT_MAX_NS),
                SimMetadata.ENDPOINT,
                () -> {
                    var sealed = WholeChunk.forReaders(row.id(), opened.epoch(), opened.digest());
                    boolean _ =
                            from.equals(to)
                                    ? cluster.metadata.commitOpen(row.id(), opened.epoch())
                                    : cluster.metadata.commit(sealed, from, to);
                    end(id, row, end);
                });
    }

    private void end(long id, ChunkRow row, Runnable end) {
        if (id == running) {
            running++;
            cluster.metadata.endChange(row);
            end.run();
            againIfNeeded();
        }
    }

    /** A replica set of usable nodes, chosen at random. */
    static ReplicaSet choose(SimCluster cluster, Iterable<NodeId> usable, int count) {
        var candidates = new ArrayList<NodeId>();
        usable.forEach(candidates::add);
        var chosen = new ArrayList<NodeId>();
        while (chosen.size() < count) {
            chosen.add(candidates.remove(cluster.scheduler.below(candidates.size())));
        }
        return new ReplicaSet(chosen);
    }

    /** A healer copies to one replica of the OPEN chunk, beside its holder if there is one (R7). */
    void healOne() {
        var row = cluster.metadata.chunk();
        if (row == null || !row.opened()) {
            return;
        }
        var grant =
                new ChunkGrant(
                        row.id(),
                        row.epoch(),
                        row.replicas(),
                        cluster.whole(),
                        ChunkGrant.Mode.READ,
                        SimMetadata.HEALER);
        var nodes = row.replicas().nodes();
        var parts = new SimRules.SessionParts(grant, new CounterSource(), 1, false, nodes, null);
        var target = nodes.get(cluster.scheduler.below(nodes.size()));
        cluster.metadata.run(
                new CatchUp(new SimRules.SimSession(parts), target, cluster.times()),
                row,
                null,
                true,
                _ -> {});
    }

    /**
     * A member reads what it has missed, as {@code ReplicaPuller} does. Any message may be late.
     */
    void pullOne() {
        var row = cluster.metadata.chunk();
        if (row == null || !row.opened()) {
            return;
        }
        var others = new ArrayList<>(row.replicas().nodes());
        SimNode member = cluster.node(others.remove(cluster.scheduler.below(others.size())));
        if (cluster.scheduler.chance(50)) {
            others.remove(cluster.scheduler.below(others.size()));
        }
        others.stream().limit(1).forEach(peer -> lie(row, member, peer));
        var question = new RegisterRequest.Stamps(row.id(), row.epoch(), cluster.whole());
        ReplicaPull pull = cluster.rules.pull(question);
        for (NodeId source : List.copyOf(others)) {
            ask(
                    row,
                    member,
                    source,
                    question,
                    reply -> {
                        if (reply instanceof RegisterReply.StampsAnswer stamps
                                && others.remove(source)) {
                            pull.onStamps(source, stamps);
                            if (others.isEmpty()) {
                                read(row, member, pull);
                            }
                        }
                    });
        }
    }

    /**
     * A lying node tries its capability for everything that would erase the replica of one peer.
     */
    private void lie(ChunkRow row, SimNode liar, NodeId peer) {
        var nothing = List.of(new ValueRun(cluster.whole(), Timestamp.ZERO, null));
        var late = new Timestamp(row.epoch(), Integer.MAX_VALUE, 1);
        for (RegisterRequest erase :
                List.of(
                        new RegisterRequest.Install(row.id(), row.epoch(), nothing, Digest.EMPTY),
                        new RegisterRequest.Write(
                                row.id(), row.epoch(), cluster.whole(), late, null, true),
                        new RegisterRequest.Write(
                                row.id(), row.epoch(), cluster.whole(), late, null, false))) {
            if ((cluster.rules.rightsOfPeer() & CapabilityPermissions.allowing(erase)) != 0) {
                cluster.trace("%s lies: %s", liar.id, erase);
                ask(row, liar, peer, erase, _ -> {});
            }
        }
    }

    private void read(ChunkRow row, SimNode member, ReplicaPull pull) {
        for (StampRun missing : pull.plan(member.stamps(row.id()))) {
            NodeId source = pull.sources().get(cluster.scheduler.below(pull.sources().size()));
            ask(
                    row,
                    member,
                    source,
                    pull.read(missing.run()),
                    reply -> {
                        if (reply instanceof RegisterReply.Values(var values)) {
                            member.catchUp(row.id(), row.epoch(), pull.take(values));
                        }
                    });
        }
    }

    private void ask(
            ChunkRow row,
            SimNode from,
            NodeId to,
            RegisterRequest request,
            Consumer<RegisterReply> then) {
        var reader = new Membership(true, row.membersSince(), 0, null);
        Consumer<RegisterReply> back =
                reply ->
                        cluster.network.send(to.value(), from.id.value(), () -> then.accept(reply));
        cluster.network.send(
                from.id.value(), to.value(), () -> cluster.node(to).receive(request, reader, back));
    }
}
