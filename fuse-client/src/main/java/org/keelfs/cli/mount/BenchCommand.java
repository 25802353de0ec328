package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.UnitOptions;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs bench}. */
@Command(
        name = "bench",
        footer = "%nExample: keelfs bench /mnt/keelfs",
        description = {
            "Measures a directory, mounted or not, with one thread: sequential throughput, random I/O"
                    + " and metadata operations.",
            "scripts/bench measures more, with several threads."
        })
public final class BenchCommand implements Callable<Integer> {
    private static final int MIB = 1 << 20;
    private static final int PAGE = 4096;

    @Parameters(
            paramLabel = "DIR",
            description = "Directory to work in; the test files are removed afterwards.")
    Path directory = Path.of("");

    @Option(
            names = "--size",
            paramLabel = "SIZE",
            converter = UnitOptions.Mebibytes.class,
            description = "Size of the big file; default: 256M.")
    int sizeMib = 256;

    @Option(
            names = "--files",
            paramLabel = "N",
            defaultValue = "1000",
            description = "Number of small files; default: ${DEFAULT-VALUE}.")
    int files;

    @Option(
            names = "--operations",
            paramLabel = "N",
            defaultValue = "2000",
            description = "Number of 4 KiB operations; default: ${DEFAULT-VALUE}.")
    int operations;

    @Option(
            names = "--seed",
            paramLabel = "SEED",
            defaultValue = "1",
            description = "Seed of contents and offsets; default: ${DEFAULT-VALUE}.")
    long seed;

    /** Held by each operation on the directory. */
    private final ReentrantLock working = new ReentrantLock();

    @Override
    public Integer call() throws IOException {
        if (sizeMib < 1 || files < 1 || operations < 1) {
            throw new CliException(ExitCode.USAGE, "sizes and numbers are at least 1");
        }
        if (!Files.isDirectory(directory)) {
            throw new CliException(ExitCode.NOT_FOUND, "no such directory: " + directory);
        }
        Path work = Files.createTempDirectory(directory, "keelfs-bench-");
        Runtime.getRuntime().addShutdownHook(new Thread(() -> abandon(work)));
        try {
            bigFile(work.resolve("big"));
            smallFiles(work);
        } finally {
            remove(work);
        }
        return ExitCode.OK;
    }

    /** Removes everything after Ctrl-C. Keeps the lock, so that no further operation begins. */
    private void abandon(Path work) {
        working.lock();
        if (Files.exists(work)) {
            try {
                remove(work);
            } catch (IOException e) {
                System.err.println("keelfs bench: could not remove " + work);
            }
        }
    }

    private interface Work {
        void run(int index) throws IOException;
    }

    private void bigFile(Path big) throws IOException {
        byte[] bytes = new byte[MIB];
        var random = new SplittableRandom(seed);
        random.nextBytes(bytes);
        ByteBuffer block = ByteBuffer.allocateDirect(MIB).put(bytes);
        ByteBuffer page = ByteBuffer.allocateDirect(PAGE);
        long pages = (long) sizeMib * (MIB / PAGE);
        try (var file =
                FileChannel.open(
                        big,
                        StandardOpenOption.CREATE_NEW,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            measure(
                    "sequential write 1 MiB, one fsync",
                    sizeMib,
                    MIB,
                    i -> {
                        file.write(block.clear(), (long) i * MIB);
                        if (i == sizeMib - 1) {
                            file.force(false);
                        }
                    });
            measure(
                    "sequential read 1 MiB",
                    sizeMib,
                    MIB,
                    i -> file.read(block.clear(), (long) i * MIB));
            measure(
                    "random read 4 KiB",
                    operations,
                    PAGE,
                    _ -> file.read(page.clear(), random.nextLong(pages) * PAGE));
            measure(
                    "random write 4 KiB, fsync each",
                    operations,
                    PAGE,
                    _ -> {
                        file.write(page.clear(), random.nextLong(pages) * PAGE);
                        file.force(false);
                    });
        }
    }

    private void smallFiles(Path work) throws IOException {
        byte[] content = new byte[PAGE];
        measure("create 4 KiB files", files, 0, i -> Files.write(work.resolve("f" + i), content));
        measure("stat 4 KiB files", files, 0, i -> Files.size(work.resolve("f" + i)));
        measure("read 4 KiB files", files, 0, i -> Files.readAllBytes(work.resolve("f" + i)));
        measure("unlink 4 KiB files", files, 0, i -> Files.delete(work.resolve("f" + i)));
    }

    private void measure(String what, int count, int bytesEach, Work work) throws IOException {
        long startNs = System.nanoTime();
        for (int i = 0; i < count; i++) {
            working.lock();
            try {
                work.run(i);
            } finally {
                working.unlock();
            }
        }
        double seconds = Math.max(System.nanoTime() - startNs, 1) / 1e9;
        String throughput =
                bytesEach == 0
                        ? ""
                        : String.format("%10.1f MB/s", (double) count * bytesEach / seconds / 1e6);
        System.out.printf("%-38s %10.0f ops/s%s%n", what, count / seconds, throughput);
    }

    private void remove(Path work) throws IOException {
        working.lock();
        try (Stream<Path> all = Files.walk(work)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } finally {
            working.unlock();
        }
    }
}
