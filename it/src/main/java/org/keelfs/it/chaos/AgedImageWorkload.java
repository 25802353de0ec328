package org.keelfs.it.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.keelfs.it.cluster.AgedImage;

/**
 * Exercises a disk image whose sectors were all written individually. Each round writes into a
 * clone, and verifies it through the other mount.
 */
final class AgedImageWorkload implements ChaosWorkload {
    /** The smallest file that cp copies by reference. */
    private static final int SECTORS = 4_096;

    private static final int WRITES = 32;

    @Override
    public String name() {
        return "aged";
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(5);
    }

    @Override
    public void prepare(ChaosWorker worker) throws IOException {
        AgedImage.write(Path.of(worker.path("aged")), SECTORS);
    }

    @Override
    public void round(ChaosWorker worker, int round) throws IOException {
        String clone = "aged" + worker.mount();
        worker.call("cp", worker.path("aged"), worker.path(clone));
        AgedImage.overwrite(Path.of(worker.path(clone)), written(round));
        AgedImage.check(Path.of(worker.otherPath(clone)), 0, SECTORS, written(round));
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) throws IOException {
        AgedImage.check(Path.of(fresh.path("aged")), 0, SECTORS, Set.of());
        for (int i = 0; i < rounds.size(); i++) {
            AgedImage.check(
                    Path.of(fresh.path("aged" + (i + 1))), 0, SECTORS, written(rounds.get(i)));
        }
    }

    private static Set<Integer> written(int round) {
        return Set.copyOf(new Random(round).ints(WRITES, 0, SECTORS).boxed().toList());
    }
}
