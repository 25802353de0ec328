package org.keelfs.cli.doctor;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Release;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.report.ClusterHealth;
import org.keelfs.rpc.MemberList;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.DiagnoseRequest;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.RelayProto.LocateNodeRequest;
import org.keelfs.wire.proto.RelayProto.LocatedNode;

/**
 * The network checks of {@code keelfs doctor}, made with one certificate: whether the metadata
 * servers and the storage nodes are reachable, and whether the clocks agree. Each step calls its
 * peers in parallel. This class does not use {@code LeaderFinder}, which hides the failures of
 * individual servers and rewrites the member list. Confined to one thread.
 */
final class ClusterChecks implements AutoCloseable {
    static final String SET_CLOCK =
            "Synchronize the clocks of this host and the metadata servers, for example with `timedatectl set-ntp true`";

    private static final int TIMEOUT_MS = TimedProbe.TIMEOUT_MS;

    /**
     * The reply of one metadata server, or the failure to get one.
     *
     * @param view empty after a failure
     * @param aheadMs the least amount by which this host's clock is ahead; negative if it is behind
     */
    private record ServerAnswer(
            String address, FindLeaderReply view, long aheadMs, @Nullable Throwable failure) {
        /**
         * Makes the call and compares the clocks. Any server time within the duration of the call
         * is treated as equal, so that network delay does not appear as clock skew.
         */
        static ServerAnswer of(String address, Callable<FindLeaderReply> call) throws Exception {
            long sentMs = System.currentTimeMillis();
            FindLeaderReply view = call.call();
            long serverMs = view.getServerTimeMs();
            long ownMs = Math.min(Math.max(serverMs, sentMs), System.currentTimeMillis());
            return new ServerAnswer(address, view, ownMs - serverMs, null);
        }

        static TimedProbe<ServerAnswer> probe(String address, Callable<ServerAnswer> work) {
            return new TimedProbe<>(
                    work,
                    e -> new ServerAnswer(address, FindLeaderReply.getDefaultInstance(), 0, e));
        }

        boolean leads() {
            return view.getIncarnation() != 0;
        }
    }

    private static final String UPGRADE =
            "Upgrade the metadata servers, and then the storage nodes";

    private final Credential credential;
    private final PeerIdentity holder;
    private final RpcTransport transport;
    private final Map<String, RpcClient> clients = new LinkedHashMap<>();
    private final Map<String, TimedProbe<ServerAnswer>> probes = new LinkedHashMap<>();

    /** Begins to call the metadata servers that the holder of the certificate knows. */
    ClusterChecks(Credential credential) throws IOException {
        this.credential = credential;
        var stored = MemberList.read(MemberList.fileBeside(credential.config().cert()));
        TlsIdentity identity = credential.load();
        this.holder = identity.self();
        this.transport = new RpcTransport(identity, credential.transport());
        ask(credential.config().metadataHost(), credential.config().metadataPort());
        stored.forEach(member -> ask(member.getHost(), member.getPort()));
    }

    /** Calls a server unless it has been called already. Returns its address. */
    private String ask(String host, int port) {
        String address = Endpoints.of(host, port);
        if (!clients.containsKey(address)) {
            RpcClient server = transport.connect(host, port, Role.METADATA, 1);
            Callable<FindLeaderReply> call =
                    () ->
                            server.callAndWait(
                                    Rpcs.FIND_LEADER,
                                    FindLeaderRequest.getDefaultInstance(),
                                    TIMEOUT_MS);
            Callable<ServerAnswer> work =
                    () -> {
                        // Make a warm-up call, because the handshake would blur the comparison of
                        // the clocks.
                        var _ = call.call();
                        return ServerAnswer.of(address, call);
                    };
            clients.put(address, server);
            probes.put(address, ServerAnswer.probe(address, work));
        }
        return address;
    }

    private static List<ServerAnswer> await(Iterable<TimedProbe<ServerAnswer>> probes)
            throws InterruptedException {
        var answers = new ArrayList<ServerAnswer>();
        for (TimedProbe<ServerAnswer> probe : probes) {
            answers.add(probe.await());
        }
        return answers;
    }

    /**
     * Returns the reply of the newest leader, or else of any server. Returns null if none has
     * replied.
     */
    private static @Nullable ServerAnswer best(List<ServerAnswer> answers) {
        return answers.stream()
                .filter(each -> each.failure() == null)
                .max(Comparator.comparingLong(each -> each.view().getIncarnation()))
                .orElse(null);
    }

    /** Whether a metadata server has accepted the certificate. */
    boolean isAccepted() throws InterruptedException {
        return best(await(probes.values())) != null;
    }

    PeerIdentity holder() {
        return holder;
    }

    /**
     * Adds what the servers say about the certificate to the check of its files.
     *
     * @param serversAnswer whether they have accepted any certificate of this host
     */
    Diagnostic confirm(Diagnostic files, boolean serversAnswer) throws InterruptedException {
        List<ServerAnswer> answers = await(probes.values());
        for (ServerAnswer each : answers) {
            if (each.failure() instanceof RpcException e && e.isRevocation()) {
                return credential.revoked();
            }
        }
        if (isAccepted()) {
            return files;
        }
        return serversAnswer
                ? Diagnostic.failed(
                        files.check(),
                        files.detail() + ", but " + reason(answers.getFirst().failure()),
                        Release.awaitsUpgrade(reason(answers.getFirst().failure()))
                                ? UPGRADE
                                : "Check the server's address and the certificate in the configuration of "
                                        + credential.name())
                : new Diagnostic(
                        files.result(),
                        files.check(),
                        files.detail() + "; no server has confirmed it",
                        files.remedy());
    }

    /**
     * Checks the metadata servers, their leader, the clock and the storage nodes.
     *
     * @param ownNodes the names of this host's storage nodes, which the leader should know
     */
    List<Diagnostic> run(List<String> ownNodes) throws InterruptedException {
        ServerAnswer first = best(await(probes.values()));
        FindLeaderReply view = first == null ? FindLeaderReply.getDefaultInstance() : first.view();
        var names = new LinkedHashMap<String, String>();
        if (first != null && view.getGroup().isEmpty()) {
            // A single server may listen on all addresses, so the address that it reports is of no
            // use.
            names.put(first.address(), view.getLeader());
        } else {
            for (MetadataMember member : view.getMembersList()) {
                names.put(ask(member.getHost(), member.getPort()), member.getName());
            }
        }
        List<ServerAnswer> answers = await(probes.values());
        var all = new ArrayList<Diagnostic>();
        for (ServerAnswer each : answers) {
            // The files of this host may still name a server that has been removed.
            if (names.isEmpty() || names.containsKey(each.address())) {
                String check = "metadata " + names.getOrDefault(each.address(), "server");
                all.add(reached(check, each.address(), each.failure()));
            }
        }
        ServerAnswer best = best(answers);
        all.add(leader(best));
        all.add(clock(best));
        RpcClient leader = best != null && best.leads() ? clients.get(best.address()) : null;
        all.addAll(
                leader == null
                        ? List.of(
                                Diagnostic.skipped("nodes", "only a leader knows their addresses"))
                        : nodes(leader, ownNodes));
        return all;
    }

    /** Checks the join ports of a token, and the clock. The token is not used up. */
    static List<Diagnostic> beforeJoining(JoinToken token) throws InterruptedException {
        var probes = new ArrayList<TimedProbe<ServerAnswer>>();
        for (InetSocketAddress server : token.servers()) {
            String address = Endpoints.of(server.getHostString(), server.getPort());
            probes.add(ServerAnswer.probe(address, () -> askJoinPort(address, server, token)));
        }
        List<ServerAnswer> answers = await(probes);
        var all = new ArrayList<Diagnostic>();
        answers.forEach(each -> all.add(reached("join port", each.address(), each.failure())));
        all.add(clock(best(answers)));
        all.add(Diagnostic.skipped("token", "only its use shows whether it is spent or expired"));
        return all;
    }

    private static ServerAnswer askJoinPort(
            String address, InetSocketAddress server, JoinToken token) throws Exception {
        try (var connection = JoinConnection.connect(server, token, TIMEOUT_MS)) {
            return ServerAnswer.of(
                    address,
                    () -> {
                        connection.send(JoinRequest.getDefaultInstance());
                        return connection.receive(JoinReply.parser()).getGroup();
                    });
        }
    }

    private static Diagnostic leader(@Nullable ServerAnswer best) {
        if (best == null) {
            return Diagnostic.skipped("leader", "no metadata server has responded");
        }
        return best.leads()
                ? Diagnostic.ok("leader", best.view().getLeader())
                : Diagnostic.failed(
                        "leader",
                        "none of the metadata servers that respond is the leader",
                        "Repeat this command, because an election takes some seconds. A majority of the servers must run and reach each other");
    }

    private static Diagnostic clock(@Nullable ServerAnswer server) {
        if (server == null) {
            return Diagnostic.skipped("clock", "no metadata server has responded");
        }

        long differenceMs = Math.abs(server.aheadMs());
        return differenceMs <= ClusterHealth.CLOCK_MS
                ? Diagnostic.ok("clock", "agrees with the metadata server")
                : Diagnostic.failed(
                        "clock",
                        "%.1f s %s the metadata server"
                                .formatted(
                                        differenceMs / 1e3,
                                        server.aheadMs() > 0 ? "ahead of" : "behind"),
                        SET_CLOCK);
    }

    private List<Diagnostic> nodes(RpcClient leader, List<String> ownNodes)
            throws InterruptedException {
        List<LocatedNode> nodes;
        try {
            var request = LocateNodeRequest.newBuilder().setAll(true).build();
            nodes = leader.callAndWait(Rpcs.LOCATE_NODE, request, TIMEOUT_MS).getNodesList();
        } catch (RpcException e) {
            return List.of(
                    Diagnostic.failed(
                            "nodes",
                            "the leader has not listed them: " + reason(e),
                            "Repeat this command, or see the log of the leader"));
        }
        var started =
                nodes.stream()
                        .sorted(Comparator.comparing(LocatedNode::getName))
                        .map(this::probe)
                        .toList();
        var all = new ArrayList<Diagnostic>();
        for (TimedProbe<Diagnostic> probe : started) {
            all.add(probe.await());
        }
        for (String name : ownNodes) {
            if (nodes.stream().noneMatch(node -> node.getName().equals(name))) {
                all.add(
                        Diagnostic.failed(
                                "node " + name,
                                "is configured on this host, but not registered in the cluster",
                                "Start it and see its log. If it was removed, delete its configuration"));
            }
        }
        if (all.isEmpty()) {
            all.add(
                    Diagnostic.warning(
                            "nodes",
                            "the cluster has no storage node",
                            "Add one with `keelfs cluster join TOKEN --node DIR`"));
        }
        return all;
    }

    private TimedProbe<Diagnostic> probe(LocatedNode node) {
        RpcClient client =
                transport.connectToNode(node.getName(), node.getHost(), node.getPort(), 1);
        return new TimedProbe<>(
                () -> {
                    // Neither call changes anything. Two are needed because no call of a node is
                    // open to all roles.
                    if (credential.role() == Role.ADMIN) {
                        var request = DiagnoseRequest.getDefaultInstance();
                        var _ = client.callAndWait(Rpcs.DIAGNOSE, request, TIMEOUT_MS);
                    } else {
                        var request = SectorBatchRequest.getDefaultInstance();
                        var _ = client.callAndWait(Rpcs.SECTORS, request, TIMEOUT_MS);
                    }
                    return reached(node, null);
                },
                failure -> reached(node, failure));
    }

    private static Diagnostic reached(LocatedNode node, @Nullable Throwable failure) {
        String check = "node " + node.getName();
        Diagnostic found = reached(check, Endpoints.of(node.getHost(), node.getPort()), failure);
        if (!node.getAlive()) {
            found =
                    Diagnostic.failed(
                            check,
                            found.detail() + "; the leader gets no heartbeats from it",
                            "Start or restart the node, and run `keelfs doctor` on its host");
        }
        return node.getMaintenance() ? found.tolerated("under maintenance") : found;
    }

    private static Diagnostic reached(String check, String address, @Nullable Throwable failure) {
        if (failure == null) {
            return Diagnostic.ok(check, address + " responds over TLS");
        }
        String reason = reason(failure);
        // The name of the call, which precedes the address, would only confuse the reader.
        int at = reason.indexOf(address + ": ");
        boolean refused =
                failure instanceof SSLHandshakeException
                        || (failure instanceof RpcException e && e.status() == RpcStatus.REFUSED);
        return Diagnostic.failed(
                check,
                at < 0 ? address + ": " + reason : reason.substring(at),
                Release.awaitsUpgrade(reason)
                        ? UPGRADE
                        : refused
                                ? "Check the clocks and certificates of both hosts, and that this address belongs to this cluster"
                                : "Check that the process runs and does not hang, and that no firewall blocks "
                                        + address);
    }

    private static String reason(@Nullable Throwable failure) {
        return failure == null ? "" : String.valueOf(failure.getMessage());
    }

    @Override
    public void close() {
        transport.close();
    }
}
