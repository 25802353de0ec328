package org.keelfs.it.bench;

import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.keelfs.it.cluster.Cluster;

/**
 * Keeps a mount busy with two workloads, so that a benchmark can measure write latency. One writes
 * random sectors of a file, each followed by an fsync. The other writes small files without fsync,
 * so that the mount always has dirty data. Thread-safe.
 */
final class BusyMount implements AutoCloseable {
    static final int SECTOR = 4096;
    private static final int FILE_SECTORS = 4096;

    /** Limits each workload to 500 calls per second, because the servers share the same cores. */
    private static final long PAUSE_NS = 2_000_000;

    private final ExecutorService threads = Executors.newFixedThreadPool(2);
    private final List<Future<?>> programs;
    private final AtomicLong longestNs = new AtomicLong();
    private final AtomicLong fsyncs = new AtomicLong();
    private volatile boolean stops;

    /**
     * @param directory does not exist yet
     */
    BusyMount(Path directory) throws IOException {
        Files.createDirectory(directory);
        Path database = Files.write(directory.resolve("database"), new byte[FILE_SECTORS * SECTOR]);
        this.programs =
                List.of(
                        threads.submit(() -> commit(database)),
                        threads.submit(() -> create(directory)));
    }

    /** Writes one sector and calls fsync(2). Returns the nanoseconds of both. */
    static long writeNs(FileChannel file, long sector) throws IOException {
        long beganNs = System.nanoTime();
        if (file.write(ByteBuffer.allocate(SECTOR).putLong(0, beganNs), sector * SECTOR)
                != SECTOR) {
            throw new IOException("a short write");
        }
        file.force(true);
        return System.nanoTime() - beganNs;
    }

    private long commit(Path database) throws IOException {
        var random = new Random(1);
        try (var file = FileChannel.open(database, WRITE)) {
            while (!stops) {
                longestNs.accumulateAndGet(writeNs(file, random.nextInt(FILE_SECTORS)), Math::max);
                fsyncs.incrementAndGet();
                LockSupport.parkNanos(PAUSE_NS);
            }
        }
        return fsyncs.get();
    }

    private long create(Path directory) throws IOException {
        long count = 0;
        while (!stops) {
            Files.write(directory.resolve("f" + count++), new byte[SECTOR]);
            LockSupport.parkNanos(PAUSE_NS);
        }
        return count;
    }

    /** Waits for this many further calls of fsync. */
    void awaitFsyncs(int count) {
        long wanted = fsyncs.get() + count;
        Cluster.await(
                Duration.ofMinutes(2),
                "fsyncs",
                () -> fsyncs.get() >= wanted || programs.stream().anyMatch(Future::isDone));
    }

    /**
     * Returns the longest duration of a write and its fsync since the last call, in milliseconds.
     */
    double takeLongestMs() {
        return longestNs.getAndSet(0) / 1e6;
    }

    /** Throws if a program has failed. */
    @Override
    public void close() {
        stops = true;
        threads.close();
        for (Future<?> program : programs) {
            if (program.state() == Future.State.FAILED) {
                throw new IllegalStateException("a program has failed", program.exceptionNow());
            }
        }
    }
}
