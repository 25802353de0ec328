package org.keelfs.it.sim.failover;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.replication.Applier;
import org.keelfs.replication.CallQueue;
import org.keelfs.replication.Proposer;
import org.keelfs.replication.SlowLeaderDetector;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.security.tls.Role;
import org.keelfs.tables.proto.Rows.LogEntry;
import org.keelfs.tables.proto.Rows.RowChange;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;

/**
 * A metadata server. It applies committed entries with the product's {@link Applier}, and runs a
 * {@link SimTerm} while it takes itself for the leader.
 */
final class SimServer {
    private static final int SNAPSHOT_PERCENT = 2;

    /** Chance that a deposed leader notices a message of the new one. */
    private static final int NOTICE_PERCENT = 10;

    private static final long WATCH_NS = 100 * SimHost.MS;

    /** Tables, and the number of entries that they have. */
    private record Snapshot(SimRows rows, int index) {}

    final SimHost host;
    final SimRaft raft;
    final int leaseTermMs;
    private final FailoverRun run;
    private final List<SimPeer> connections = new ArrayList<>();
    private SimRows rows;
    private Applier applier;
    private Snapshot snapshot;

    /** The next entry to apply. After a restart the tables may have later ones. */
    private int index;

    private int indexOfRows;
    private long awayUntilNs;
    private boolean down;
    private CallQueue<RpcRequest> calls = new CallQueue<>();
    private SlowLeaderDetector detector;
    private long syncNs;
    private long slowUntilNs;

    /** When the slow disk has this leader's last entry; 0: no slow sync runs. */
    private long syncedNs;

    /** End of the last commit, by this host's clock. */
    private long committedNs;

    /** The latest term of this process. It may have ended. */
    private @Nullable SimTerm term;

    SimServer(FailoverRun run, SimRaft raft, SimHost host, SimRows first, int leaseTermMs) {
        this.run = run;
        this.raft = raft;
        this.host = host;
        this.leaseTermMs = leaseTermMs;
        this.snapshot = new Snapshot(first, 0);
        this.rows = first.copy();
        this.applier = new Applier(rows);
        this.detector = run.rules.detector(host.nanoTime());
        host.every(WATCH_NS, this::watch);
    }

    SimRows rows() {
        return rows;
    }

    /** Whether the other servers hear from this one. */
    boolean isInTouch() {
        return !down && !host.isStopped() && run.scheduler.nowNs() >= awayUntilNs;
    }

    boolean isCaughtUp() {
        return index == raft.committed.size();
    }

    /** The term that runs here, or null. */
    @Nullable SimTerm term() {
        return term == null || term.isEnded() ? null : term;
    }

    /** Mounts and nodes may still reach this server. */
    void cutFromPeers(long durationNs) {
        awayUntilNs = Math.max(awayUntilNs, run.scheduler.nowNs() + durationNs);
    }

    /** Each sync takes this long, or until the disk is well again. */
    void slowDisk(long eachNs, long durationNs) {
        syncNs = eachNs;
        slowUntilNs = run.scheduler.nowNs() + durationNs;
    }

    boolean hasSlowDisk() {
        return run.scheduler.nowNs() < slowUntilNs;
    }

    boolean isSilent() {
        return detector.isSilent();
    }

    long callDelayNs() {
        return calls.delayNs(host.nanoTime());
    }

    /** This leader has sent an entry. */
    void onSent() {
        detector.onSent();
        syncedNs = hasSlowDisk() ? Math.min(slowUntilNs, run.scheduler.nowNs() + syncNs) : 0;
    }

    private void watch() {
        detector.onTick(raft.waitsFor(this), isInTouch() && raft.isLed(), host.nanoTime());
        drain();
    }

    void catchUp() {
        SimTerm running = term();
        if (run.scheduler.nowNs() < syncedNs) {
            return;
        }
        if (running != null
                && syncedNs != 0
                && !isCaughtUp()
                && raft.committed.get(index).term() == running.log.term) {
            // The followers have answered long ago. Another server may lead by now.
            apply(raft.committed.get(index++));
        }
        if (running != null && running.log.term < raft.term()) {
            if (!run.scheduler.chance(NOTICE_PERCENT)) {
                return;
            }
            endTerm();
        }
        while (isInTouch() && !isCaughtUp()) {
            apply(raft.committed.get(index++));
        }
        if (index >= indexOfRows
                && !applier.isWithinLayer()
                && run.scheduler.chance(SNAPSHOT_PERCENT)) {
            snapshot = new Snapshot(rows.copy(), index);
        }
    }

    private void apply(SimRaft.Entry entry) {
        LogEntry changes = entry.rows();
        boolean counts = changes != null && run.rules.apply(applier, rows, entry.term(), changes);
        if (index >= indexOfRows) {
            indexOfRows = index;
            run.checker.onApplied(host.name, index, rows.digest());
        }
        SimTerm running = term();
        if (changes == null && raft.isLeader(this) && entry.term() == raft.term()) {
            beginTerm(entry.term());
        } else if (counts && running != null) {
            detector.onEnded();
            committedNs = host.nanoTime();
            running.log.onCommitted();
            drain();
        }
    }

    private void beginTerm(long number) {
        run.checkTables(rows.tables());
        SimTerm earlier = term;
        var unanswered = earlier == null ? List.<RowChange>of() : earlier.log.unanswered();
        var log = new SimLog(run, this, number, run.rules.belowLayers(rows, unanswered));
        SimTerm begun = new SimTerm(run, this, log);
        term = begun;
        host.after(0, () -> begun.start(earlier));
    }

    void stepDown() {
        run.trace("%s steps down", host.name);
        raft.stepDown(this);
        endTerm();
    }

    private void endTerm() {
        if (term != null && !term.isEnded()) {
            term.end();
            detector.onEnded();
            connections.forEach(SimPeer::close);
            connections.clear();
        }
    }

    void kill() {
        endTerm();
        raft.stepDown(this);
        host.kill();
        term = null;
        down = true;
    }

    /**
     * Starts the process again. It applies the log from its last snapshot on.
     *
     * @param donor not null: the tables are lost, and this server's snapshot replaces them
     */
    void restart(@Nullable SimServer donor) {
        kill();
        down = false;
        if (donor != null) {
            raft.lostRows.add(rows);
            snapshot = donor.snapshot;
            rows = snapshot.rows().copy();
            indexOfRows = snapshot.index();
        }
        index = snapshot.index();
        applier = new Applier(rows);
        calls = new CallQueue<>();
        detector = run.rules.detector(host.nanoTime());
        host.every(WATCH_NS, this::watch);
    }

    /** A dead server refuses the connection. */
    SimPeer connect(SimPeer.Party client) {
        var party = new SimPeer.Party(host, Role.METADATA, this::onRequest);
        SimPeer near = SimPeer.connect(run.scheduler, client, party);
        connections.add(near.otherEnd());
        if (down) {
            near.otherEnd().close();
        }
        return near;
    }

    private void onRequest(RpcRequest rpc) {
        Invariant.check(calls.offer(rpc, host.nanoTime()), "few calls wait");
        drain();
    }

    private void drain() {
        while (!calls.isEmpty()) {
            RpcRequest rpc = calls.first().call();
            long arrivedNs = calls.first().arrivedNs();
            SimTerm running =
                    term() instanceof SimTerm begun && begun.incarnation() != 0 && !isSilent()
                            ? begun
                            : null;
            if (running != null
                    && !run.rules.takes(
                            rpc.method(),
                            running.log.mayServe(arrivedNs),
                            committedNs > arrivedNs)) {
                return;
            }
            calls.remove();
            serve(rpc, running, host.nanoTime() - arrivedNs);
        }
    }

    private void serve(RpcRequest rpc, @Nullable SimTerm running, long waitedNs) {
        if (rpc.method() == RpcMethod.FIND_LEADER) {
            var view = FindLeaderReply.newBuilder().setGroup(raft.group);
            rpc.reply(view.setIncarnation(running == null ? 0 : running.incarnation()).build());
        } else if (running != null) {
            run.checker.require(
                    raft.deposedNs(running.log.term) - waitedNs <= Proposer.LEADS_NS,
                    FailoverPromise.ONLY_A_LEADER_SERVES,
                    () -> host.name + " serves " + rpc.method() + " long after its term");
            run.counts.deposedCalls += running.log.term < raft.term() ? 1 : 0;
            running.onRequest(rpc);
        } else {
            rpc.fail(RpcStatus.NOT_LEADER, "");
        }
    }
}
