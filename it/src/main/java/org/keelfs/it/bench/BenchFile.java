package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * A local file that a benchmark stores and reads back.
 *
 * @param kind of its contents, in words
 */
record BenchFile(String kind, Path path, String sha256) {
    private static final int MIB = 1 << 20;

    static BenchFile random(Path path, int sizeMib) throws IOException {
        var random = new SplittableRandom(1);
        byte[] piece = new byte[MIB];
        try (var out = Files.newOutputStream(path)) {
            for (int i = 0; i < sizeMib; i++) {
                random.nextBytes(piece);
                out.write(piece);
            }
        }
        return new BenchFile("random bytes", path, sha256(path));
    }

    /** The Java files of a checkout. */
    static BenchFile sources(Path path, int sizeMib, Path checkout) throws IOException {
        var files = new ArrayList<Path>();
        for (String module :
                List.of("common", "storage-node", "metadata-server", "fuse-client", "it")) {
            files.addAll(find(checkout.resolve(module).resolve("src"), ".java"));
        }
        return repeat("source code", path, sizeMib, files);
    }

    /** The native libraries of this JDK. */
    static BenchFile programs(Path path, int sizeMib) throws IOException {
        return repeat(
                "programs",
                path,
                sizeMib,
                find(Path.of(System.getProperty("java.home", ""), "lib"), ".so"));
    }

    private static List<Path> find(Path directory, String ending) throws IOException {
        try (Stream<Path> all = Files.walk(directory)) {
            List<Path> found =
                    all.filter(
                                    file ->
                                            file.toString().endsWith(ending)
                                                    && Files.isRegularFile(file))
                            .sorted()
                            .toList();
            if (found.isEmpty()) {
                throw new IOException(directory + " has no files *" + ending);
            }
            return found;
        }
    }

    /** A repetition does not help LZ4, which sees one block of 64 KiB at a time. */
    private static BenchFile repeat(String kind, Path path, int sizeMib, List<Path> files)
            throws IOException {
        try (var out = Files.newOutputStream(path)) {
            long left = (long) sizeMib * MIB;
            for (int i = 0; left > 0; i++) {
                byte[] bytes = Files.readAllBytes(files.get(i % files.size()));
                out.write(bytes, 0, (int) Math.min(bytes.length, left));
                left -= bytes.length;
            }
        }
        return new BenchFile(kind, path, sha256(path));
    }

    /** Throws unless the copy has the contents of this file. */
    void verify(Path copy) throws IOException {
        compare(sha256(copy));
    }

    /** Throws unless the buffers hold the contents of this file. The buffers are consumed. */
    void verify(List<ByteBuffer> copy) throws IOException {
        MessageDigest digest = digest();
        copy.forEach(digest::update);
        compare(HexFormat.of().formatHex(digest.digest()));
    }

    private void compare(String found) throws IOException {
        if (!found.equals(sha256)) {
            throw new IOException(
                    "the copy of the %s has the SHA-256 %s, not %s".formatted(kind, found, sha256));
        }
    }

    private static String sha256(Path file) throws IOException {
        MessageDigest digest = digest();
        var piece = ByteBuffer.allocate(MIB);
        try (var in = FileChannel.open(file)) {
            while (in.read(piece.clear()) >= 0) {
                digest.update(piece.flip());
            }
        }
        return HexFormat.of().formatHex(digest.digest());
    }

    private static MessageDigest digest() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
