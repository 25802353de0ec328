package org.keelfs.metadata.store;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.KnownRelease;
import org.keelfs.schema.MetadataFormat;

/**
 * The format number of the metadata store, as text in a small file beside the database. The file is
 * synced before the database is created, and is checked before the database is opened.
 */
final class StoreFormat {
    private static final String NAME = "format";

    /** RocksDB has this file in every database. */
    private static final String DATABASE = "CURRENT";

    private StoreFormat() {}

    static boolean hasDatabase(Path directory) {
        return Files.exists(directory.resolve(DATABASE));
    }

    /** Refuses a database of an unknown format. Changes nothing. */
    static void check(Path directory) throws IOException {
        if (hasDatabase(directory)) {
            int _ = read(directory);
        }
    }

    private static int read(Path directory) throws IOException {
        Path file = directory.resolve(NAME);
        String text =
                Files.exists(file)
                        ? Files.readString(file, StandardCharsets.ISO_8859_1).strip()
                        : "";
        int format = text.matches("[0-9]{1,9}") ? Integer.parseInt(text) : 0;
        int oldest = KnownRelease.FIRST.metadataFormat();
        if (format < oldest || format > MetadataFormat.NEWEST) {
            throw new StoreException(
                    "the metadata store in %s has %s, and this program reads only the formats %d to %d: use the build of Keelfs that wrote the store"
                            .formatted(
                                    directory,
                                    format == 0 ? "no format number" : "format " + format,
                                    oldest,
                                    MetadataFormat.NEWEST));
        }
        return format;
    }

    /** Keeps the releases out that would misread the rows which this one writes at once. */
    static void beforeOpening(Path directory) throws IOException {
        if (!hasDatabase(directory) || read(directory) < MetadataFormat.PREVIOUS) {
            Files.createDirectories(directory);
            write(directory, MetadataFormat.PREVIOUS);
        }
    }

    static void write(Path directory, int format) throws IOException {
        AtomicFile.write(
                directory.resolve(NAME),
                (format + "\n").getBytes(StandardCharsets.US_ASCII),
                "rw-r--r--");
        AtomicFile.fsync(directory);
    }
}
