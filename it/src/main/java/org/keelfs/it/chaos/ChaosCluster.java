package org.keelfs.it.chaos;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.awaitility.core.ConditionTimeoutException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.GrayFailure;
import org.keelfs.it.cluster.MetadataServers;
import org.keelfs.it.cluster.Shell;
import org.keelfs.report.ClusterReport;

/**
 * The steps that faults are built from, such as killing a node or waiting for the cluster to heal.
 * The state of the cluster is read only from exit codes and JSON output. Used by the main thread.
 */
final class ChaosCluster {
    static final List<String> NODES = List.of("node1", "node2", "node3", "node4", "node5");
    static final int RACKS = 3;
    static final int MOUNTS = 2;

    /** The number of the mount that has cached nothing, for the last check. */
    static final int FRESH_MOUNT = MOUNTS + 1;

    /** Healing takes on the order of ten seconds. The rest is a margin for a busy host. */
    static final Duration STEP_TIMEOUT = Duration.ofSeconds(300);

    /** A missing key is an error: its default value could pass a check. */
    private static final ObjectMapper JSON =
            new ObjectMapper()
                    .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
                    .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                    .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    private record FsckFinding(boolean onlyVersionsDiffer) {}

    private record FsckResult(List<FsckFinding> findings) {}

    private final Cluster cluster;
    private final ChaosWorkers workers;
    private final long beganNs = System.nanoTime();

    /** Number of nodes that the metadata server should report as up. */
    private int expectedUp = NODES.size();

    private int failovers;

    /** Whether replicas may lack the latest writes when the next fault begins. */
    private boolean mayLag;

    /** Nodes that have exited because their disk was full. */
    private final Set<String> overfilled = new HashSet<>();

    /** The IDs of the processes of mounts that were killed. */
    private final Set<Long> crashed = new HashSet<>();

    ChaosCluster(Cluster cluster, ChaosWorkers workers) {
        this.cluster = cluster;
        this.workers = workers;
    }

    /**
     * Returns a builder for a cluster whose nodes are considered unresponsive after three
     * heartbeats, and lost after ten. The heartbeat interval is 0.3 s times the slowdown.
     */
    static Cluster.Builder builder(int servers, int slowdown) {
        Cluster.Builder builder = Cluster.builder().metadata(servers);
        return (servers > 1 ? builder.separateServers() : builder)
                .nodes(NODES.size())
                .racks(RACKS)
                .mounts(MOUNTS)
                .optimized()
                // Less than the maps of the aged images.
                .setting("index-memory", "1M")
                .setting("heartbeat", 300 * slowdown + "ms")
                .setting("heal-after", 3 * slowdown + "s");
    }

    /**
     * Returns the nodes of a rack, numbered from 0. {@code up} assigns nodes to racks round-robin.
     */
    static List<String> rack(int index) {
        return IntStream.range(0, NODES.size())
                .filter(i -> i % RACKS == index)
                .mapToObj(NODES::get)
                .toList();
    }

    /**
     * Sets whether faults may begin while replicas lag. With all features enabled, some replica is
     * nearly always being compared. Faults need not wait for that, because each write is on a
     * majority.
     */
    void setMayLag(boolean mayLag) {
        this.mayLag = mayLag;
    }

    /** Prints an event. */
    void note(String event) {
        System.out.println(timed(event));
    }

    /** Returns the event, prefixed with the seconds since the start. */
    String timed(String event) {
        long seconds = Duration.ofNanos(System.nanoTime() - beganNs).toSeconds();
        return "%6d s  %s".formatted(seconds, event);
    }

    /** Lets the workloads run in the present state of the cluster. */
    void runFor(Duration time) {
        workers.watch(time);
    }

    // ---- processes ----

    /**
     * Kills nodes and waits until the metadata server has noticed, because otherwise the next step
     * could take down a majority.
     */
    void kill(List<String> nodes) {
        nodes.forEach(node -> cluster.kill9(running(node)));
        expectedUp -= nodes.size();
        awaitNodes();
    }

    /** Starts killed nodes, and does not wait for them. */
    void start(List<String> nodes) {
        nodes.forEach(cluster::startServer);
        expectedUp += nodes.size();
    }

    void restart(String node) {
        note(node + " is killed and started again");
        kill(List.of(node));
        start(List.of(node));
        awaitNodes();
    }

    void restartMount(int number) {
        note(cluster.restartMount(number).orThrow().strip());
    }

    /** On a busy host, the takeover may outlast the mount's leases. */
    void crashMount(int number) {
        withoutConflicts(
                () -> {
                    note("the process of mount%d is killed".formatted(number));
                    crashed.add(cluster.pid("mount" + number).orElseThrow());
                    cluster.crashMount(number);
                });
    }

    /** Kills the leading metadata server and starts it, and waits until all members are back. */
    void restartMetadataServer() {
        String leader = leader();
        cluster.kill9(leader);
        cluster.servers().start(leader);
    }

    void killLeader(Duration absence) {
        failOver("killed", cluster::kill9, absence, cluster.servers()::start);
    }

    void pauseLeader(Duration absence) {
        failOver("paused", cluster::pause, absence, cluster::resume);
    }

    void cutOffLeader(Duration absence) {
        MetadataServers servers = cluster.servers();
        failOver(
                "cut off",
                name -> servers.setCutOff(name, true),
                absence,
                name -> servers.setCutOff(name, false));
    }

    private void failOver(
            String how, Consumer<String> fail, Duration absence, Consumer<String> repair) {
        String old = leader();
        note("the leader %s is %s".formatted(old, how));
        fail.accept(old);
        note(cluster.servers().leaderAfter(old) + " leads");
        failovers++;
        runFor(absence);
        repair.accept(old);
        cluster.servers().awaitCaughtUp();
    }

    /** The number of times that another server has taken over from a failed leader. */
    int failovers() {
        return failovers;
    }

    private String leader() {
        cluster.parts().stream().filter(part -> part.startsWith("metadata")).forEach(this::running);
        return cluster.servers().leader();
    }

    void pause(String part, Duration time) {
        cluster.pause(running(part));
        runFor(time);
        cluster.resume(running(part));
    }

    void cutOff(String node, Duration time) {
        cluster.servers().setCutOff(running(node), true);
        runFor(time);
        cluster.servers().setCutOff(running(node), false);
    }

    /**
     * Pauses a mount. During the pause, the other mount runs du over all files, which breaks the
     * paused mount's leases.
     */
    void pauseMount(int mount, Duration time) {
        withoutConflicts(
                () -> {
                    note("mount%d is paused for at least %d s".formatted(mount, time.toSeconds()));
                    cluster.pause(running("mount" + mount));
                    runFor(time);
                    // du exits with 1 if a workload removes a file while it runs.
                    Shell.bash(
                                    Path.of("/"),
                                    Map.of("OTHER", cluster.mount(mount % MOUNTS + 1).toString()),
                                    "du -s \"$OTHER\" || true",
                                    STEP_TIMEOUT)
                            .orThrow();
                    cluster.resume("mount" + mount);
                });
    }

    /**
     * Cuts off all mounts and restarts the leader. The next leader suspends all mounts, and knows
     * none of their leases.
     */
    void cutOffMounts(Duration time) {
        withoutConflicts(
                () -> {
                    String old = leader();
                    note(
                            "all mounts are cut off for %d s, and the leader %s restarts"
                                    .formatted(time.toSeconds(), old));
                    cluster.servers().setClientsCutOff(true);
                    cluster.kill9(old);
                    cluster.startServer(old);
                    runFor(time);
                    cluster.servers().setClientsCutOff(false);
                    cluster.servers().awaitCaughtUp();
                });
    }

    /**
     * Runs a fault while the workloads that share files are stopped. A sync before the fault stores
     * what was written under locks, and a sync after it reports any loss.
     */
    private void withoutConflicts(Runnable fault) {
        Runnable sync =
                () ->
                        IntStream.rangeClosed(1, MOUNTS)
                                .forEach(
                                        mount ->
                                                cluster.script(
                                                                "keelfs",
                                                                List.of(
                                                                        "sync",
                                                                        cluster.mount(mount)
                                                                                .toString()),
                                                                STEP_TIMEOUT)
                                                        .orThrow());
        workers.withoutSharing(
                () -> {
                    sync.run();
                    runFor(Duration.ofSeconds(2));
                    fault.run();
                    sync.run();
                });
    }

    void degrade(String part, GrayFailure failure, Duration time) {
        String name = running(part);
        note(
                "%s has %s for %d s"
                        .formatted(
                                name,
                                failure.name().toLowerCase(Locale.ROOT).replace('_', ' '),
                                time.toSeconds()));
        failure.during(cluster, name, () -> runFor(time));
        cluster.servers().awaitCaughtUp();
    }

    /** The leader or a follower. */
    String anyMember(Random random) {
        return random.nextInt(3) == 0 ? cluster.servers().followers().getFirst() : leader();
    }

    /**
     * Temporarily leaves only the given free space on a node's disk. A node exits if a write fails
     * before it has noticed that its reserve is gone. This method then restarts the node, as
     * systemd would.
     */
    void fill(String node, int freeMib, Duration time) {
        var disks = new ChaosDisks(cluster);
        disks.fill(running(node), freeMib);
        runFor(time.dividedBy(2));
        startIfEnded(node, freeMib);
        runFor(time.dividedBy(2));
        disks.enlarge(node);
        runFor(Duration.ofSeconds(2));
        startIfEnded(node, freeMib);
    }

    private void startIfEnded(String node, int freeMib) {
        if (freeMib == ChaosDisks.FULL_MIB && cluster.pid(node).isEmpty()) {
            note(node + " has ended at its full disk, and is started again");
            overfilled.add(node);
            cluster.startServer(node);
        }
    }

    /** Whether a fault explains this line of a part's log. */
    boolean explains(String part, String line) {
        String replaced = "supervisor: process %d has ended unexpectedly; a new process takes over";
        return (overfilled.contains(part) && line.contains("No space left on device"))
                || crashed.stream().anyMatch(pid -> line.contains(replaced.formatted(pid)));
    }

    /** Starts a killed node with an empty disk, and waits until its old store is forgotten. */
    void startEmpty(String node, int oldId) throws IOException {
        // The directory may be a mount point.
        var empty =
                List.of(
                        "find",
                        cluster.data(node).toString(),
                        "-xdev",
                        "-mindepth",
                        "1",
                        "-delete");
        Shell.run(Path.of("/"), Map.of(), empty, STEP_TIMEOUT).orThrow();
        Path config = cluster.config(node);
        String others = Files.readString(config).replaceAll("(?m)^new-store:.*\n", "");
        Files.writeString(config, others + "new-store: " + oldId + "\n");
        start(List.of(node));
        awaitHealed();
        var _ =
                await(
                        "the old store of " + node + " is not forgotten",
                        status -> status.nodes().stream().noneMatch(each -> each.id() == oldId));
    }

    /** Returns the name of a part, and fails if its process has ended. */
    String running(String part) {
        if (cluster.pid(part).isEmpty()) {
            String last = cluster.log(part).lines().reduce("", (_, line) -> line);
            throw new AssertionError(part + " has ended by itself: " + last);
        }
        return part;
    }

    // ---- commands ----

    /** Starts a drain, and waits until the server knows of it. */
    Background beginDrain(String node) {
        Background drain =
                cluster.background("node", "drain", node, "--dir", cluster.directory().toString());
        expectedUp--;
        awaitNodes();
        return drain;
    }

    /** Waits until the node is empty, and lets it take chunks again. */
    void endDrain(String node, Background drain) {
        // The command exits early if the metadata server is killed.
        if (drain.join(STEP_TIMEOUT).exitCode() != ExitCode.OK) {
            admin("node", "drain", node);
        }
        admin("node", "drain", "--stop", node);
        expectedUp++;
    }

    /** Runs a command of {@code keelfs} that must succeed, and returns its output. */
    String admin(String... arguments) {
        Shell.Result result = tryAdmin(arguments);
        if (result.exitCode() != ExitCode.OK) {
            throw new AssertionError(result);
        }
        return result.output();
    }

    private Shell.Result tryAdmin(String... arguments) {
        return new ChaosCommands(cluster, Map.of()).run(List.of(arguments));
    }

    /** A replica may have missed the last writes. Any other finding of fsck shows a bug. */
    void checkWithFsck() {
        String json = admin("fsck", "--repair", "--json");
        List<FsckFinding> findings = parse(json, FsckResult.class).findings();
        if (!findings.stream().allMatch(FsckFinding::onlyVersionsDiffer)) {
            throw new AssertionError("keelfs fsck has found damage:\n" + json);
        }
    }

    // ---- state ----

    /** The ID of a node's present store. */
    int idOf(String node) {
        return await("the server does not respond", _ -> true).nodes().stream()
                .filter(each -> each.name().equals(node))
                .findAny()
                .orElseThrow(() -> new AssertionError("the server does not know " + node))
                .id();
    }

    /** Waits until the server reports as many nodes as up as there should be. */
    void awaitNodes() {
        var _ =
                await(
                        "the number of nodes that are up is not " + expectedUp,
                        this::hasExpectedNodes);
    }

    /**
     * Waits until the expected nodes are up, all chunks have all replicas in as many racks as
     * possible, and all erasure-coded chunks (packs) have all fragments.
     */
    void awaitHealed() {
        var _ =
                await(
                        "the cluster is not healed with " + expectedUp + " nodes up",
                        status ->
                                hasExpectedNodes(status)
                                        && isWhole(status)
                                        && status.sharedHostChunks() == 0
                                        && status.sharedRackChunks() == 0);
    }

    /**
     * The loss of a rack may leave too few nodes for all fragments. The packs are readable then.
     */
    private boolean isWhole(ClusterReport status) {
        return status.packs().unreadable() == 0
                && (expectedUp < PackWorkload.FRAGMENTS
                        ? status.missing().isEmpty()
                        : (mayLag ? status.missing().isEmpty() : status.replicated())
                                && status.packs().degraded() + status.packs().crowded() == 0);
    }

    private boolean hasExpectedNodes(ClusterReport status) {
        return status.nodes().stream().filter(node -> node.state().equals("up")).count()
                == expectedUp;
    }

    /**
     * Returns the first status that meets the condition. Throws if a workload fails during the
     * wait.
     */
    ClusterReport await(String problem, Predicate<ClusterReport> condition) {
        return await(STEP_TIMEOUT, problem, condition);
    }

    ClusterReport await(Duration timeout, String problem, Predicate<ClusterReport> condition) {
        var last = new AtomicReference<>(new Shell.Result("keelfs status", 0, "", ""));
        try {
            Cluster.await(
                    timeout,
                    "the status",
                    () -> {
                        workers.watch(Duration.ZERO);
                        Shell.Result result = tryAdmin("status", "--json");
                        last.set(result);
                        int code = result.exitCode();
                        return (code == ExitCode.OK || code == ExitCode.UNHEALTHY)
                                && condition.test(parse(result.output(), ClusterReport.class));
                    });
        } catch (ConditionTimeoutException e) {
            throw new AssertionError(
                    "after %d s, %s:\n%s".formatted(timeout.toSeconds(), problem, last), e);
        }
        return parse(last.get().output(), ClusterReport.class);
    }

    private static <T> T parse(String json, Class<T> type) {
        try {
            return JSON.readValue(json, type);
        } catch (JsonProcessingException e) {
            throw new AssertionError(
                    "keelfs has printed unexpected JSON: " + e.getOriginalMessage() + "\n" + json,
                    e);
        }
    }
}
