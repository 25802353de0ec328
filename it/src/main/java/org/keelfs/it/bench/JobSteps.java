package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/**
 * The building blocks of {@link BenchJobs}. A wrong result from the file system causes an {@link
 * IOException}.
 */
final class JobSteps {
    static final int MIB = 1 << 20;

    /** Not page-aligned, like the buffers of most applications. */
    private static final ByteBuffer RANDOM = randomMib();

    interface Action {
        void run() throws IOException;
    }

    interface NumberedAction {
        void run(int number) throws IOException;
    }

    private JobSteps() {}

    private static ByteBuffer randomMib() {
        var bytes = new byte[MIB];
        ThreadLocalRandom.current().nextBytes(bytes);
        return ByteBuffer.allocateDirect(MIB).put(bytes).flip();
    }

    /** A part of the same random MiB. */
    static ByteBuffer bytes(int from, int length) {
        return RANDOM.slice(from, length);
    }

    static void require(boolean right, Object what) throws IOException {
        if (!right) {
            throw new IOException("wrong: " + what);
        }
    }

    static String shell(Path directory, String script) throws IOException {
        return BenchWorkloads.run(directory, List.of("sh", "-c", script));
    }

    /** Times an action that processes {@code count} items, and returns the items per second. */
    static double rate(int count, Action action) throws IOException {
        return CpuMeter.timed(
                () -> {
                    long beganNs = System.nanoTime();
                    action.run();
                    return DirectoryBench.perSecond(count, beganNs);
                });
    }

    /** Runs the numbers from 0 to {@code count}, exclusive, on some threads. */
    static void parallel(int threads, int count, NumberedAction action) {
        try (var pool = Executors.newFixedThreadPool(threads)) {
            IntStream.range(0, count)
                    .mapToObj(
                            number ->
                                    CompletableFuture.runAsync(
                                            () -> {
                                                try {
                                                    action.run(number);
                                                } catch (IOException e) {
                                                    throw new UncheckedIOException(e);
                                                }
                                            },
                                            pool))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }

    /** Measures while another thread repeats an action, with a pause before each run. */
    static double beside(Action watch, Duration pause, BenchLine.Measurement work) {
        var result = new CompletableFuture<Double>();
        parallel(
                2,
                2,
                thread -> {
                    if (thread == 0) {
                        try {
                            result.complete(work.run());
                        } finally {
                            result.complete(Double.NaN);
                        }
                        return;
                    }
                    for (SharedFiles.pause(pause); !result.isDone(); SharedFiles.pause(pause)) {
                        watch.run();
                    }
                });
        return result.join();
    }

    /** Writes a file that has these bytes so many times. */
    static void put(Path path, ByteBuffer bytes, int times, boolean sync) throws IOException {
        try (var file =
                FileChannel.open(
                        path,
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.TRUNCATE_EXISTING)) {
            for (int i = 0; i < times; i++) {
                require(file.write(bytes.duplicate()) == bytes.remaining(), path);
            }
            if (sync) {
                file.force(true);
            }
        }
    }

    static void requireContents(Path path, ByteBuffer expected) throws IOException {
        require(ByteBuffer.wrap(Files.readAllBytes(path)).equals(expected), path);
    }

    static FileChannel openReadWrite(Path path) throws IOException {
        return FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    /** A connection of sqlite3(1). */
    static final class Sqlite implements AutoCloseable {
        private final Process process;

        Sqlite(Path database) throws IOException {
            process =
                    new ProcessBuilder(
                                    "sqlite3",
                                    "-bail",
                                    "-cmd",
                                    ".timeout 60000",
                                    database.toString())
                            .redirectErrorStream(true)
                            .start();
        }

        /** Runs statements that print one line. */
        void expect(String sql, String line) throws IOException {
            process.outputWriter().append(sql).append('\n').flush();
            String said = process.inputReader().readLine();
            require(line.equals(said), "sqlite3 says " + said);
        }

        void insert() throws IOException {
            expect("insert into t(b) values('" + "x".repeat(100) + "'); select 1;", "1");
        }

        @Override
        public void close() throws IOException {
            process.outputWriter().close();
            var _ = process.onExit().join();
        }
    }
}
