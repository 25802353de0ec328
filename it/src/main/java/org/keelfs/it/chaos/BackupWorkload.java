package org.keelfs.it.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * Takes metadata backups, so that chunks are held, copied and released while all other workloads
 * run.
 */
final class BackupWorkload implements ChaosWorkload {
    private static final List<Integer> ALLOWED =
            List.of(ExitCode.FAILURE, ExitCode.IN_USE, ExitCode.UNREACHABLE);

    private final ChaosCommands admin;
    private final Path backups;
    private int made;

    /**
     * @param local a directory outside of the mounts
     */
    BackupWorkload(Cluster cluster, Path local) {
        this.admin = new ChaosCommands(cluster, Map.of());
        this.backups = local.resolve("backups");
    }

    @Override
    public String name() {
        return "backups";
    }

    @Override
    public boolean sharesFiles() {
        return false;
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(30);
    }

    @Override
    public void prepare(ChaosWorker worker) throws IOException {
        Files.createDirectories(backups);
    }

    private Shell.Result backUp() {
        return admin.run(List.of("metadata", "backup", backups.toString(), "--keep", "1"));
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        if (worker.mount() == 1) {
            Shell.Result result = backUp();
            if (result.exitCode() == ExitCode.OK) {
                made++;
            } else if (!ALLOWED.contains(result.exitCode())) {
                throw worker.failure(result.toString());
            }
        }
    }

    /** Takes a final backup, which must succeed without a warning because no fault is active. */
    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        Shell.Result result = backUp();
        if (result.exitCode() != ExitCode.OK || result.errors().contains("not restore exactly")) {
            throw fresh.failure(result.toString());
        }
        admin.require("metadata backup --release");
    }

    @Override
    public String figures(int rounds) {
        return "has made " + Plural.of(made, "backup");
    }
}
