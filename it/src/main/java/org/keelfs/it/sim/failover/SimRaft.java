package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.tables.proto.Rows.LogEntry;

/**
 * A model of what Raft guarantees: one agreed sequence of entries with terms. A new leader keeps a
 * random part of the entries that were not committed. The old leader is not told of the election.
 */
final class SimRaft {
    private static final long TICK_NS = 50 * MS;
    private static final long ELECTION_MIN_NS = 1_000 * MS;
    private static final long ELECTION_MAX_NS = 1_500 * MS;
    private static final long COMMIT_MAX_NS = 4 * MS;

    /**
     * An entry of the log.
     *
     * @param rows null for the first entry of a term, which Raft appends itself
     */
    record Entry(long term, @Nullable LogEntry rows) {}

    /** Random id of the group. A restore makes another group. */
    final String group;

    final List<SimServer> servers = new ArrayList<>();
    final List<Entry> committed = new ArrayList<>();

    /** The tables of servers that have lost them. No other server may have applied as much yet. */
    final List<SimRows> lostRows = new ArrayList<>();

    private final FailoverRun run;
    private final List<Entry> uncommitted = new ArrayList<>();

    /** The time of each election, from term 1 on. */
    private final List<Long> electedNs = new ArrayList<>();

    private @Nullable SimServer leader;
    private long term;
    private long electionNs;
    private long stalledUntilNs;

    SimRaft(FailoverRun run, String group) {
        this.run = run;
        this.group = group;
        new SimHost("raft", run.scheduler).every(TICK_NS, this::tick);
    }

    long term() {
        return term;
    }

    @Nullable SimServer leader() {
        return leader;
    }

    boolean isLeader(SimServer server) {
        return server.equals(leader);
    }

    /** Whether a majority hears from a leader. */
    boolean isLed() {
        return leader != null && !leader.isSilent() && inTouch().contains(leader);
    }

    /** Whether followers with quick disks are a majority, and have all entries of this leader. */
    boolean waitsFor(SimServer server) {
        long quick =
                inTouch().stream().filter(each -> !isLeader(each) && !each.hasSlowDisk()).count();
        return isLeader(server) && isLed() && uncommitted.isEmpty() && 2 * quick > servers.size();
    }

    /** Time since the election that has ended this term, or 0. */
    long deposedNs(long ofTerm) {
        return ofTerm < term ? run.scheduler.nowNs() - electedNs.get((int) ofTerm) : 0;
    }

    private List<SimServer> inTouch() {
        List<SimServer> up = servers.stream().filter(SimServer::isInTouch).toList();
        return 2 * up.size() > servers.size() ? up : List.of();
    }

    private void tick() {
        long nowNs = run.scheduler.nowNs();
        if (isLed()) {
            electionNs = nowNs + run.scheduler.between(ELECTION_MIN_NS, ELECTION_MAX_NS);
            commit();
        } else if (nowNs >= electionNs) {
            elect();
        }
    }

    /** Also without a timeout: a leader may hand over, or lose its followers for no reason. */
    void elect() {
        List<SimServer> candidates =
                inTouch().stream().filter(server -> !server.isSilent()).toList();
        if (candidates.isEmpty()) {
            return;
        }
        leader = run.pick(candidates);
        term++;
        electedNs.add(run.scheduler.nowNs());
        int kept = run.scheduler.below(uncommitted.size() + 1);
        run.counts.lostEntries += uncommitted.size() - kept;
        run.counts.lateEntries += kept;
        uncommitted.subList(kept, uncommitted.size()).clear();
        run.trace("%s is elected for term %d", leader.host.name, term);
        add(null);
    }

    void stepDown(SimServer server) {
        leader = isLeader(server) ? null : leader;
    }

    /** As a slow disk does. */
    void stallCommits(long durationNs) {
        stalledUntilNs = Math.max(stalledUntilNs, run.scheduler.nowNs() + durationNs);
    }

    /** The entry gets the present term, also if its rows were computed in an earlier one. */
    void append(SimServer from, LogEntry rows) {
        if (isLeader(from)) {
            add(rows);
        } else {
            run.counts.lostEntries++;
        }
    }

    private void add(@Nullable LogEntry rows) {
        uncommitted.add(new Entry(term, rows));
        run.scheduler.after(run.scheduler.between(0, COMMIT_MAX_NS), 0, this::commit);
    }

    private void commit() {
        List<SimServer> reached = inTouch();
        if (isLed() && run.scheduler.nowNs() >= stalledUntilNs) {
            committed.addAll(uncommitted);
            uncommitted.clear();
            for (SimServer server : reached) {
                server.host.after(run.scheduler.between(0, COMMIT_MAX_NS), server::catchUp);
            }
        }
    }
}
