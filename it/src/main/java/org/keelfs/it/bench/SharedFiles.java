package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;

/**
 * Workloads in which one mount uses small files that another mount has just written. Each returns a
 * rate, or NaN if the directory entries or data that it saw differ from what was written.
 */
final class SharedFiles {
    private static final int DIRECTORIES = 5;
    private static final int FILES = 100;
    private static final int BYTES = 4096;
    private static final int APPENDS = 200;
    private static final int LINES = 5_000;
    private static final int LARGE_MIB = 128;

    private final Path here;
    private final Path there;

    SharedFiles(BenchTarget target) {
        this.here = target.here().resolve("shared");
        this.there = target.there().resolve("shared");
    }

    private byte[] make() throws IOException {
        DirectoryBench.removeAll(here);
        var content = new byte[BYTES];
        ThreadLocalRandom.current().nextBytes(content);
        for (int i = 0; i < DIRECTORIES; i++) {
            Files.createDirectories(here.resolve("d" + i));
        }
        for (Path file : files(here)) {
            Files.write(file, content);
        }
        return content;
    }

    private static List<Path> files(Path in) {
        var files = new ArrayList<Path>();
        for (int i = 0; i < DIRECTORIES * FILES; i++) {
            files.add(in.resolve("d" + i / FILES).resolve("f" + i));
        }
        return files;
    }

    /** Writes the files. The measurement reads them at the other mount. */
    BenchLine.Measurement prepareRead() throws IOException {
        byte[] content = make();
        return () -> read(content);
    }

    private double read(byte[] content) throws IOException {
        boolean right = true;
        long start = System.nanoTime();
        for (Path file : files(there)) {
            right &= Arrays.equals(Files.readAllBytes(file), content);
        }
        return rate(DIRECTORIES * FILES, start, right);
    }

    static void pause(Duration pause) {
        long untilNs = System.nanoTime() + pause.toNanos();
        while (untilNs - System.nanoTime() > 0) {
            LockSupport.parkNanos(untilNs - System.nanoTime());
        }
    }

    /** Makes files, and reads and removes them at the other mount. Returns how many. */
    double live(int rounds) throws IOException {
        boolean right = true;
        for (int i = 0; i < rounds; i++) {
            right &= !Double.isNaN(read(make()));
            DirectoryBench.removeAll(there);
        }
        return right ? rounds * DIRECTORIES * FILES : Double.NaN;
    }

    /** MiB a second. The writer has closed the file without fsync. */
    double readLarge() throws IOException {
        Path file = Files.createTempFile(Files.createDirectories(here), "large", "");
        var block = ByteBuffer.allocateDirect(1 << 20);
        try (var out = FileChannel.open(file, StandardOpenOption.WRITE)) {
            for (int i = 0; i < LARGE_MIB; i++) {
                out.write(block.clear().putInt(0, i));
            }
        }
        boolean right = true;
        long start = System.nanoTime();
        try (var in = FileChannel.open(there.resolve(file.getFileName()))) {
            for (int i = 0; i < LARGE_MIB; i++) {
                right &= in.read(block.clear()) == block.capacity() && block.getInt(0) == i;
            }
            return rate(LARGE_MIB, start, right);
        } finally {
            Files.delete(file);
        }
    }

    double list() throws IOException {
        make();
        var found = new ArrayList<Long>();
        long start = System.nanoTime();
        Files.walkFileTree(
                there,
                new SimpleFileVisitor<>() {
                    @Override
                    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                        found.add(attributes.size());
                        return FileVisitResult.CONTINUE;
                    }
                });
        boolean right = found.stream().filter(size -> size == BYTES).count() == DIRECTORIES * FILES;
        return rate(DIRECTORIES * FILES, start, right);
    }

    double overwrite() throws IOException {
        byte[] content = make();
        Arrays.fill(content, (byte) 1);
        long start = System.nanoTime();
        for (Path file : files(there)) {
            Files.write(file, content);
        }
        double rate = rate(DIRECTORIES * FILES, start, true);
        boolean right = Arrays.equals(Files.readAllBytes(files(here).getLast()), content);
        return right ? rate : Double.NaN;
    }

    double append() throws IOException {
        Path log = newLog();
        double rate;
        try (var first = appending(log);
                var second = appending(there.resolve(log.getFileName()))) {
            long start = System.nanoTime();
            for (int i = 0; i < APPENDS; i++) {
                (i % 2 == 0 ? first : second)
                        .write(ByteBuffer.wrap((i + "\n").getBytes(StandardCharsets.US_ASCII)));
            }
            rate = rate(APPENDS, start, true);
        }
        List<String> lines = Files.readAllLines(log);
        boolean right = lines.size() == APPENDS && lines.getLast().equals("" + (APPENDS - 1));
        return right ? rate : Double.NaN;
    }

    /** Both mounts append to one log as fast as they can, at most until the deadline. */
    double appendAtOnce(long untilNs) throws IOException {
        Path log = newLog();
        long start = System.nanoTime();
        var other =
                CompletableFuture.supplyAsync(
                        () -> appendLines(there.resolve(log.getFileName()), untilNs));
        int lines = appendLines(log, untilNs) + other.join();
        double rate = rate(lines, start, true);
        return Files.readAllLines(log).size() == lines ? rate : Double.NaN;
    }

    /** A new name each time: some systems show a removed file for a while. */
    private Path newLog() throws IOException {
        return Files.createTempFile(Files.createDirectories(here), "log", "");
    }

    private static int appendLines(Path log, long untilNs) {
        try (var out = appending(log)) {
            int lines = 0;
            for (; lines < LINES && untilNs - System.nanoTime() > 0; lines++) {
                out.write(StandardCharsets.US_ASCII.encode(lines + "\n"));
            }
            return lines;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static FileChannel appending(Path file) throws IOException {
        return FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    private static double rate(int count, long sinceNs, boolean right) {
        return right ? DirectoryBench.perSecond(count, sinceNs) : Double.NaN;
    }
}
