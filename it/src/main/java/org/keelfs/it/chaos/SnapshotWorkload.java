package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * Takes, verifies and deletes snapshots while the other workloads run. The first mount's thread
 * runs all rounds. A command is allowed to fail during node or server faults, but a read of a
 * snapshot must never fail.
 */
final class SnapshotWorkload implements ChaosWorkload {
    /**
     * The number of snapshots to keep. One is deleted for each new one, so that its rows are
     * dropped or move to the older one.
     */
    private static final int KEPT_MAX = 2;

    private static final String PREFIX = "round";

    private static final List<Integer> ALLOWED =
            List.of(ExitCode.OK, ExitCode.FAILURE, ExitCode.IN_USE, ExitCode.UNREACHABLE);

    /**
     * Checks that the snapshot $1 of round $2 shows a single point in time, and prints the
     * checksums of its files. The last line of the log may be a write that no fsync had covered.
     */
    private static final String CHECK =
            """
      set -euo pipefail; trap 'echo "failed: $BASH_COMMAND" >&2' ERR
      cd "$1"; copy=$3; rm -rf "$copy"; mkdir "$copy"
      [ $(cat snapshots/round) = "$2" ]
      cp verified/database* "$copy"
      [ "$(sqlite3 "$copy/database" 'pragma integrity_check; select sum(money) from account' | xargs)" = 'ok 1000' ]
      [ ! -e verified/log ] || head -n -1 verified/log | awk '$2 != ++lines[$1] { print "a gap at " $0 >"/dev/stderr"; exit 1 }'
      find files verified -maxdepth 1 -type f -exec cksum {} + | sort
      """;

    private record Taken(int round, String checksums) {}

    private final Path copy;

    /** By name, the oldest first. */
    private final Map<String, Taken> kept = new LinkedHashMap<>();

    private int takenCount;

    /**
     * @param local a directory outside of the mounts
     */
    SnapshotWorkload(Path local) {
        this.copy = local.resolve("snapshot");
    }

    @Override
    public String name() {
        return "snapshots";
    }

    @Override
    public boolean sharesFiles() {
        return false;
    }

    @Override
    public String directory() {
        return "snapshots";
    }

    /** Each command starts a JVM. */
    @Override
    public Duration pause() {
        return Duration.ofSeconds(10);
    }

    /** No fault has begun, so this snapshot must succeed. */
    @Override
    public void prepare(ChaosWorker worker) {
        take(worker, 0).orThrow();
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        if (worker.mount() != 1) {
            return;
        }
        requireAllowed(worker, take(worker, round));
        if (kept.size() > KEPT_MAX) {
            String victim = List.copyOf(kept.keySet()).get(worker.random().nextInt(KEPT_MAX));
            compare(worker, victim);
            kept.remove(victim);
        }
        // A command that has failed may have left a snapshot too.
        for (String name : names(worker)) {
            if (!kept.containsKey(name)) {
                Shell.Result result = worker.keelfs(List.of("snapshot", "remove", name));
                if (result.exitCode() != ExitCode.NOT_FOUND) {
                    requireAllowed(worker, result);
                }
            }
        }
    }

    /**
     * Takes a snapshot, changes the marker file again, and then reads the snapshot through the
     * other mount.
     */
    private Shell.Result take(ChaosWorker worker, int round) {
        String name = PREFIX + round;
        mark(worker, Integer.toString(round));
        Shell.Result result = worker.keelfs(List.of("snapshot", "create", name));
        mark(worker, "later");
        if (result.exitCode() == ExitCode.OK) {
            kept.put(
                    name,
                    new Taken(
                            round, checksums(worker, worker.otherPath(inSnapshots(name)), round)));
            takenCount++;
        }
        return result;
    }

    private static void mark(ChaosWorker worker, String text) {
        String write = "printf %-9s\\\\n \"$2\" | dd of=\"$1\" conv=notrunc,fsync status=none";
        worker.call("bash", "-c", write, "mark", worker.path("round"), text);
    }

    private static void requireAllowed(ChaosWorker worker, Shell.Result result) {
        if (!ALLOWED.contains(result.exitCode())) {
            throw worker.failure(result.toString());
        }
    }

    private static String inSnapshots(String name) {
        return "../.snapshots/" + name;
    }

    /** The snapshots of this workload. A schedule may have others. */
    private static List<String> names(ChaosWorker worker) {
        return worker.call("ls", worker.path(inSnapshots("")))
                .lines()
                .filter(name -> name.startsWith(PREFIX))
                .toList();
    }

    private String checksums(ChaosWorker worker, String snapshot, int round) {
        return worker.call(
                "bash", "-c", CHECK, "check", snapshot, Integer.toString(round), copy.toString());
    }

    private void compare(ChaosWorker worker, String name) {
        Taken taken = Objects.requireNonNull(kept.get(name));
        String now = checksums(worker, worker.path(inSnapshots(name)), taken.round);
        if (!now.equals(taken.checksums)) {
            throw worker.failure(
                    "the snapshot %s has changed from\n%sto\n%s"
                            .formatted(name, taken.checksums, now));
        }
    }

    /** Verifies the remaining snapshots, and deletes them. */
    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        kept.keySet().forEach(name -> compare(fresh, name));
        names(fresh).forEach(name -> fresh.keelfs(List.of("snapshot", "remove", name)).orThrow());
        Cluster.await(
                ChaosCluster.STEP_TIMEOUT,
                "the end of the deletion of the snapshots",
                () ->
                        !fresh.keelfs(List.of("snapshot", "list", "--json"))
                                .orThrow()
                                .contains('"' + PREFIX));
    }

    @Override
    public String figures(int rounds) {
        return "has taken, checked and deleted " + Plural.of(takenCount, "snapshot");
    }
}
