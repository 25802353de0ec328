package org.keelfs.it.chaos;

import java.time.Duration;
import java.util.List;
import org.keelfs.it.cluster.Shell;

/**
 * Fills a directory up to its quota, and empties it again. Checks that the quota is enforced
 * exactly when only one mount writes.
 */
final class QuotaWorkload implements ChaosWorkload {
    private static final int LIMIT_MIB = 4;

    @Override
    public String name() {
        return "quota";
    }

    @Override
    public String directory() {
        return "quota";
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(5);
    }

    @Override
    public void prepare(ChaosWorker worker) {
        worker.keelfs(List.of("quota", "set", "/quota", "--size", LIMIT_MIB + "M")).orThrow();
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        if (worker.mount() != 1) {
            return;
        }
        String file = worker.path("full");
        String fill =
                "yes \"$2\" | LC_ALL=C dd of=\"$1\" bs=1M count=%d iflag=fullblock status=none"
                        .formatted(LIMIT_MIB + 1);
        Shell.Result result = worker.tryCall("bash", "-c", fill, "fill", file, "round " + round);
        if (!result.errors().contains("Disk quota exceeded")) {
            throw worker.failure("the quota has not ended the writes: " + result);
        }
        worker.call("sync", file);
        // All data that the writes accepted must have been stored.
        String compare = "yes \"$2\" | head -c %dM | cmp - \"$1\"".formatted(LIMIT_MIB);
        worker.call("bash", "-c", compare, "compare", worker.otherPath("full"), "round " + round);
        worker.call("rm", file);
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        fresh.expect(
                "0 0",
                "getfattr",
                "--absolute-names",
                "--only-values",
                "-n",
                "system.keelfs.usage",
                fresh.path(""));
    }

    @Override
    public String figures(int rounds) {
        return "has refused the first byte above its limit in each round";
    }
}
