package org.keelfs.it.cluster;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;

/**
 * Writes and verifies files that are fragmented as a database or a virtual machine leaves them: no
 * two adjacent sectors were written together. Each sector contains its number within its chunk.
 */
public final class AgedImage {
    /** Sectors of a chunk of the default size. */
    public static final int CHUNK_SECTORS = 16_384;

    private static final int SECTOR = 4_096;

    private AgedImage() {}

    private static ByteBuffer sector(int number, boolean overwritten) {
        return ByteBuffer.allocate(SECTOR)
                .putInt(0, number % CHUNK_SECTORS)
                .putInt(SECTOR - Integer.BYTES, overwritten ? 2 : 1);
    }

    /** Creates such a file. */
    public static void write(Path file, int sectors) throws IOException {
        try (var out =
                FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            for (int first = 1; first >= 0; first--) {
                for (int at = first; at < sectors; at += 2) {
                    int _ = out.write(sector(at, false), (long) at * SECTOR);
                }
                out.force(false);
            }
        }
    }

    /** Gives these sectors other bytes, with one fsync. */
    public static void overwrite(Path file, Set<Integer> sectors) throws IOException {
        try (var out = FileChannel.open(file, StandardOpenOption.WRITE)) {
            for (int at : sectors) {
                int _ = out.write(sector(at, true), (long) at * SECTOR);
            }
            out.force(false);
        }
    }

    /** Compares the sectors [first, end). Throws an AssertionError if one differs. */
    public static void check(Path file, int first, int end, Set<Integer> overwritten)
            throws IOException {
        try (var in = FileChannel.open(file)) {
            var bytes = ByteBuffer.allocate(SECTOR);
            for (int at = first; at < end; at++) {
                int _ = in.read(bytes.clear(), (long) at * SECTOR);
                if (!bytes.flip().equals(sector(at, overwritten.contains(at)))) {
                    throw new AssertionError(
                            "sector %d of %s is not what was written".formatted(at, file));
                }
            }
        }
    }
}
