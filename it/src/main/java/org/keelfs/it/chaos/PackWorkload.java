package org.keelfs.it.chaos;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Shell;

/**
 * Converts the files of the other workloads to erasure-coded chunks (packs) while they are in use.
 * Those workloads verify the data. A packing run is allowed to fail during node or server faults.
 */
final class PackWorkload implements ChaosWorkload {
    /** The code 2+2 survives the loss of a rack, and leaves a node free for a rebuild. */
    private static final String RULE =
            "pack rule / --after 0s --parity 2+2 --lz4 --min-size 64K --dedup --volume ";

    /** The number of nodes that a complete pack needs. */
    static final int FRAGMENTS = 4;

    private static final List<Integer> ALLOWED =
            List.of(ExitCode.OK, ExitCode.FAILURE, ExitCode.UNREACHABLE);

    private final AtomicLong packedChunks = new AtomicLong();
    private final Duration pause;

    /** Each run starts a JVM, so the pause after it takes seconds. */
    PackWorkload(Duration pause) {
        this.pause = pause;
    }

    @Override
    public String name() {
        return "packer";
    }

    @Override
    public boolean sharesFiles() {
        return false;
    }

    @Override
    public Duration pause() {
        return pause;
    }

    @Override
    public void prepare(ChaosWorker worker) {
        worker.keelfs(List.of((RULE + worker.volume()).split(" "))).orThrow();
    }

    @Override
    public void round(ChaosWorker worker, int round) throws IOException {
        if (worker.mount() == 1) {
            pack(worker, ALLOWED);
        }
    }

    private void pack(ChaosWorker worker, List<Integer> allowed) throws IOException {
        Shell.Result result =
                worker.keelfs(List.of("pack", "run", "--json", "--volume", worker.volume()));
        if (!allowed.contains(result.exitCode())) {
            throw worker.failure(result.toString());
        }
        packedChunks.addAndGet(
                new ObjectMapper().readTree(result.output()).path("packedChunks").asLong());
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) throws IOException {
        // No fault is active, so this run must succeed. The other workloads read the packs.
        pack(fresh, List.of(ExitCode.OK));
        if (packedChunks.get() == 0) {
            throw fresh.failure("no chunk was packed");
        }
    }

    @Override
    public String figures(int rounds) {
        return "has packed " + Plural.of(packedChunks.get(), "chunk");
    }
}
