package org.keelfs.it.cluster;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.rocksdb.RocksDBException;

/**
 * Observes and controls the metadata servers of a {@link Cluster} as a group. This class queries
 * each server directly, so that the results do not depend on how commands find the leader. Use
 * {@link Cluster} to kill, pause or stop a server by name. Used by one thread at a time.
 */
public final class MetadataServers {
    /** An election takes seconds. The rest is for starts of JVMs on a busy host. */
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    /** A paused server costs each search for the leader this time. */
    private static final long CALL_TIMEOUT_MS = 1_500;

    /** The leader hears from each follower several times in this time. */
    private static final long UNRESPONSIVE_MS = 1_000;

    private final Cluster cluster;
    private final int count;

    /**
     * The servers' network namespaces, or null if all servers run in the network of this process.
     */
    private final @Nullable ServerHosts hosts;

    private @Nullable RpcTransport transport;

    /** A server that accepts requests. */
    private record Leader(String name, FindLeaderReply view) {}

    MetadataServers(Cluster cluster, int count, @Nullable ServerHosts hosts) {
        this.cluster = cluster;
        this.hosts = hosts;
        this.count = count;
    }

    /** Returns the options of {@code up} for the servers. Later starts keep the members. */
    List<String> beforeUp() {
        if (hosts != null) {
            hosts.startMissing();
        }
        return count == 1 || Files.exists(cluster.config("metadata" + count))
                ? List.of()
                : List.of("--metadata", Integer.toString(count));
    }

    /** Returns the prefix of the command that starts a part. */
    List<String> enter(String part) {
        return hosts == null ? List.of() : hosts.enter(part);
    }

    /**
     * Sets whether all packets from and to a server or a node are dropped. Needs {@code
     * separateServers}.
     */
    public void setCutOff(String name, boolean cutOff) {
        Objects.requireNonNull(hosts, "the servers share one network").setCutOff(name, cutOff);
    }

    /**
     * Sets whether all mounts and commands are cut off from all servers. Needs separate servers.
     */
    public void setClientsCutOff(boolean cutOff) {
        Objects.requireNonNull(hosts, "the servers share one network").setClientsCutOff(cutOff);
    }

    void setLossy(String name, boolean lossy) {
        Objects.requireNonNull(hosts, "the servers share one network").setLossy(name, lossy);
    }

    /** Waits until a server accepts requests as the leader, and returns its name. */
    public String leader() {
        return awaitLeader("a leader", _ -> true).name();
    }

    /**
     * Waits until a server other than the given one accepts requests as the leader, and returns its
     * name.
     */
    public String leaderAfter(String old) {
        return awaitLeader("a leader after " + old, leader -> !leader.name().equals(old)).name();
    }

    /** The names of all members, as the leader knows them. */
    public List<String> members() {
        return awaitLeader("a leader", _ -> true).view().getMembersList().stream()
                .map(member -> member.getName())
                .toList();
    }

    /** The members that do not lead. */
    public List<String> followers() {
        String leader = leader();
        return members().stream().filter(name -> !name.equals(leader)).toList();
    }

    /** Restarts a server that has exited, and waits until all members have caught up. */
    public void start(String name) {
        cluster.startServer(name);
        var _ = await(name + " to answer", () -> view(name));
        awaitCaughtUp();
    }

    /** Waits until the leader hears all members, and none of them lags. */
    public void awaitCaughtUp() {
        var _ =
                await(
                        "all members to catch up",
                        () ->
                                findLeader()
                                        .flatMap(leader -> status(leader.name()))
                                        .filter(
                                                status ->
                                                        status.getMembersList().stream()
                                                                .allMatch(
                                                                        MetadataServers
                                                                                ::hasCaughtUp)));
    }

    /** The status, from the leader. */
    public StatusReply status() {
        return await("the status", () -> findLeader().flatMap(leader -> status(leader.name())));
    }

    private static boolean hasCaughtUp(MemberStatus member) {
        return member.getSilentMs() < UNRESPONSIVE_MS && member.getLagEntries() == 0;
    }

    /**
     * Fails unless all members have the same rows. Applications must be idle. The servers keep
     * running, so the comparison is repeated until it finds a moment without a commit.
     */
    public void assertEqualTables() {
        awaitCaughtUp();
        List<String> members = members();
        Map<String, Object> digests = new TreeMap<>();
        try {
            Cluster.await(TIMEOUT, "equal tables", () -> readEqual(members, digests));
        } catch (ConditionTimeoutException e) {
            throw new AssertionError("the servers have different tables: " + digests, e);
        }
    }

    private boolean readEqual(List<String> members, Map<String, Object> digests) {
        for (String name : members) {
            try {
                digests.put(name, TableDigest.of(cluster.data(name).resolve("store")));
            } catch (RocksDBException e) {
                // A compaction may remove a file during the read.
                digests.put(name, e);
                return false;
            }
        }
        return digests.values().stream().distinct().count() == 1;
    }

    private Leader awaitLeader(String what, Predicate<Leader> wanted) {
        return await(what, () -> findLeader().filter(wanted));
    }

    private static <T> T await(String what, Supplier<Optional<T>> search) {
        var found = new AtomicReference<Optional<T>>(Optional.empty());
        Cluster.await(TIMEOUT, what, () -> found.updateAndGet(_ -> search.get()).isPresent());
        return found.get().orElseThrow();
    }

    private Optional<Leader> findLeader() {
        return cluster.parts().stream()
                .filter(part -> part.startsWith("metadata") && cluster.pid(part).isPresent())
                .flatMap(name -> view(name).map(view -> new Leader(name, view)).stream())
                .filter(server -> server.view().getIncarnation() != 0)
                .findFirst();
    }

    private Optional<FindLeaderReply> view(String name) {
        return ask(
                name,
                Rpcs.FIND_LEADER,
                FindLeaderRequest.getDefaultInstance(),
                FindLeaderReply.parser());
    }

    private Optional<StatusReply> status(String name) {
        return ask(name, Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }

    /** Returns nothing if the call fails. */
    private <M extends MessageLite> Optional<M> ask(
            String name, Rpc<?, ?> method, MessageLite request, Parser<M> parser) {
        String host =
                cluster.environment()
                        .getOrDefault(
                                "KEELFS_HOST", ConfigFiles.setting(cluster.config(name), "host"));
        int port = Integer.parseInt(ConfigFiles.setting(cluster.config(name), "port"));
        // Check the port first, because a failed connection costs much more and writes a line to
        // the log.
        if (!ConfigFiles.isTaken(host, port)) {
            return Optional.empty();
        }
        try (RpcClient server = transport().connect(host, port, Role.METADATA, 1)) {
            RpcReply reply = server.call(method, request, List.of(), CALL_TIMEOUT_MS).join();
            try {
                return Optional.of(reply.decode(parser));
            } finally {
                reply.release();
            }
        } catch (CompletionException _) {
            return Optional.empty();
        }
    }

    private RpcTransport transport() {
        if (transport == null) {
            var admin = ConfigFile.load(cluster.config("admin"), AdminConfig.class);
            var identity = TlsFiles.load(admin.ca(), admin.cert(), admin.key(), Role.ADMIN);
            try {
                transport = new RpcTransport(identity, RpcConfig.DEFAULT);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return transport;
    }

    void close() {
        if (transport != null) {
            transport.close();
        }
        if (hosts != null) {
            hosts.close();
        }
    }
}
