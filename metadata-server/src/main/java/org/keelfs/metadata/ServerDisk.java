package org.keelfs.metadata;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.namespace.RevocationRow;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The disk of the database: whether it is mounted, and how full it is. Thread-safe. */
final class ServerDisk {
    private static final Logger LOG = LoggerFactory.getLogger(ServerDisk.class);

    /** The last quarter of the reserve is for removals, and for RocksDB's compactions. */
    private static final int LAST_SHARE = 4;

    private static final Pattern REVOKED = Pattern.compile("(?m)^revoked (\\S+) ([0-9]{1,18})$");

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final FileStore disk;
    private final long totalBytes;
    private final long reserveBytes;

    ServerDisk(MetadataConfig config) throws IOException {
        this.disk = Files.getFileStore(config.dataDir());
        this.totalBytes = disk.getTotalSpace();
        this.reserveBytes = (long) config.storeReserveMib() << 20;
    }

    /** The directory of the database. */
    static Path database(MetadataConfig config) {
        return config.dataDir().resolve("store");
    }

    /** A file outside of the server's directory, which says that this server has had a database. */
    private static Path note(MetadataConfig config) {
        return config.cert().resolveSibling(config.name() + ".started");
    }

    /** Refuses to begin a second database. Changes nothing. */
    static void requireMounted(MetadataConfig config) throws IOException {
        if (Files.exists(note(config)) && !RocksStore.exists(database(config))) {
            throw new IOException(
                    ("%s had a database, but %s has none. Is the disk mounted? If the database is lost,"
                                    + " restore a copy. To begin a new cluster without any file, remove %s")
                            .formatted(config.name(), config.dataDir(), note(config)));
        }
    }

    /**
     * From now on the server refuses to start without its database. The note also has the
     * revocations: a restored database lacks the latest ones until a node is heard.
     *
     * @param revoked for each name the {@link RevocationRow#untilMs}
     */
    static void writeNote(MetadataConfig config, Map<String, Long> revoked) {
        var text = new StringBuilder("This server does not start without its database.\n");
        revoked.forEach((name, ms) -> text.append("revoked %s %s\n".formatted(name, ms)));
        try {
            AtomicFile.write(
                    note(config), text.toString().getBytes(StandardCharsets.UTF_8), "rw-------");
        } catch (IOException e) {
            LOG.warn(
                    "A start without the disk of the database would not be noticed: {}",
                    e.toString());
        }
    }

    /** The revocations of the note. */
    static List<RevocationRow> revocations(MetadataConfig config) throws IOException {
        if (!Files.exists(note(config))) {
            return List.of();
        }
        return REVOKED.matcher(Files.readString(note(config)))
                .results()
                .map(line -> new RevocationRow(line.group(1), Long.parseLong(line.group(2))))
                .toList();
    }

    long totalBytes() {
        return totalBytes;
    }

    /** Free bytes without the reserve. */
    long freeBytes() {
        return Math.max(0, usableBytes() - reserveBytes);
    }

    /** Whether mounts must answer ENOSPC for new names and attributes. */
    boolean isFull() {
        return freeBytes() == 0;
    }

    /**
     * Whether a batch has to wait. A mount has answered most commands already, so a refusal would
     * lose them. The reserve takes what mounts decided before they learned that the disk is full.
     * Commands that the server has answered before must come back in any case.
     */
    boolean holdsBack(SubmitRequest batch) {
        return !batch.getSentAgain()
                && batch.getCommandsList().stream()
                        .anyMatch(
                                c ->
                                        c.hasCreate()
                                                || c.hasLink()
                                                || c.hasSetXattr()
                                                || c.hasClone())
                && usableBytes() < reserveBytes / LAST_SHARE;
    }

    private long usableBytes() {
        try {
            return disk.getUsableSpace();
        } catch (IOException e) {
            limited.say("space", "The disk of the database counts as full: " + e);
            return 0;
        }
    }
}
