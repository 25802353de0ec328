package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.report.ClusterHealth;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Programs on two mounts that check their bytes, and measure each call. */
final class TimedPrograms {
    /** The rule for a minority that is slow, hung or full. */
    static final Duration CALL_MAX = Duration.ofSeconds(10);

    private static final Logger LOG = LoggerFactory.getLogger(TimedPrograms.class);
    private static final int BLOCK = 4_096;
    private static final int MIB = 1 << 20;
    private static final int FILE_MIB = 16;

    private final Cluster cluster;
    private final AtomicLong seeds = new AtomicLong();
    private final Map<String, Long> longestMs = new ConcurrentSkipListMap<>();

    private interface ProgramCall<T> {
        T call() throws IOException;
    }

    TimedPrograms(Cluster cluster) {
        this.cluster = cluster;
        cluster.shell(
                        "for f in db turns; do head -c %dM /dev/urandom >$f; sync $f; done"
                                .formatted(FILE_MIB),
                        Duration.ofMinutes(1))
                .orThrow();
    }

    /** Runs the programs for this time. Fails if a call does, or takes longer than the limit. */
    void run(String scene, Duration time, Duration limit, boolean newFiles) {
        longestMs.clear();
        long endNs = System.nanoTime() + time.toNanos();
        var programs = new ArrayList<ProgramCall<?>>();
        programs.add(() -> writeAndRead("db", BLOCK, 1, 1));
        programs.add(() -> writeAndRead("turns", MIB, 1, 2));
        if (newFiles) {
            programs.add(() -> writeAndRead("new" + seeds.incrementAndGet(), BLOCK, 2, 1));
        }
        try (var threads = Executors.newCachedThreadPool()) {
            programs.stream()
                    .map(
                            program ->
                                    CompletableFuture.runAsync(
                                            () -> repeat(program, endNs), threads))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        String figures = scene + ": the longest calls took, in ms, " + longestMs;
        LOG.warn("{}", figures);
        assertTrue(Collections.max(longestMs.values()) <= limit.toMillis(), figures);
    }

    private static void repeat(ProgramCall<?> program, long endNs) {
        try {
            while (System.nanoTime() - endNs < 0) {
                var _ = program.call();
                LockSupport.parkNanos(100_000_000);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean writeAndRead(String name, int length, int writer, int reader)
            throws IOException {
        var random = new Random(seeds.incrementAndGet());
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        long at = (long) random.nextInt(FILE_MIB * MIB / length) * length;
        try (var out =
                timed(
                        "open",
                        () ->
                                FileChannel.open(
                                        cluster.mount(writer).resolve(name),
                                        StandardOpenOption.CREATE,
                                        StandardOpenOption.WRITE))) {
            assertEquals(
                    length,
                    this.<Integer>timed("write", () -> out.write(ByteBuffer.wrap(bytes), at)));
            var _ =
                    timed(
                            "fsync",
                            () -> {
                                out.force(true);
                                return true;
                            });
        }
        var read = ByteBuffer.allocate(length);
        try (var in = timed("open", () -> FileChannel.open(cluster.mount(reader).resolve(name)))) {
            var _ = timed("read", () -> in.read(read, at));
        }
        assertArrayEquals(bytes, read.array(), name + " at " + at);
        return true;
    }

    private <T> T timed(String kind, ProgramCall<T> call) throws IOException {
        long beganNs = System.nanoTime();
        T result = call.call();
        longestMs.merge(kind, (System.nanoTime() - beganNs) / 1_000_000, Math::max);
        return result;
    }

    /** Waits until no replica and no member is behind. */
    void awaitCaughtUp() {
        cluster.servers().awaitCaughtUp();
        Cluster.await(
                Duration.ofMinutes(3),
                "all replicas",
                () -> new ClusterHealth(cluster.servers().status()).isReplicated());
    }
}
