package org.keelfs.metadata.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records how many log records have been synced, in a small file beside the log (decision 0066).
 * RocksDB's recovery stops at a damaged record just as it does at a torn one, so without this count
 * the loss of synced records would go unnoticed.
 *
 * <p>The file is written after each sync, so it never claims more records than the disk has. The
 * file itself is synced only occasionally, so after a power cut it may claim fewer. Confined to the
 * thread that syncs the log.
 */
final class SyncedRecords implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SyncedRecords.class);

    private static final String NAME = "synced-records";

    /** File size: the record count, followed by its CRC-32C. */
    private static final int BYTES = 12;

    /** Time between two syncs of this file. That is about one in a thousand of the log's syncs. */
    private static final long SYNC_INTERVAL_NS = 5_000_000_000L;

    private final FileChannel channel;
    private long syncedNs;

    /** Opens the file for writing. The directory exists. */
    SyncedRecords(Path directory) throws IOException {
        boolean isNew = !Files.exists(directory.resolve(NAME));
        channel =
                FileChannel.open(
                        directory.resolve(NAME),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        if (isNew) {
            try (var names = FileChannel.open(directory, StandardOpenOption.READ)) {
                names.force(true);
            }
        }
        syncedNs = System.nanoTime() - SYNC_INTERVAL_NS;
    }

    /** Returns the count recorded in this directory, or 0 if there is no valid file. */
    static long in(Path directory) throws IOException {
        Path file = directory.resolve(NAME);
        if (!Files.exists(file)) {
            return 0;
        }
        byte[] bytes = Files.readAllBytes(file);
        if (bytes.length == BYTES) {
            var buffer = ByteBuffer.wrap(bytes);
            long records = buffer.getLong();
            if (buffer.getInt() == checksum(records)) {
                return records;
            }
        }
        LOG.warn("{} is damaged; lost records of the metadata log would not be noticed", file);
        return 0;
    }

    private static int checksum(long records) {
        var checksum = new CRC32C();
        checksum.update(ByteBuffer.allocate(Long.BYTES).putLong(records).flip());
        return (int) checksum.getValue();
    }

    /** Records that this many log records are on disk. */
    void onSynced(long records) throws IOException {
        var bytes = ByteBuffer.allocate(BYTES).putLong(records).putInt(checksum(records)).flip();
        while (bytes.hasRemaining()) {
            var _ = channel.write(bytes, bytes.position());
        }
        long nowNs = System.nanoTime();
        if (nowNs - syncedNs >= SYNC_INTERVAL_NS) {
            channel.force(false);
            syncedNs = nowNs;
        }
    }

    @Override
    public void close() throws IOException {
        try (channel) {
            channel.force(false);
        }
    }
}
