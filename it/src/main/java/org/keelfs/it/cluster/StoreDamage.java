package org.keelfs.it.cluster;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.keelfs.cli.host.ConfigFiles;

/** Damages the store of a storage node that does not run, as a bad disk would. */
public final class StoreDamage {
    /**
     * A file whose reads fail, because the kernel returns EIO for addresses that the process has
     * not mapped.
     */
    private static final Path UNREADABLE = Path.of("/proc/self/mem");

    /** The log begins with headers that recovery needs. */
    private static final int FIRST_BYTES = 8_192;

    private StoreDamage() {}

    /**
     * Flips one bit in every so many bytes of the log.
     *
     * @return the number of flipped bits
     */
    public static int flip(Path store, int everyBytes) {
        int flipped = 0;
        try {
            for (Path file : segments(store)) {
                try (var bytes = new RandomAccessFile(file.toFile(), "rw")) {
                    for (long at = FIRST_BYTES; at < bytes.length(); at += everyBytes) {
                        bytes.seek(at);
                        int old = bytes.read();
                        bytes.seek(at);
                        bytes.write(old ^ 0x40);
                        flipped++;
                    }
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return flipped;
    }

    /**
     * Flips one bit so many bytes in front of the last byte of the log that is not zero. The node
     * may run.
     */
    public static void flipBeforeEnd(Path store, int bytes) {
        try {
            Path file = segments(store).getLast();
            byte[] log = Files.readAllBytes(file);
            int end = log.length;
            while (log[end - 1] == 0) {
                end--;
            }
            try (var out = new RandomAccessFile(file.toFile(), "rw")) {
                out.seek(end - bytes);
                out.write(log[end - bytes] ^ 0x40);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** From now on each read of the log fails with an I/O error, except near its end. */
    public static void makeUnreadable(Path store) {
        try {
            List<Path> all = segments(store);
            for (Path file : all.subList(0, all.size() - 1)) {
                Files.delete(file);
                Files.createSymbolicLink(file, UNREADABLE);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Deletes the scrubber's record of when it last read the store, so that it scrubs soon after
     * the node starts.
     */
    public static void scrubSoon(Path store) {
        try {
            Files.deleteIfExists(store.resolve("scrub"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<Path> segments(Path store) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(file -> file.toString().endsWith(".segment")).sorted().toList();
        }
    }

    /** Bytes of the log. */
    public static long logBytes(Path store) {
        try {
            long bytes = 0;
            for (Path file : segments(store)) {
                bytes += Files.size(file);
            }
            return bytes;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A metric that a process of the cluster shows now, or -1 if it does not respond. */
    public static double metric(Cluster cluster, String process, String name) {
        try (var client = HttpClient.newHttpClient()) {
            String port = ConfigFiles.setting(cluster.config(process), "metrics-port");
            var request =
                    HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/metrics"));
            String all = client.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
            return all.lines()
                    .filter(line -> line.startsWith(name))
                    .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                    .sum();
        } catch (IOException _) {
            return -1;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted", e);
        }
    }
}
