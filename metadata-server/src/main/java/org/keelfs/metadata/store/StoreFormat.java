package org.keelfs.metadata.store;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.keelfs.base.AtomicFile;
import org.keelfs.schema.MetadataFormat;

/**
 * The format number of the metadata store, as text in a small file beside the database. The file is
 * synced before the database is created, and is checked before the database is opened.
 */
final class StoreFormat {
    private static final List<String> KNOWN =
            IntStream.rangeClosed(MetadataFormat.PREVIOUS, MetadataFormat.NEWEST)
                    .mapToObj(Integer::toString)
                    .toList();

    private static final String NAME = "format";

    /** RocksDB has this file in every database. */
    private static final String DATABASE = "CURRENT";

    private StoreFormat() {}

    static boolean hasDatabase(Path directory) {
        return Files.exists(directory.resolve(DATABASE));
    }

    /** Refuses a database of another format. Changes nothing. */
    static void check(Path directory) throws IOException {
        if (!hasDatabase(directory)) {
            return;
        }
        Path file = directory.resolve(NAME);
        String found =
                Files.exists(file)
                        ? Files.readString(file, StandardCharsets.ISO_8859_1).strip()
                        : "";
        if (!KNOWN.contains(found)) {
            throw new StoreException(
                    "the metadata store in "
                            + directory
                            + (found.matches("[0-9]{1,9}")
                                    ? " has format " + found
                                    : " has no format number")
                            + ", and this program reads only the formats "
                            + MetadataFormat.PREVIOUS
                            + " to "
                            + MetadataFormat.NEWEST
                            + (found.equals(Integer.toString(MetadataFormat.PREVIOUS - 1))
                                    ? ": run release 0.2.0 on all metadata servers first"
                                    : ": use the build of Keelfs that wrote the store"));
        }
    }

    /** Writes the file if the directory has no database yet. */
    static void maybeCreate(Path directory) throws IOException {
        if (hasDatabase(directory)) {
            return;
        }
        Files.createDirectories(directory);
        write(directory, MetadataFormat.PREVIOUS);
    }

    static void write(Path directory, int format) throws IOException {
        AtomicFile.write(
                directory.resolve(NAME),
                (format + "\n").getBytes(StandardCharsets.US_ASCII),
                "rw-r--r--");
        AtomicFile.fsync(directory);
    }
}
