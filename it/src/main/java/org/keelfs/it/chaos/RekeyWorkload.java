package org.keelfs.it.chaos;

import java.time.Duration;
import java.util.List;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Shell;

/**
 * Rotates the keys of a private volume while its mounts write. The command is allowed to fail
 * during server faults.
 */
final class RekeyWorkload implements ChaosWorkload {
    private static final List<Integer> ALLOWED = List.of(ExitCode.FAILURE, ExitCode.UNREACHABLE);

    /** A volume has 500 generations of keys, and a failed command may use one too. */
    private static final int ROUNDS_MAX = 400;

    private int keys;

    @Override
    public String name() {
        return "rekey";
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(30);
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        if (worker.mount() != 1 || round > ROUNDS_MAX) {
            return;
        }
        Shell.Result result = worker.keelfs(List.of("volume", "rekey", worker.volume()));
        if (result.exitCode() == ExitCode.OK) {
            keys++;
        } else if (!ALLOWED.contains(result.exitCode())) {
            throw worker.failure(result.toString());
        }
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        // No fault is active, so this must succeed. The other workloads read the data encrypted
        // under each key.
        fresh.keelfs(List.of("volume", "rekey", fresh.volume())).orThrow();
    }

    @Override
    public String figures(int rounds) {
        return "has made " + Plural.of(keys, "new key");
    }
}
