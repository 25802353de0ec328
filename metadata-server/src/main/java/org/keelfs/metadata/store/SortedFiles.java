package org.keelfs.metadata.store;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.rocksdb.Options;
import org.rocksdb.RocksDBException;
import org.rocksdb.SstFileReader;

/**
 * Verifies the SST files of a RocksDB checkpoint. They are hard links, so creating the checkpoint
 * has not read them and would not notice damage.
 */
public final class SortedFiles {
    private SortedFiles() {}

    /**
     * Compares all blocks with their checksums. Changes nothing.
     *
     * @throws IOException that names a damaged file
     */
    public static void verify(Path checkpoint) throws IOException {
        try (var options = new Options();
                DirectoryStream<Path> files = Files.newDirectoryStream(checkpoint, "*.sst")) {
            for (Path file : files) {
                try (var reader = new SstFileReader(options)) {
                    reader.open(file.toString());
                    reader.verifyChecksum();
                } catch (RocksDBException e) {
                    throw new IOException(
                            "%s of its database is damaged (%s)"
                                    .formatted(file.getFileName(), e.getMessage()),
                            e);
                }
            }
        }
    }
}
