package org.keelfs.it.scale;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.keelfs.base.FileTrees;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.Chunks;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.Role;

/**
 * Emulates a large cluster on one host, as Dynamometer does for HDFS. The metadata servers and one
 * mount are real, while lightweight stand-ins ({@link LightNode}, {@link LightSession}) replace the
 * other nodes and mounts. Chunk rows are written directly into the database. Confined to one
 * thread.
 */
final class LargeCluster implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofMinutes(10);
    private static final int DIRECTORY_FILES = 500;
    private static final int RECORD_CHUNKS = 50_000;
    private static final int SESSION_TRANSPORTS = 4;

    final Cluster cluster;
    final LightHosts hosts;
    final List<LightNode> nodes = new ArrayList<>();
    final List<LightSession> sessions = new ArrayList<>();
    private final List<Long> directories = new ArrayList<>();

    /** Adds light nodes to a cluster with one real node and one metadata server. */
    LargeCluster(Cluster cluster, int nodeCount) throws IOException {
        this.cluster = cluster;
        this.hosts = new LightHosts(cluster);
        while (nodes.size() < nodeCount) {
            nodes.add(new LightNode(hosts, nodes.size()));
        }
        Cluster.await(
                TIMEOUT, "the light nodes", () -> nodes.stream().allMatch(node -> node.id() != 0));
        cluster.admin("volume", "set", "main", "--replicas", "3").orThrow();
    }

    private static long inodeOf(Path path) throws IOException {
        return (Long) Files.getAttribute(path, "unix:ino");
    }

    /** Makes empty files for {@link #takeLeases}. */
    void addFiles(int count) throws IOException {
        while (directories.size() * DIRECTORY_FILES < count) {
            Path directory =
                    Files.createDirectories(
                            cluster.mount().resolve("shared/" + directories.size()));
            for (int i = 1; i < DIRECTORY_FILES; i++) {
                Files.createFile(directory.resolve("f" + i));
            }
            directories.add(inodeOf(directory));
        }
    }

    /**
     * Adds chunks while the server is stopped, and starts all servers. The real node leaves.
     *
     * @param inFile so many of them belong to the file "large", and the others to none
     * @param placed sets of a {@link PlacementModel}, which the chunks take in turn
     * @return the id of the last chunk
     */
    long addChunks(int count, int inFile, List<ReplicaSet> placed, int servers) throws IOException {
        cluster.shell("truncate -s %d large; sync large .".formatted((long) inFile << 26), TIMEOUT)
                .orThrow();
        var file = new InodeId(inodeOf(cluster.mount().resolve("large")));
        List.of("mount1", "metadata1").forEach(cluster::stop);
        List<ReplicaSet> sets =
                placed.stream()
                        .map(
                                set ->
                                        new ReplicaSet(
                                                set.nodes().stream()
                                                        .map(
                                                                node ->
                                                                        new NodeId(
                                                                                nodes.get(
                                                                                                node
                                                                                                                .value()
                                                                                                        - 1)
                                                                                        .id()))
                                                        .toList()))
                        .toList();
        long first;
        try (var store =
                RocksStore.open(
                        cluster.data("metadata1").resolve("store"),
                        new StoreBudget(256L << 20, 512L << 20, 1L << 30))) {
            first = store.change(LargeCluster::prepare);
            for (int at = 0; at < count; at += RECORD_CHUNKS) {
                var indexes = IntStream.range(at, Math.min(count, at + RECORD_CHUNKS));
                var _ = store.change(tables -> putChunks(tables, indexes, sets, file, inFile));
            }
            // A checkpoint writes the memtables out, so the server has no log to replay.
            Path copy = cluster.directory().resolve("checkpoint");
            store.checkpoint(copy);
            FileTrees.delete(copy);
        }
        Map<Integer, LongStream.Builder> held = new HashMap<>();
        for (int i = 0; i < count; i++) {
            for (NodeId node : sets.get(i % sets.size()).nodes()) {
                held.computeIfAbsent(node.value(), _ -> LongStream.builder()).add(first + i);
            }
        }
        nodes.forEach(
                node ->
                        node.setChunks(
                                held.getOrDefault(node.id(), LongStream.builder())
                                        .build()
                                        .toArray()));
        cluster.up("--metadata", Integer.toString(servers));
        cluster.stop("node1");
        cluster.admin("node", "remove", "node1", "--force").orThrow();
        return first + count - 1;
    }

    /**
     * Updates the node rows so that no chunk moves to the real node and the daily comparison is not
     * due. Returns the next chunk ID.
     */
    private static long prepare(Tables tables) {
        for (NodeRow node : tables.nodes()) {
            tables.putNode(
                    node.name().equals("node1")
                            ? node.drainedTo(0)
                            : node.withComparison(
                                    new NodeRow.Comparison(false, System.currentTimeMillis())));
        }
        return tables.counter(Counter.CHUNK) + 1;
    }

    private static long putChunks(
            Tables tables, IntStream indexes, List<ReplicaSet> sets, InodeId file, int inFile) {
        long epoch = tables.counter(Counter.EPOCH);
        long last = tables.counter(Counter.CHUNK);
        long live = tables.counter(Counter.LIVE_CHUNKS);
        for (int i : indexes.toArray()) {
            var row =
                    ChunkRow.created(
                            new ChunkId(++last),
                            i < inFile ? file : InodeId.ROOT,
                            i,
                            epoch,
                            LightHosts.randomBytes(60),
                            sets.get(i % sets.size()),
                            0);
            if (i < inFile) {
                Chunks.add(tables, row);
            } else {
                tables.putChunk(row);
            }
            live++;
        }
        tables.putCounter(Counter.CHUNK, last);
        tables.putCounter(Counter.LIVE_CHUNKS, live);
        return last;
    }

    void addSessions(int count) throws IOException {
        List<RpcTransport> transports = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            if (i < SESSION_TRANSPORTS) {
                transports.add(hosts.transport("sessions" + i, Role.CLIENT));
            }
            sessions.add(
                    new LightSession(
                            hosts, transports.get(i % SESSION_TRANSPORTS), "client" + (i + 1)));
        }
    }

    /** The sessions take turns in listing directories, for this many leases at most. */
    void takeLeases(int count) {
        for (int i = 0;
                i < Math.min(count / DIRECTORY_FILES, sessions.size() * directories.size());
                i++) {
            int session = i % sessions.size();
            sessions.get(session)
                    .list(directories.get((session + i / sessions.size()) % directories.size()));
        }
    }

    /** Kills the first node and removes it from the cluster. */
    void loseNode() {
        nodes.removeFirst().kill();
        cluster.admin("node", "remove", LightNode.name(0), "--force").orThrow();
    }

    /** Kills the leader, and waits until the real mount has made a directory. */
    Duration failOver() {
        String leader = cluster.servers().leader();
        long beganNs = System.nanoTime();
        cluster.kill9(leader);
        cluster.shell("mkdir after-%s && sync .".formatted(leader), TIMEOUT).orThrow();
        return Duration.ofNanos(System.nanoTime() - beganNs);
    }

    @Override
    public void close() {
        try (var closing = Executors.newVirtualThreadPerTaskExecutor()) {
            sessions.forEach(each -> closing.execute(each::close));
        }
        hosts.close();
    }
}
