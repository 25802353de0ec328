package org.keelfs.it.system.workload;

import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.system.cluster.FaultInjector;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.IntervalLock;
import org.keelfs.it.system.host.IntervalLock.Held;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.it.system.workload.VolumeModel.Frozen;
import org.keelfs.it.system.workload.VolumeModel.FrozenFile;

/**
 * Simulates an administrator who runs real {@code keelfs} commands while the programs work. A
 * command may fail during a fault, but the effect of a successful one must persist, which is
 * verified at the end of the run.
 */
public final class Administrator {
    /** The kinds of task. Each seed uses only some of them. */
    public enum Task {
        STATUS,
        FSCK,
        PACK,

        /** Creates a snapshot, and at times removes an older one. */
        SNAPSHOT,

        /** Copies a file out of a snapshot with {@code keelfs restore}. */
        RESTORE_FILE,

        /** Backs up the metadata. The run ends with a restore of the last backup. */
        BACKUP,
        QUOTA,
        GROUP,
        DRAIN,
        REPLICAS,

        /** Gives a private volume a new key. */
        REKEY,

        /** The holder of a node's certificate starts another store, with a false rack and size. */
        LYING_NODE
    }

    private static final Pattern LISTED_STORE =
            Pattern.compile("\"id\" *: *(\\d+),\\s*\"name\" *: *\"(\\w+)\"");

    private static final int STORES_MAX = 6;

    /** A listing that must satisfy a condition at the end of the run. */
    private record Expectation(String listing, Predicate<String> holds) {}

    private record Snapshot(String name, FrozenFile file) {}

    private record Backup(Path file, Frozen state) {}

    private final SimulatedCluster cluster;
    private final FaultInjector faults;
    private final Applications applications;
    private final VolumeModel volume;
    private final Journal journal;
    private final SplittableRandom random;
    private final List<Task> tasks;
    private final int tasksInARow;
    private final int quotaMib;
    private final boolean calm;
    private final List<Snapshot> snapshots = new ArrayList<>();
    private final Map<String, Expectation> expectations = new TreeMap<>();
    private @Nullable Backup backup;
    private int nameCount;
    private boolean busy;

    public Administrator(
            SimulatedCluster cluster,
            FaultInjector faults,
            Applications applications,
            Choices choices,
            Journal journal) {
        this.cluster = cluster;
        this.faults = faults;
        this.applications = applications;
        this.volume = applications.volume();
        this.journal = journal;
        this.random = choices.random("administrator");
        this.tasks =
                choices.subset(
                        "tasks", Task.class, List.of(Task.values()), choices.isNarrow() ? 8 : 20);
        this.tasksInARow = choices.number("tasks-in-a-row", 1, 1, 4);
        this.quotaMib = choices.number("quota-mib", 0, 0, 0, 0, 0, 6, 400, 100_000);
        this.calm = choices.level() == 0;
        if (cluster.isPrivate()) {
            choices.exclude("tasks", tasks, Task.QUOTA::equals, "private=0");
        } else {
            choices.exclude("tasks", tasks, Task.REKEY::equals, "private=1");
        }
        if (cluster.isPrivate() && !choices.isOverridden("tasks")) {
            tasks.add(Task.REKEY);
        }
        if (faults.hasOneWriter()) {
            var harmless = List.of(Task.STATUS, Task.FSCK, Task.PACK, Task.DRAIN, Task.GROUP);
            choices.exclude("tasks", tasks, task -> !harmless.contains(task), "one-writer=0");
        }
    }

    /** Sets the quotas with which the run begins. */
    public void prepare() {
        if (quotaMib > 0 && !cluster.isPrivate()) {
            for (String holder : List.of("/d0", "--user 1000", "--user 1001")) {
                cluster.require("quota set " + holder + " --size " + quotaMib + "M");
            }
        }
        if (quotaMib > 0 && quotaMib < 10_000) {
            applications.errors().onTightQuota();
        }
    }

    /** Whether this seed's tasks move replicas between nodes. */
    public boolean movesChunks() {
        return tasks.contains(Task.DRAIN)
                || tasks.contains(Task.REPLICAS)
                || tasks.contains(Task.LYING_NODE);
    }

    /** Starts a few of this seed's tasks in the background, unless the last ones still run. */
    public void startTasks() {
        if (busy || tasks.isEmpty()) {
            return;
        }
        busy = true;
        Thread.startVirtualThread(
                () -> {
                    for (int i = 0; i < tasksInARow; i++) {
                        run(any(tasks));
                    }
                    busy = false;
                });
    }

    /** Waits for the tasks in the background. */
    public void awaitTasks() {
        VirtualTime.await(Long.MAX_VALUE, () -> !busy);
    }

    private <T> T any(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    /** Does one task, and waits for its end. */
    public void run(Task task) {
        switch (task) {
            case STATUS -> cluster.keelfs("status");
            case FSCK -> checkInUse();
            case PACK -> pack();
            case SNAPSHOT -> {
                createSnapshot();
                if (random.nextInt(3) == 0) {
                    removeSnapshot();
                }
            }
            case RESTORE_FILE -> restoreFile();
            case BACKUP -> backUp();
            case QUOTA -> setQuota();
            case GROUP -> {
                String name = "g" + ++nameCount;
                change(name, "group add " + name, "group list", listed(name));
            }
            case REKEY -> succeeds("volume rekey " + SimulatedCluster.VOLUME);
            case DRAIN -> drain();
            case LYING_NODE -> startLyingStore();
            case REPLICAS -> {
                int replicas = random.nextInt(calm ? 1 : 3, cluster.nodes().size() + 1);
                cluster.keelfs(
                        "volume set "
                                + SimulatedCluster.VOLUME
                                + " --yes --no-wait --replicas "
                                + replicas);
            }
        }
    }

    /**
     * Runs fsck while the volume is in use. A write needs only a majority, so fsck may legitimately
     * find an outdated replica. It also reports the effects of faults and of other tasks.
     */
    private void checkInUse() {
        SimulatedCluster.Finished fsck = cluster.keelfs("fsck");
        if (calm && !movesChunks()) {
            List<String> findings =
                    fsck.output().lines().filter(line -> line.startsWith("left")).toList();
            journal.check(
                    fsck.exitCode() == 0
                            || (!findings.isEmpty()
                                    && findings.stream()
                                            .allMatch(
                                                    line -> line.endsWith("has another version"))),
                    "fsck has a finding on a healthy cluster",
                    fsck::output);
        }
    }

    /** The owner of a private volume lacks the role root, and is refused the packing of clones. */
    private void pack() {
        String command = "pack run /d0 --min-size 4K --parity 2+1" + any(List.of("", " --lz4"));
        boolean mayFail = !calm || faults.count() > 0;
        var finished = cluster.keelfs(command);
        boolean skipsClones =
                cluster.isPrivate()
                        && finished.exitCode() == ExitCode.REFUSED
                        && finished.output().contains("a snapshot or a clone shares the chunks");
        journal.check(
                mayFail || finished.exitCode() == ExitCode.OK || skipsClones,
                "keelfs pack run fails",
                () -> "keelfs " + command + " -> " + finished);
    }

    /** Runs a command, which may fail only under faults. */
    private boolean succeeds(String command) {
        if (calm && faults.count() == 0) {
            cluster.require(command);
            return true;
        }
        return cluster.keelfs(command).exitCode() == 0;
    }

    /** Runs a command whose effect a listing must show at the end, if the command succeeds. */
    private boolean change(
            String subject, String command, String listing, Predicate<String> holds) {
        expectations.remove(subject);
        if (succeeds(command)) {
            expectations.put(subject, new Expectation(listing, holds));
        }
        return expectations.containsKey(subject);
    }

    private static Predicate<String> listed(String word) {
        return Pattern.compile("\\b" + word + "\\b").asPredicate();
    }

    /** Creates a snapshot, and notes what one of its files must contain. */
    public void createSnapshot() {
        String name = "s" + ++nameCount;
        Frozen state =
                volume.freeze(
                        any(volume.slots),
                        () ->
                                change(
                                        name,
                                        "snapshot create " + name,
                                        "snapshot list",
                                        listed(name)));
        if (state != null) {
            String path = ".snapshots/" + name + "/" + state.slot().path;
            snapshots.add(new Snapshot(name, new FrozenFile(path, state, new IntervalLock())));
            volume.frozenFiles.add(snapshots.getLast().file);
        }
    }

    /** Removes one of the snapshots, if there is any. */
    public void removeSnapshot() {
        if (snapshots.isEmpty()) {
            return;
        }
        Snapshot old = snapshots.remove(random.nextInt(snapshots.size()));
        try (Held _ = old.file.readers().lock(true)) {
            volume.frozenFiles.remove(old.file);
        }
        change(old.name, "snapshot remove " + old.name, "snapshot list", listed(old.name).negate());
    }

    private void restoreFile() {
        if (snapshots.isEmpty()) {
            createSnapshot();
            return;
        }
        Snapshot from = any(snapshots);
        Frozen state = from.file.state();
        String path = "restored" + ++nameCount;
        String command =
                "restore /%s --from %s --to /%s".formatted(state.slot().path, from.name, path);
        // It fails if the file did not exist, or if its owner's quota is full.
        if (cluster.keelfs(command).exitCode() == 0) {
            volume.frozenFiles.add(new FrozenFile(path, state, new IntervalLock()));
        }
    }

    /**
     * Backs up the metadata. The last successful backup must remain exactly restorable, however
     * many later ones fail.
     */
    private void backUp() {
        Path file = cluster.files().directory().resolve("backup" + ++nameCount);
        if (volume.freeze(any(volume.slots), () -> backsUpExactly(file)) instanceof Frozen state) {
            backup = new Backup(file, state);
        }
    }

    /**
     * Returns whether an exact backup was made. A full cluster creates no new hold, and the command
     * then warns that its backup is inexact.
     */
    private boolean backsUpExactly(Path file) {
        String command = "metadata backup " + file;
        if (!faults.wasFullSince(0)) {
            return succeeds(command);
        }
        SimulatedCluster.Finished result = cluster.keelfs(command);
        return result.exitCode() == 0 && !result.output().contains("too full to hold");
    }

    private void setQuota() {
        applications.errors().onTightQuota();
        String holder = any(List.of("/", "/d0", "--user 1000"));
        // The limit on files is out of reach, and identifies the command in the listing.
        int files = 1_000_000 + ++nameCount;
        String size = any(List.of("4M", "400M", "100G"));
        change(
                holder,
                "quota set %s --size %s --files %d".formatted(holder, size, files),
                "quota list --json",
                listed(Integer.toString(files)));
    }

    private void drain() {
        if (cluster.nodes().size() > 3) {
            ServerHost node = any(cluster.nodes());
            cluster.keelfs("node drain " + node);
            VirtualTime.sleep(VirtualTime.between(random, S, 20 * S));
            cluster.keelfs("node drain --stop " + node);
        }
    }

    /**
     * Starts a store that reports a false rack and size, and gives replicas some time to move
     * there. The final checks verify that no certificate has two replicas of a chunk.
     */
    private void startLyingStore() {
        SimulatedCluster.Finished list = cluster.keelfs("node list --json");
        List<MatchResult> stores = LISTED_STORE.matcher(list.output()).results().toList();
        if (stores.size() == cluster.nodes().size() && stores.size() < STORES_MAX) {
            MatchResult newest = stores.getLast();
            // A store that is down for long is removed if a newer one has its name, and is refused
            // when it returns.
            cluster.expectError(ServerHost.REMOVED);
            cluster.addLyingStore(newest.group(2), Integer.parseInt(newest.group(1))).start();
            VirtualTime.sleep(VirtualTime.between(random, S, 30 * S));
        }
    }

    /** Checks that the effects of all successful commands have lasted. */
    public void verify() {
        var listings = new TreeMap<String, String>();
        expectations.forEach(
                (subject, expected) -> {
                    String text = listings.computeIfAbsent(expected.listing, cluster::require);
                    journal.check(
                            expected.holds.test(text),
                            "the effect of a command is lost",
                            () ->
                                    "keelfs "
                                            + expected.listing
                                            + " is wrong about "
                                            + subject
                                            + ":\n"
                                            + text);
                });
    }

    /** Whether there is a backup that must restore exactly. */
    public boolean hasBackup() {
        return backup != null;
    }

    /**
     * Destroys the metadata servers, restores the last backup, and checks it.
     *
     * @param reader a host on which the volume is not currently mounted
     */
    public void restoreBackup(MountHost reader) {
        Backup last = Objects.requireNonNull(backup);
        List<String> stores = storeIds();
        for (ServerHost server : cluster.servers()) {
            server.kill();
        }
        String report = cluster.require("metadata restore --accept --unencrypted " + last.file);
        journal.check(!report.contains("not exact"), "the last backup is not exact", () -> report);
        cluster.servers().subList(1, cluster.servers().size()).clear();
        cluster.expectError("runs on an older copy of its database");
        cluster.servers().getFirst().start();
        // The backup may know a store that was removed later, and fsck waits for it.
        for (String id : storeIds()) {
            if (!stores.contains(id)) {
                cluster.require("node remove --force --id " + id);
            }
        }
        if (cluster.isPrivate()) {
            // The owner's device may have seen a newer key than the backup has.
            VirtualTime.sleep(S);
            cluster.require("volume rekey " + SimulatedCluster.VOLUME);
        }
        reader.start();
        UserProcess process = reader.kernel().startProcess();
        volume.readFrozen(process, last.state.slot().path, last.state);
        process.exit();
    }

    private List<String> storeIds() {
        String list = cluster.require("node list --json");
        return LISTED_STORE.matcher(list).results().map(store -> store.group(1)).toList();
    }
}
