package org.keelfs.metadata;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.keelfs.base.AtomicFile;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.schema.RevocationRow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A marker file outside the server's data directory, which records that this server has had a
 * database. It prevents the server from creating a new, empty database when the disk with the real
 * one is not mounted. The file also holds a copy of the certificate revocations.
 */
final class StartNote {
    private static final Logger LOG = LoggerFactory.getLogger(StartNote.class);

    private static final Pattern REVOKED = Pattern.compile("(?m)^revoked (\\S+) ([0-9]{1,18})$");

    private StartNote() {}

    /** The directory of the database. */
    static Path database(MetadataConfig config) {
        return config.dataDir().resolve("store");
    }

    private static Path note(MetadataConfig config) {
        return config.cert().resolveSibling(config.name() + ".started");
    }

    /**
     * Throws if the server has had a database that is now missing, so that it does not create a
     * second one. Changes nothing.
     */
    static void requireMounted(MetadataConfig config) throws IOException {
        if (Files.exists(note(config)) && !RocksStore.exists(database(config))) {
            throw new IOException(
                    ("%s had a database, but %s has none. Is the disk mounted? If the database is lost,"
                                    + " restore a copy. To begin a new cluster without any file, remove %s")
                            .formatted(config.name(), config.dataDir(), note(config)));
        }
    }

    /**
     * Makes the transport reject revoked certificates, and writes the marker file, so that from now
     * on the server refuses to start without its database. The revocations are stored in the file
     * because a restored database lacks the latest ones until a node has contacted the server.
     *
     * @param revoked for each name the {@link RevocationRow#untilMs}
     */
    static synchronized void refuse(
            MetadataConfig config, RpcTransport transport, Map<String, Long> revoked) {
        // Merge, because both the leader's term and the follower code of this server call this,
        // and either may be out of date.
        Map<String, Long> all = new TreeMap<>(revoked);
        try {
            revocations(config).forEach(row -> all.merge(row.name(), row.untilMs(), Math::max));
        } catch (IOException e) {
            LOG.warn("The earlier revocations cannot be read: {}", e.toString());
        }
        transport.revoke(all);
        write(config, all);
    }

    private static void write(MetadataConfig config, Map<String, Long> revoked) {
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

    /** The revocations stored in the marker file. */
    static List<RevocationRow> revocations(MetadataConfig config) throws IOException {
        if (!Files.exists(note(config))) {
            return List.of();
        }
        return REVOKED.matcher(Files.readString(note(config)))
                .results()
                .map(line -> new RevocationRow(line.group(1), Long.parseLong(line.group(2))))
                .toList();
    }
}
