package org.keelfs.cli.host;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Sends a join or login request to the leader of the metadata servers, trying each known server in
 * turn. The request is retried after every failure, which is safe because a repeated request yields
 * the same certificates. Not thread-safe.
 */
public final class JoinClient {
    private static final int TIMEOUT_MS = 10_000;

    /** Long enough for an election, and for the storage nodes to register with the new leader. */
    private static final long PATIENCE_SECONDS = 40;

    private static final long PAUSE_MS = 250;

    /** Join ports, the most promising one first. */
    private final LinkedHashSet<InetSocketAddress> servers;

    private final JoinToken token;

    /**
     * Whether any server has been reached. If so, it may have received the request or asked for a
     * retry, so it is worth trying again.
     */
    private boolean reached;

    /**
     * The leader's reply to an accepted request.
     *
     * @param leaderHost the address at which this host reaches the leader
     * @param ownAddress the address of this host, as the leader sees it
     */
    public record Admitted(JoinReply reply, String leaderHost, String ownAddress) {
        /** The leader's port for mounts, nodes and commands. */
        public ConfigFiles.Metadata leader() throws IOException {
            MetadataMember leader =
                    leaderOf(reply.getGroup())
                            .orElseThrow(() -> new IOException("the server names no leader"));
            return new ConfigFiles.Metadata(leaderHost, leader.getPort());
        }
    }

    public JoinClient(JoinToken token) {
        this.token = token;
        this.servers = new LinkedHashSet<>(token.servers());
    }

    /**
     * Sends the request and returns the reply. Throws a {@link CliException} if the leader refuses
     * it, or if no leader responds.
     */
    public Admitted ask(JoinRequest request) throws IOException, InterruptedException {
        long deadlineNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
        while (true) {
            Map<InetSocketAddress, String> outcomes = new LinkedHashMap<>();
            Admitted admitted = askEach(request, outcomes);
            if (admitted != null) {
                return admitted;
            }
            if (!reached || System.nanoTime() - deadlineNs > 0) {
                String lines = String.join("; ", outcomes.values());
                throw new CliException(
                        ExitCode.UNREACHABLE,
                        reached ? "no metadata server leads: " + lines : lines);
            }
            Poll.pause(Duration.ofMillis(PAUSE_MS));
        }
    }

    /**
     * Returns the metadata servers, as reported by the first of the token's servers that responds.
     * This needs no leader, and does not consume the token.
     *
     * @throws CliException if no server responds
     */
    public List<MetadataMember> members() {
        var outcomes = new ArrayList<String>();
        for (InetSocketAddress server : servers) {
            String name = Endpoints.of(server.getHostString(), server.getPort());
            try (var connection = JoinConnection.connect(server, token, TIMEOUT_MS)) {
                connection.send(JoinRequest.getDefaultInstance());
                FindLeaderReply view = connection.receive(JoinReply.parser()).getGroup();
                if (view.getMembersCount() == 1) {
                    // A single server may listen on all addresses.
                    return List.of(
                            view.getMembers(0).toBuilder().setHost(server.getHostString()).build());
                }
                if (view.getMembersCount() > 1) {
                    return view.getMembersList();
                }
                outcomes.add(name + " is no member");
            } catch (IOException e) {
                outcomes.add(name + " does not respond: " + e.getMessage());
            }
        }
        throw new CliException(ExitCode.UNREACHABLE, String.join("; ", outcomes));
    }

    /**
     * Fetches the certificate of the CA that the token identifies. This does not consume the token.
     *
     * @throws CliException if no server responds
     */
    public X509Certificate authority() {
        var outcomes = new ArrayList<String>();
        for (InetSocketAddress server : servers) {
            try (var connection = JoinConnection.connect(server, token, TIMEOUT_MS)) {
                connection.send(JoinRequest.getDefaultInstance());
                var _ = connection.receive(JoinReply.parser());
                return connection.authority();
            } catch (IOException e) {
                String name = Endpoints.of(server.getHostString(), server.getPort());
                outcomes.add(name + " does not respond: " + e.getMessage());
            }
        }
        throw new CliException(ExitCode.UNREACHABLE, String.join("; ", outcomes));
    }

    /**
     * Tries each server once. Returns null if none of them is the leader, in which case {@code
     * outcomes} has the reason for each server.
     */
    private @Nullable Admitted askEach(
            JoinRequest request, Map<InetSocketAddress, String> outcomes) {
        while (true) {
            InetSocketAddress server =
                    servers.stream()
                            .filter(each -> !outcomes.containsKey(each))
                            .findFirst()
                            .orElse(null);
            if (server == null) {
                return null;
            }
            String name = Endpoints.of(server.getHostString(), server.getPort());
            try (var connection = JoinConnection.connect(server, token, TIMEOUT_MS)) {
                reached = true;
                String ownAddress = ThisHost.lasting(connection.ownAddress());
                connection.send(request);
                JoinReply reply = connection.receive(JoinReply.parser());
                if (!reply.getRefused().isEmpty()) {
                    throw new CliException(ExitCode.REFUSED, reply.getRefused());
                }
                if (!reply.getRetry()) {
                    return new Admitted(reply, server.getHostString(), ownAddress);
                }
                outcomes.put(server, name + " takes no calls now");
                learn(reply.getGroup());
            } catch (SSLHandshakeException e) {
                outcomes.put(server, name + ": " + e.getMessage());
            } catch (IOException e) {
                outcomes.put(server, name + " does not respond: " + e.getMessage());
                servers.addLast(server);
            }
        }
    }

    /**
     * Puts the reported leader first in the list of servers. It may be missing from the token,
     * because it may have joined after the token was created.
     */
    private void learn(FindLeaderReply group) {
        if (group.getMembersCount() > 1) {
            leaderOf(group)
                    .filter(leader -> leader.getJoinPort() != 0)
                    .map(JoinClient::joinPortOf)
                    .ifPresent(servers::addFirst);
        }
    }

    public static InetSocketAddress joinPortOf(MetadataMember member) {
        return InetSocketAddress.createUnresolved(member.getHost(), member.getJoinPort());
    }

    private static Optional<MetadataMember> leaderOf(FindLeaderReply group) {
        return group.getMembersList().stream()
                .filter(each -> each.getName().equals(group.getLeader()))
                .findAny();
    }

    /** Parses a certificate contained in a reply. */
    public static X509Certificate certificate(ByteString encoded) throws IOException {
        try {
            return TlsIdentity.certificateOf(encoded.toByteArray());
        } catch (CertificateException e) {
            throw new IOException("the server sent an unusable certificate", e);
        }
    }
}
