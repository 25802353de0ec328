package org.keelfs.it.bench;

import static org.keelfs.it.bench.JobSteps.MIB;
import static org.keelfs.it.bench.JobSteps.bytes;
import static org.keelfs.it.bench.JobSteps.parallel;
import static org.keelfs.it.bench.JobSteps.put;
import static org.keelfs.it.bench.JobSteps.rate;
import static org.keelfs.it.bench.JobSteps.require;
import static org.keelfs.it.bench.JobSteps.shell;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Host A writes a dataset, and host B reads it three times in shuffled order, as the training of a
 * model does. Before each pass the kernel drops the pages of the dataset and of a disk cache, as it
 * would have for a dataset that exceeds the memory. The servers keep theirs.
 *
 * @param mib the size of the dataset
 */
record EpochJobs(int mib) {
    private static final int PASSES = 3;
    private static final int SHARD_MIB = 16;
    private static final int THREADS = 4;

    List<BenchLine> lines() {
        return IntStream.rangeClosed(1, PASSES)
                .mapToObj(
                        pass ->
                                new BenchLine(
                                        "epoch" + pass,
                                        "epochs: pass %d over %d MiB"
                                                .formatted(pass, shards() * SHARD_MIB),
                                        "MiB/s",
                                        Duration.ZERO,
                                        target -> prepare(target, pass)))
                .toList();
    }

    private int shards() {
        return Math.ceilDiv(mib, SHARD_MIB);
    }

    private BenchLine.Measurement prepare(BenchTarget target, int pass) {
        if (pass == 1) {
            parallel(
                    THREADS,
                    shards(),
                    i -> put(target.here().resolve("shard" + i), bytes(0, MIB), SHARD_MIB, true));
        }
        return () -> {
            dropPages(target.there());
            // scripts/peers/keelfs puts the caches beside the pid files.
            if (target.pids().orElse(null) instanceof Path pids
                    && Files.exists(pids.resolveSibling("cache"))) {
                dropPages(pids.resolveSibling("cache"));
            }
            var order = new ArrayList<>(IntStream.range(0, shards()).boxed().toList());
            Collections.shuffle(order);
            double result =
                    rate(
                            shards() * SHARD_MIB,
                            () ->
                                    parallel(
                                            THREADS,
                                            shards(),
                                            i ->
                                                    read(
                                                            target.there()
                                                                    .resolve(
                                                                            "shard"
                                                                                    + order.get(
                                                                                            i)))));
            if (pass == PASSES) {
                var _ = shell(target.here(), "rm shard*");
            }
            return result;
        };
    }

    private static void dropPages(Path directory) throws IOException {
        var _ =
                shell(
                        directory,
                        "sync; find . -type f -exec dd if={} iflag=nocache count=0 status=none ';'");
    }

    private static void read(Path shard) throws IOException {
        ByteBuffer piece = ByteBuffer.allocate(MIB);
        try (var file = FileChannel.open(shard)) {
            for (int i = 0; i < SHARD_MIB; i++) {
                require(BenchCluster.readAll(file, piece).equals(bytes(0, MIB)), shard);
            }
        }
    }
}
