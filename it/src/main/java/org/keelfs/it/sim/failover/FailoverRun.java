package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.google.errorprone.annotations.FormatMethod;
import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimScheduler;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.restore.Holds;
import org.keelfs.metadata.restore.RestoreTransaction;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.metadata.transaction.RaiseFormatTransaction;
import org.keelfs.schema.Tables;
import org.slf4j.LoggerFactory;

/**
 * One run: metadata servers, mounts and three nodes under the faults that a seed chooses. Then the
 * faults end, and everything has to go on.
 */
public final class FailoverRun {
    static final String VOLUME = "main";
    private static final int NODES = 3;
    private static final int LEASE_TERM_MS = 10_000;
    private static final int SHORT_TERM_MS = 3_000;
    private static final long FAULTY_NS = 25_000 * MS;

    /** Time for each step of the recovery: an eviction and some heartbeats, with room to spare. */
    private static final long RECOVERY_NS = 30_000 * MS;

    private static final int STEPS_AFTER_FAULTS = 3;

    /** A broken promise, and what was observed. */
    public record Violation(FailoverPromise promise, String observed) {}

    /**
     * The end of a run.
     *
     * @param hash equal for equal runs
     * @param trace empty without tracing
     */
    public record Result(
            @Nullable Violation violation, long hash, FailoverCounts counts, List<String> trace) {}

    final SimScheduler scheduler;
    final FailoverOptions options;
    final FailoverRules rules;
    final FailoverChecker checker = new FailoverChecker();
    final LateChangeChecker late = new LateChangeChecker(checker);
    final FailoverCounts counts = new FailoverCounts();
    final List<SimHost> mountHosts = new ArrayList<>();
    private final Map<SimHost, SimMount> mounts = new LinkedHashMap<>();
    private final List<SimStore> nodes = new ArrayList<>();
    private final Map<SimHost, Integer> steps = new LinkedHashMap<>();
    private final @Nullable List<String> trace;
    private SimRaft raft;
    private @Nullable SimAdmin admin;
    private boolean faulty;
    private boolean quiet;
    private boolean restored;

    private FailoverRun(long seed, FailoverOptions options, FailoverRules rules, boolean tracing) {
        this.scheduler = new SimScheduler(seed);
        this.options = options;
        this.rules = rules;
        this.trace = tracing ? new ArrayList<>() : null;
        var rows = new SimRows();
        rows.apply(new CreateVolumeTransaction(VOLUME, 1 << 20, NODES, new byte[0], 0, 0, 1));
        if (options.suspends() || options.hasAdmin()) {
            rows.apply(new RaiseFormatTransaction());
        }
        this.raft = group("first", rows);
    }

    /** Plays a seed. The product's log is silent meanwhile. */
    public static Result run(
            long seed, FailoverOptions options, FailoverRules rules, boolean tracing) {
        var logger = (Logger) LoggerFactory.getLogger("org.keelfs.metadata");
        Level level = logger.getLevel();
        logger.setLevel(Level.OFF);
        var run = new FailoverRun(seed, options, rules, tracing);
        try {
            run.play();
        } catch (RuntimeException e) {
            run.onFailure(e);
        } finally {
            logger.setLevel(level);
        }
        List<String> lines = run.trace == null ? List.of() : run.trace;
        return new Result(run.checker.violation(), run.scheduler.hash(), run.counts, lines);
    }

    private SimRaft group(String id, SimRows rows) {
        var group = new SimRaft(this, id);
        checker.onRecord(rows.digest());
        for (int i = 1; i <= options.servers(); i++) {
            int termMs =
                    options.mixedTerms() && scheduler.chance(options.suspends() ? 90 : 50)
                            ? SHORT_TERM_MS
                            : LEASE_TERM_MS;
            group.servers.add(
                    new SimServer(this, group, new SimHost("server" + i, scheduler), rows, termMs));
        }
        return group;
    }

    private void play() {
        for (int i = 1; i <= NODES; i++) {
            nodes.add(new SimStore(this, new SimHost("node" + i, scheduler)));
        }
        for (int i = 1; i <= options.mounts(); i++) {
            mountHosts.add(new SimHost("mount" + i, scheduler));
            restartMount(mountHosts.getLast());
        }
        awaitSteps();
        admin = options.hasAdmin() ? new SimAdmin(this, new SimHost("admin", scheduler)) : null;
        SimRows backup = committedRows().copy();
        failAndRecover();
        if (options.restore() && checker.violation() == null) {
            restore(backup);
            failAndRecover();
        }
    }

    private void failAndRecover() {
        var faults = new FaultSchedule(this);
        faulty = true;
        quiet = false;
        for (long endNs = scheduler.nowNs() + FAULTY_NS * (options.suspends() ? 3 : 1);
                scheduler.nowNs() < endNs && checker.violation() == null; ) {
            faults.step();
            runFor(scheduler.between(20, options.faultPauseMs()) * MS);
        }
        faulty = false;
        runFor(faults.lastEndNs() - scheduler.nowNs());
        trace("the faults are over");
        awaitSteps();
        quiet = true;
        await(
                "the garbage is dropped",
                () -> restored || nodes.stream().noneMatch(this::hasGarbage));
        await(
                "all servers have all entries",
                () -> raft.servers.stream().allMatch(SimServer::isCaughtUp));
        checkTables(committed());
    }

    /** Compares the committed tables with all answers so far. */
    void checkTables(Tables tables) {
        checker.checkTables(tables);
        if (admin != null) {
            admin.check(tables);
        }
    }

    private boolean hasGarbage(SimStore node) {
        return node.chunks.stream().anyMatch(checker::isGarbage);
    }

    /** All servers are lost. The administrator needs longer than a lease term for the restore. */
    private void restore(SimRows backup) {
        trace("RESTORE");
        raft.servers.forEach(SimServer::kill);
        runFor(FaultSchedule.LONGEST_NS);
        backup.apply(new RestoreTransaction(Set.of(), ByteString.copyFromUtf8("secret"), 0, false));
        checker.onRestored();
        restored = true;
        raft = group("restored", backup);
    }

    private void awaitSteps() {
        steps.clear();
        await(
                "all programs go on",
                () ->
                        mountHosts.stream()
                                .allMatch(m -> steps.getOrDefault(m, 0) >= STEPS_AFTER_FAULTS));
    }

    private void await(String goal, BooleanSupplier reached) {
        long endNs = scheduler.nowNs() + RECOVERY_NS;
        while (checker.violation() == null && !reached.getAsBoolean()) {
            checker.require(
                    scheduler.nowNs() < endNs,
                    FailoverPromise.PROGRESS,
                    () -> "not in time: " + goal);
            runFor(100 * MS);
        }
    }

    private void runFor(long durationNs) {
        long endNs = scheduler.nowNs() + durationNs;
        while (checker.violation() == null && scheduler.nowNs() < endNs) {
            boolean _ = scheduler.step();
        }
    }

    SimRaft raft() {
        return raft;
    }

    /** Whether a restore that hears half of the nodes could take this hold for intact. */
    boolean seemsHeld(long hold) {
        return 2 * nodes.stream().filter(node -> Holds.denies(node.holds(), hold)).count()
                <= nodes.size();
    }

    private SimRows committedRows() {
        return Stream.concat(raft.servers.stream().map(SimServer::rows), raft.lostRows.stream())
                .max(Comparator.comparingLong(SimRows::position))
                .orElseThrow();
    }

    /** The latest tables that any server has had. */
    Tables committed() {
        return committedRows().tables();
    }

    /** The node with this number. A layout may name a node that has not learned its number yet. */
    SimStore node(int number) {
        String name =
                committed().nodes().stream()
                        .filter(row -> row.id().value() == number)
                        .findFirst()
                        .orElseThrow()
                        .name();
        return nodes.stream()
                .filter(n -> n.party.host().name.equals(name))
                .findFirst()
                .orElseThrow();
    }

    List<SimHost> clientHosts() {
        return Stream.concat(mountHosts.stream(), nodes.stream().map(n -> n.party.host())).toList();
    }

    void restartMount(SimHost host) {
        trace("%s starts", host.name);
        host.kill();
        mounts.put(host, new SimMount(this, host));
    }

    <T> T pick(List<T> choices) {
        return choices.get(scheduler.below(choices.size()));
    }

    boolean isFaulty() {
        return faulty;
    }

    /** Whether programs begin nothing new. */
    boolean isQuiet() {
        return quiet;
    }

    /** A program has finished a step under a lease. */
    void onStep(SimHost mount) {
        steps.merge(mount, 1, Integer::sum);
    }

    /** A program uses a lease. No other mount may be able to use a conflicting one. */
    void onUse(SimHost user, long inode, LeaseMode mode) {
        for (SimMount other : mounts.values()) {
            LeaseMode its = other.host.equals(user) ? LeaseMode.NONE : other.usable(inode);
            checker.require(
                    its == LeaseMode.NONE || (its == LeaseMode.READ && mode == LeaseMode.READ),
                    FailoverPromise.CACHES_ARE_COHERENT,
                    () ->
                            "%s uses %s on inode %d, and %s %s"
                                    .formatted(user.name, mode, inode, other.host.name, its));
        }
    }

    /** The services of a term have started. */
    void onTermBegun(SimServer server, long incarnation) {
        trace("%s leads as incarnation %d", server.host.name, incarnation);
        counts.failovers += raft.term() > 1 ? 1 : 0;
        counts.twoLeaders +=
                raft.servers.stream().filter(s -> s.term() != null).count() > 1 ? 1 : 0;
    }

    void onSessionLost(String mount, long session) {
        trace("%s has lost session %d", mount, session);
        counts.lostSessions++;
        checker.require(
                options.mountFaults() || restored,
                FailoverPromise.LEASES_SURVIVE,
                () -> mount + " has lost its session, although only servers have failed");
    }

    /** A class of the product has thrown. */
    void onFailure(Throwable failure) {
        checker.require(
                false,
                FailoverPromise.NO_FAILURE,
                () -> failure + " at " + Stream.of(failure.getStackTrace()).limit(6).toList());
    }

    @FormatMethod
    void trace(String format, Object... arguments) {
        if (trace != null && checker.violation() == null) {
            trace.add(
                    "%9.3f s  ".formatted(scheduler.nowNs() / 1e9)
                            + String.format(format, arguments));
        }
    }
}
