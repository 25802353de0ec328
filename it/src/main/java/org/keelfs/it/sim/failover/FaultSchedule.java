package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import java.nio.ByteBuffer;
import org.keelfs.it.sim.SimScheduler;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.Tables;
import org.keelfs.schema.XattrRow;

/** The faults of a run. Each one ends by itself within {@link #LONGEST_NS}. */
final class FaultSchedule {
    /** Longer than a lease term with its margin. */
    static final long LONGEST_NS = 20_000 * MS;

    private static final long SHORT_NS = 3_000 * MS;

    private final FailoverRun run;
    private final SimScheduler scheduler;
    private long lastEndNs;

    FaultSchedule(FailoverRun run) {
        this.run = run;
        this.scheduler = run.scheduler;
    }

    /** The time at which all faults so far are over. */
    long lastEndNs() {
        return lastEndNs;
    }

    /** Rows of more than one entry: the record leaves in parts. */
    private record LargeRecord(long number) implements Transaction<Boolean> {
        private static final InodeId UNUSED = new InodeId(InodeId.LIVE_MAX);
        private static final byte[] ENTRY = new byte[1 << 20];

        @Override
        public Boolean apply(Tables tables) {
            byte[] mark = ByteBuffer.allocate(Long.BYTES).putLong(number).array();
            tables.putXattr(UNUSED, new XattrRow(Name.of(new byte[] {'a'}), mark));
            tables.putXattr(UNUSED, new XattrRow(Name.of(new byte[] {'b'}), ENTRY));
            tables.putXattr(UNUSED, new XattrRow(Name.of(new byte[] {'c'}), mark));
            return true;
        }
    }

    /** Makes one fault, most often at the leader. */
    void step() {
        SimRaft raft = run.raft();
        SimServer leader = raft.leader();
        SimServer server = leader != null && scheduler.chance(85) ? leader : run.pick(raft.servers);
        boolean suspends = run.options.suspends();
        long ns =
                suspends
                        ? scheduler.between(SHORT_NS, 4 * SHORT_NS)
                        : scheduler.between(100 * MS, scheduler.chance(50) ? SHORT_NS : LONGEST_NS);
        lastEndNs = Math.max(lastEndNs, scheduler.nowNs() + ns);
        SimTerm term = server.term();
        if (term != null && !suspends && scheduler.chance(20)) {
            // The fault comes while the parts are on their way.
            term.execute(
                    () -> {
                        var _ = term.log.submitSynced(new LargeRecord(scheduler.nowNs()));
                    });
        }
        scheduler.after(scheduler.between(0, 15 * MS), 0, () -> strike(raft, server, ns));
    }

    private void strike(SimRaft raft, SimServer server, long ns) {
        SimHost mount = run.pick(run.mountHosts);
        FailoverFault fault =
                scheduler.chance(50) ? run.options.favourite() : run.pick(run.options.faults());
        run.trace("FAULT %s for %d ms (%s, %s)", fault, ns / MS, server.host.name, mount.name);
        switch (fault) {
            case KILL_SERVER -> kill(server, ns);
            case KILL_ALL_SERVERS ->
                    raft.servers.forEach(each -> kill(each, scheduler.between(0, ns / 3)));
            case STOP_SERVER -> server.host.stop(ns);
            case CUT_SERVER_FROM_PEERS -> server.cutFromPeers(ns);
            case CUT_SERVER_FROM_ALL -> {
                server.cutFromPeers(ns);
                run.clientHosts().forEach(client -> cut(client, server.host, ns));
            }
            case ELECTION -> raft.elect();
            case SLOW_DISK -> raft.stallCommits(ns / 3);
            case SLOW_LEADER_DISK -> server.slowDisk(scheduler.between(200 * MS, 1_500 * MS), ns);
            case HUNG_LEADER_DISK -> {
                server.slowDisk(ns, ns);
                if (scheduler.chance(25)) {
                    scheduler.after(scheduler.between(0, 1_000 * MS), 0, raft::elect);
                }
            }
            case KILL_MOUNT -> run.restartMount(mount);
            case STOP_MOUNT -> mount.stop(ns);
            case CUT_MOUNT -> {
                raft.servers.forEach(each -> cut(mount, each.host, ns));
                raft.elect();
            }
            case SPLIT -> {
                server.cutFromPeers(ns);
                raft.servers.stream()
                        .filter(each -> !each.equals(server))
                        .forEach(each -> cut(mount, each.host, ns));
                server.host.stop(scheduler.chance(50) ? ns * 3 / 4 : 0);
            }
            case LATE_MESSAGES -> {
                mount.cutFrom(server.host, ns);
                scheduler.after(scheduler.between(0, ns / 4), 0, raft::elect);
            }
        }
    }

    private static void cut(SimHost one, SimHost other, long ns) {
        one.cutFrom(other, ns);
        other.cutFrom(one, ns);
    }

    /** The server may come back with its own last snapshot, or with that of another server. */
    private void kill(SimServer server, long ns) {
        server.kill();
        SimServer donor = scheduler.chance(40) ? run.pick(server.raft.servers) : null;
        scheduler.after(ns, 0, () -> server.restart(donor));
    }
}
