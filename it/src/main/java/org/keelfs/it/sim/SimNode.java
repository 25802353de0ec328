package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.Membership;
import org.keelfs.register.MemoryReplicaTable;
import org.keelfs.register.NonVoting;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;

/**
 * A simulated storage node. It runs the production replica state machine over an in-memory table
 * and a {@link SimDisk}, which may lose unsynced records in a crash.
 */
final class SimNode {
    private static final long SYNC_MIN_NS = 500;
    private static final long SYNC_MAX_NS = 6_000;

    final NodeId id;
    private final SimCluster cluster;
    private final SimDisk disk = new SimDisk();
    private final List<Waiting> waiting = new ArrayList<>();
    private MemoryReplicaTable table = new MemoryReplicaTable();
    private ReplicaRegister<Consumer<RegisterReply>> register;
    private boolean up = true;
    private boolean syncing;
    private int incarnation;
    private NonVoting nonVoting = NonVoting.NONE;

    private record Waiting(long position, Runnable action) {}

    SimNode(NodeId id, SimCluster cluster) {
        this.id = id;
        this.cluster = cluster;
        this.register = cluster.rules.replica(table);
    }

    boolean up() {
        return up;
    }

    @Nullable ReplicaState state(ChunkId chunk) {
        return table.state(chunk);
    }

    List<ChunkId> chunks() {
        return table.chunks();
    }

    /** Whether an older copy has taken the place of the store. */
    boolean wentBack() {
        return !nonVoting.equals(NonVoting.NONE);
    }

    List<ValueRun> values(ChunkId chunk) {
        return table.values(chunk, cluster.whole());
    }

    boolean hasTombstone(ChunkId chunk) {
        var state = state(chunk);
        return state != null && state.status() == ReplicaState.Status.TOMBSTONE;
    }

    /** Handles a request, and passes the response to {@code reply} once it is durable. */
    void receive(RegisterRequest request, Membership membership, Consumer<RegisterReply> reply) {
        if (!up) {
            return;
        }
        var origin = membership.origin();
        if (origin != null && register.wantsCopy(request, membership)) {
            copyFirst(request, membership, origin, reply);
        } else {
            carryOut(request, membership, reply);
        }
    }

    /**
     * As the node's copier does: STAGEs and an INSTALL with time between, in which it may crash.
     */
    private void copyFirst(
            RegisterRequest request,
            Membership membership,
            Membership.CopySource origin,
            Consumer<RegisterReply> reply) {
        var digest = register.frozen(origin);
        if (digest == null) {
            carryOut(request, membership.withoutOrigin(), reply);
            return;
        }
        long in = origin.createdEpoch();
        var values = table.values(origin.chunk(), cluster.whole());
        var stage = new RegisterRequest.Stage(request.chunk(), in, values);
        var install = new RegisterRequest.Install(request.chunk(), in, List.of(), digest);
        register.onCopy(_ -> {}, stage, true, effects());
        int life = incarnation;
        cluster.scheduler.after(
                cluster.scheduler.between(SYNC_MIN_NS, SYNC_MAX_NS),
                id.value(),
                () -> {
                    if (up && life == incarnation) {
                        register.onCopy(_ -> {}, install, false, effects());
                        if (up) { // the node may have crashed after a reply
                            carryOut(request, membership, reply);
                        }
                    }
                });
        maybeSync();
    }

    private void carryOut(
            RegisterRequest request, Membership membership, Consumer<RegisterReply> reply) {
        // R4: a node trusts only the hint of the capability, and that of a healer has none.
        var trusted =
                membership.heals() && request instanceof RegisterRequest.Promise promise
                        ? new RegisterRequest.Promise(promise.chunk(), promise.epoch(), null)
                        : request;
        register.onRequest(reply, trusted, membership, effects());
        if (!cluster.rules.breaksTables()) {
            register.invariants(table.chunks(), cluster.whole());
        }
        if (up) {
            maybeSync();
        }
    }

    /** Copies what another node has of a chunk, before this one is a member (R9). */
    void fill(ChunkId chunk, SimNode source) {
        var values = source.table.values(chunk, cluster.whole());
        if (up && source.up && !values.isEmpty()) {
            boolean _ = register.onFill(chunk, values, effects());
            maybeSync();
        }
    }

    void slowDisk(long eachNs, long forNs) {
        disk.slowDown(eachNs, cluster.scheduler.nowNs() + forNs);
    }

    List<StampRun> stamps(ChunkId chunk) {
        return table.stamps(chunk, cluster.whole());
    }

    /**
     * Values of a catch-up arrive. Checks the invariants of R7 that no history of root mounts
     * shows.
     */
    void catchUp(ChunkId chunk, long epoch, List<ValueRun> values) {
        if (!up) {
            return;
        }
        var before = state(chunk);
        boolean _ = register.onCatchUp(chunk, epoch, values, effects());
        if (state(chunk) instanceof ReplicaState after && !after.equals(before)) {
            cluster.trace("%s catches up in %d: %s", id, epoch, values);
            Invariant.check(
                    before == null || before.promised() <= epoch,
                    "no catch-up follows a later promise");
            Invariant.check(after.promised() >= epoch, "no older capability reads a catch-up");
        }
        maybeSync();
    }

    /** Handles an instruction to drop a chunk or to give it up to another node. */
    void drop(ChunkId chunk, long fencedEpoch, boolean tombstone) {
        if (up) {
            var _ = register.onDrop(chunk, fencedEpoch, tombstone, effects());
            maybeSync();
        }
    }

    private ReplicaEffects<Consumer<RegisterReply>> effects() {
        return new ReplicaEffects<Consumer<RegisterReply>>() {
            @Override
            public long append(ReplicaRecord record) {
                long position = disk.append(record);
                table.apply(record, position);
                return position;
            }

            @Override
            public void reply(Consumer<RegisterReply> to, RegisterReply reply, long position) {
                whenDurable(position, () -> to.accept(reply));
            }

            @Override
            public void replyValues(
                    Consumer<RegisterReply> to, ChunkId chunk, SectorRun run, long position) {
                var values = new RegisterReply.Values(table.values(chunk, run));
                whenDurable(position, () -> to.accept(values));
            }
        };
    }

    private void whenDurable(long position, Runnable action) {
        if (position <= disk.durable()) {
            leave(action);
        } else {
            waiting.add(new Waiting(position, action));
        }
    }

    /** Sends a reply. Sometimes the node crashes immediately afterwards. */
    private void leave(Runnable answer) {
        if (!up) {
            return;
        }
        answer.run();
        if (!cluster.healed()
                && cluster.scheduler.perMille(cluster.options.crashAfterReplyPerMille)) {
            crash();
            cluster.restartLater(this);
        }
    }

    /** Group commit: one sync at a time covers all that was appended before it began. */
    private void maybeSync() {
        if (syncing || disk.durable() == disk.appended()) {
            return;
        }
        syncing = true;
        long upTo = disk.appended();
        int in = incarnation;
        cluster.scheduler.after(
                disk.delayNs(cluster.scheduler.nowNs())
                        + cluster.scheduler.between(SYNC_MIN_NS, SYNC_MAX_NS),
                id.value(),
                () -> {
                    if (in == incarnation) {
                        syncing = false;
                        onSync(upTo);
                    }
                });
    }

    private void onSync(long upTo) {
        if (!cluster.healed() && cluster.scheduler.perMille(cluster.options.failedSyncPerMille)) {
            cluster.trace("%s sync fails", id);
            crash();
            cluster.restartLater(this);
            return;
        }
        disk.synced(upTo);
        var ready = waiting.stream().filter(w -> w.position <= disk.durable()).toList();
        waiting.removeAll(ready);
        ready.forEach(w -> leave(w.action));
        if (up) {
            maybeSync();
        }
    }

    /** kill -9 with loss of what was not synced. */
    void crash() {
        if (!up) {
            return;
        }
        up = false;
        incarnation++;
        syncing = false;
        waiting.clear();
        disk.crash(cluster.scheduler);
        cluster.trace("%s crashes at %d", id, disk.durable());
    }

    /** Restarts the node. Recovery replays the log in order and makes no decisions. */
    void restart() {
        if (up) {
            return;
        }
        up = true;
        table = new MemoryReplicaTable();
        long position = 0;
        for (ReplicaRecord record : disk.records()) {
            table.apply(record, ++position);
        }
        table.setNonVoting(nonVoting);
        long recovered = position;
        register = cluster.rules.replica(table);
        Invariant.check(recovered <= disk.appended(), "recovery invents nothing");
        cluster.trace("%s restarts at %d", id, recovered);
    }

    /**
     * An older copy takes the place of the store.
     *
     * @param fresh epoch since which it is non-voting (R12)
     */
    void goBack(long fresh) {
        crash();
        for (int lost = cluster.scheduler.below((int) disk.appended() + 1); lost > 0; lost--) {
            disk.cutLast();
        }
        nonVoting = NonVoting.since(fresh);
    }
}
