package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.SplittableRandom;
import org.keelfs.it.cluster.FarNetwork;

/**
 * The workloads of {@link NetworkBench}. A target's {@code here} is at the far end of the link, and
 * its {@code there} is local to the servers.
 */
final class NetworkWorkloads {
    private static final int MIB = 1 << 20;
    private static final int SMALL_BYTES = 4096;

    /** Bounds the space that the replicas take. */
    private static final int FILE_MIB_MAX = 256;

    /** The unit of work of the warm-up. */
    private static final int WARM_UP_MIB = 8;

    private static final Duration WARM_UP_SMALL_FILES = Duration.ofMillis(200);

    /** Moves a file, and returns the seconds. */
    interface SizedTransfer {
        double run(int mib) throws IOException;
    }

    /**
     * @param sentPerByte the bytes on the line for each byte of the file
     */
    record LargeWrite(double mibPerSecond, double sentPerByte) {}

    private final FarNetwork network;
    private final ByteBuffer piece = ByteBuffer.allocateDirect(MIB);
    private final ByteBuffer received = ByteBuffer.allocateDirect(MIB);
    private int names;

    NetworkWorkloads(FarNetwork network) {
        this.network = network;
        byte[] bytes = new byte[MIB];
        new SplittableRandom(1).nextBytes(bytes);
        piece.put(bytes);
    }

    /**
     * Finds the size of a file that takes about this time. The trials also let a mount adapt to its
     * line.
     */
    static int mibFor(Duration time, SizedTransfer transfer) throws IOException {
        double wanted = time.toMillis() / 1e3;
        for (int mib = 1; ; mib *= 2) {
            double seconds = transfer.run(mib);
            if (seconds >= wanted / 4 || mib >= FILE_MIB_MAX / 4) {
                return Math.clamp(Math.round(mib * wanted / seconds), 1, FILE_MIB_MAX);
            }
        }
    }

    void warmUp(BenchTarget target) {
        try {
            double _ = trialWrite(target, WARM_UP_MIB);
            double _ = coldRead(target, WARM_UP_MIB);
            double _ = smallFiles(target, WARM_UP_SMALL_FILES);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the seconds. */
    double trialWrite(BenchTarget target, int mib) throws IOException {
        Path file = target.here().resolve(newName());
        double seconds = write(file, mib);
        Files.delete(file);
        return seconds;
    }

    /** Writes a new file with a final fsync, and verifies it at the other mount. */
    LargeWrite largeWrite(BenchTarget target, int mib, Duration quiet) throws IOException {
        String name = newName();
        network.awaitQuiet(quiet);
        long before = network.bytesSent();
        double seconds = write(target.here().resolve(name), mib);
        network.awaitQuiet(quiet);
        long sent = network.bytesSent() - before;
        double _ = read(target.there().resolve(name), mib);
        Files.delete(target.there().resolve(name));
        return new LargeWrite(mib / seconds, (double) sent / mib / MIB);
    }

    /** Reads a new file of the other mount, and returns the seconds. */
    double coldRead(BenchTarget target, int mib) throws IOException {
        String name = newName();
        double _ = write(target.there().resolve(name), mib);
        double seconds = read(target.here().resolve(name), mib);
        Files.delete(target.there().resolve(name));
        return seconds;
    }

    /** Makes small files, each with an fsync. Returns the files per second. */
    double smallFiles(BenchTarget target, Duration time) throws IOException {
        Path directory = Files.createDirectory(target.here().resolve(newName()));
        long beganNs = System.nanoTime();
        int made = 0;
        while (System.nanoTime() - beganNs < time.toNanos()) {
            try (FileChannel out = create(directory.resolve("f" + made))) {
                writeAll(out, piece(made++).limit(SMALL_BYTES));
                out.force(true);
            }
        }
        return DirectoryBench.perSecond(made, beganNs);
    }

    private double write(Path file, int mib) throws IOException {
        long beganNs = System.nanoTime();
        try (FileChannel out = create(file)) {
            for (int i = 0; i < mib; i++) {
                writeAll(out, piece(i));
            }
            out.force(true);
        }
        return BenchCluster.secondsSince(beganNs);
    }

    private double read(Path file, int mib) throws IOException {
        long beganNs = System.nanoTime();
        try (var in = FileChannel.open(file)) {
            for (int i = 0; i < mib; i++) {
                if (!BenchCluster.readAll(in, received).equals(piece(i))) {
                    throw new IOException("MiB " + i + " of " + file + " is wrong");
                }
            }
        }
        return BenchCluster.secondsSince(beganNs);
    }

    private static FileChannel create(Path file) throws IOException {
        return FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    }

    private static void writeAll(FileChannel out, ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            int _ = out.write(bytes);
        }
    }

    private ByteBuffer piece(int number) {
        return piece.clear().putInt(0, number);
    }

    private String newName() {
        return "n" + names++;
    }
}
