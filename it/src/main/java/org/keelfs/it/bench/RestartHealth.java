package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import org.keelfs.it.cluster.Shell;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;

/**
 * Measures how soon a restarted metadata server knows the health of many chunks, for scripts/scale:
 * {@code RestartHealth SCRIPTS DIR REPLICAS CHUNKS}.
 *
 * <p>The rows of the chunks are written straight into the database, so they have no files and no
 * sectors. The storage nodes run all the time.
 */
public final class RestartHealth {
    /** Chunks of one record. */
    private static final int RECORD_CHUNKS = 1_000;

    private static final int WRAPPED_KEY_BYTES = 60;
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    /** The command waits for the nodes, and then some time for the first count. */
    private static final String AWAIT_HEALTH =
            """
        until out=$("$SCRIPTS/keelfs" status --dir . --wait-nodes $NODES --timeout 60) || exit
            [[ $out != *"being counted"* ]]; do :; done
        echo "$out"
        """;

    private static final String KILL_SERVER =
            """
        pid=$(cat pid/metadata1.pid)
        kill -KILL $pid
        while grep -qsF "$PWD/conf/" /proc/$pid/cmdline; do sleep 0.1; done""";

    private final Path cluster;
    private final Map<String, String> variables;

    private RestartHealth(String scripts, Path cluster, String nodes) {
        this.cluster = cluster;
        this.variables = Map.of("SCRIPTS", scripts, "NODES", nodes);
    }

    public static void main(String[] args) throws IOException {
        var run = new RestartHealth(args[0], Files.createDirectories(Path.of(args[1])), args[2]);
        long chunks = Long.parseLong(args[3]);
        var _ = run.start();
        var _ = run.shell(KILL_SERVER);
        run.fill(chunks);
        long beganNs = System.nanoTime();
        String status = run.start();
        System.out.printf(
                Locale.ROOT,
                "%s%nHealth of %,d chunks known %.1f s after the start of the metadata server.%n",
                status.strip(),
                chunks,
                (System.nanoTime() - beganNs) / 1e9);
    }

    /** Starts the parts that do not run. Returns the status when the chunks are counted. */
    private String start() {
        var _ = shell("\"$SCRIPTS/up\" --dir \"$PWD\" --nodes $NODES --replicas $NODES");
        return shell(AWAIT_HEALTH);
    }

    private String shell(String script) {
        return Shell.bash(cluster, variables, script, TIMEOUT).orThrow();
    }

    private void fill(long chunks) {
        try (var store =
                RocksStore.open(cluster.resolve("data/metadata1/store"), StoreBudget.SMALL)) {
            for (long left = chunks; left > 0; left -= RECORD_CHUNKS) {
                long count = Math.min(left, RECORD_CHUNKS);
                var _ = store.change(tables -> addChunks(tables, count));
            }
            store.sync();
        }
    }

    private static long addChunks(Tables tables, long count) {
        var nodes = new ReplicaSet(tables.nodes().stream().map(NodeRow::id).toList());
        long last = tables.counter(Counter.CHUNK);
        long epoch = tables.counter(Counter.EPOCH);
        for (long id = last + 1; id <= last + count; id++) {
            tables.putChunk(
                    ChunkRow.created(
                            new ChunkId(id),
                            InodeId.ROOT,
                            id,
                            epoch,
                            new byte[WRAPPED_KEY_BYTES],
                            nodes,
                            0));
        }
        tables.addTo(Counter.CHUNK, count);
        tables.addTo(Counter.LIVE_CHUNKS, count);
        return count;
    }
}
