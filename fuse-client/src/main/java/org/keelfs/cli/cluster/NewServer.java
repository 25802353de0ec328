package org.keelfs.cli.cluster;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Poll;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.DataDirectory;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.host.ServerProcess;
import org.keelfs.cli.host.Services;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinToken;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.ServerSecrets;

/** The metadata server that {@code cluster join} sets up on this host. */
final class NewServer {
    /**
     * Name of the configuration. A host has one metadata server, and the systemd unit refers to
     * this name.
     */
    static final String CONFIG = "metadata1";

    /**
     * The highest port of a server, which leaves space for the join, dashboard and Raft ports that
     * follow it.
     */
    static final int PORT_MAX = 65_532;

    /**
     * How long to wait for membership: enough for a start and the transfer of a snapshot of several
     * GB.
     */
    private static final long MEMBER_SECONDS = 120;

    private static final long ASK_MS = 5_000;

    private final ConfigFiles files;
    private final @Nullable String host;
    private final int port;

    /** Whether the server takes over the configuration of one that belonged to an earlier CA. */
    private final boolean replaces;

    private final boolean needsAdmin;
    private final KeyRequest serverKey = KeyRequest.create();
    private final KeyRequest adminKey = KeyRequest.create();

    /**
     * @param host the server's address, or null for the one with which this host reaches the leader
     * @param port the server's port, or null for the default. A server that is already configured
     *     keeps its host and port
     * @param needsAdmin whether this host lacks a valid administrator's certificate
     */
    NewServer(ConfigFiles files, @Nullable String host, @Nullable Integer port, boolean needsAdmin)
            throws IOException {
        Path config = files.paths().config(CONFIG);
        this.files = files;
        this.needsAdmin = needsAdmin;
        this.replaces = Files.exists(config);
        this.host = replaces ? ConfigFiles.setting(config, "host") : host;
        this.port =
                replaces
                        ? Integer.parseInt(ConfigFiles.setting(config, "port"))
                        : Objects.requireNonNullElse(port, ConfigFiles.METADATA_PORT);
    }

    /** The settings for the ports that follow that of a metadata server. */
    static String otherPorts(int port) {
        return "join-port: %d%ndashboard-port: %d%nraft-port: %d"
                .formatted(port + 1, port + 2, port + 3);
    }

    /** Says which of the server's ports cannot be used, or returns null. */
    @Nullable String takenPort() throws IOException {
        for (int each = port; each <= port + 3; each++) {
            try (var socket = new ServerSocket()) {
                socket.bind(
                        host == null
                                ? new InetSocketAddress(each)
                                : new InetSocketAddress(host, each));
            } catch (BindException e) {
                return "port %d: %s".formatted(each, e.getMessage());
            }
        }
        return ConfigFiles.isTakenByUdp(port) ? "UDP port %d is in use".formatted(port) : null;
    }

    /** Adds the keys to a request. Throws if a port is taken, so that the token is not wasted. */
    void addTo(JoinRequest.Builder request) throws IOException {
        if (takenPort() instanceof String taken) {
            throw new CliException(
                    ExitCode.IN_USE, taken + "; --port chooses the first of four other ports");
        }
        request.setMetadataKey(ByteString.copyFrom(serverKey.encoded()));
        if (needsAdmin) {
            request.setAdminKey(ByteString.copyFrom(adminKey.encoded()));
        }
    }

    /**
     * Writes all files. The server's configuration is written last, so that its existence implies
     * that of the others.
     */
    void install(JoinClient.Admitted admitted, OneTimeSecret secret) throws IOException {
        JoinReply reply = admitted.reply();
        X509Certificate authority = JoinClient.certificate(reply.getAuthority());
        List<MetadataMember> members = reply.getGroup().getMembersList();
        String address = host == null ? admitted.ownAddress() : host;
        PemFile.writeKey(
                files.paths().pki().resolve("ca.key"),
                reply.getSecrets().getAuthorityKey().toByteArray());
        if (!reply.getSecrets().getBackupKey().isEmpty()) {
            PasswordRotation.install(
                    files.paths().backupKey(), reply.getSecrets().getBackupKey().toByteArray());
        }
        if (!reply.getPassword().isEmpty()) {
            files.password(
                    reply.getVolume().isEmpty() ? ClientSettings.MAIN_VOLUME : reply.getVolume(),
                    secret.decrypt(reply.getPassword().toByteArray()));
        }
        if (!reply.getAdminCertificate().isEmpty()) {
            X509Certificate issued = JoinClient.certificate(reply.getAdminCertificate());
            String admin = files.keep(new TlsIdentity(authority, issued, adminKey.key()), members);
            var server = new ConfigFiles.Metadata(address, port);
            if (Files.exists(files.paths().admin())) {
                files.changeIdentity(files.paths().admin(), admin, server.settings());
            } else {
                files.admin(admin, server);
            }
        }
        X509Certificate issued = JoinClient.certificate(reply.getMetadataCertificate());
        String name = files.keep(new TlsIdentity(authority, issued, serverKey.key()), members);
        if (replaces) {
            takeOverConfiguration(name);
        } else {
            files.metadata(
                    CONFIG, name, address, port, otherPorts(port) + alerts(reply.getSecrets()));
        }
    }

    /**
     * Reuses the former server's configuration, but sets its database aside, because that belongs
     * to a group that no longer exists.
     */
    private void takeOverConfiguration(String name) throws IOException {
        Path config = files.paths().config(CONFIG);
        Path data = Path.of(ConfigFiles.setting(config, "data-dir"));
        if (Files.isDirectory(data)) {
            try (var directory = DataDirectory.lock(data, "a metadata server")) {
                var _ = directory.setAside(DataDirectory.now());
            }
        }
        files.changeIdentity(
                config,
                name,
                Map.of("name", name, "authority", ConfigFiles.quoted(files.paths().pki())));
    }

    private static String alerts(ServerSecrets secrets) {
        var lines = new StringBuilder();
        if (!secrets.getAlertWebhook().isEmpty()) {
            lines.append("\nalert-webhook: ").append(ConfigFiles.quoted(secrets.getAlertWebhook()));
        }
        if (!secrets.getAlertMail().isEmpty()) {
            lines.append("\nalert-mail: ").append(ConfigFiles.quoted(secrets.getAlertMail()));
            lines.append("\nalert-smtp: ").append(ConfigFiles.quoted(secrets.getAlertSmtp()));
        }
        return lines.toString();
    }

    /**
     * Waits until the started server of this host is a member, and tells the user the outcome.
     *
     * @return false if the server is not a member yet, and keeps trying
     */
    static boolean awaitMember(ConfigFiles files, Services services)
            throws IOException, InterruptedException {
        ServerProcess process = files.servers().getFirst();
        String name = ConfigFiles.setting(process.config(), "name");
        long deadlineNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(MEMBER_SECONDS);
        try (var admin =
                new AdminConnection(ConfigFile.load(files.paths().admin(), AdminConfig.class))) {
            while (System.nanoTime() - deadlineNs < 0) {
                services.check();
                List<String> members = members(admin);
                if (members.contains(name)) {
                    System.err.printf(
                            "%s is a member; the metadata servers are %s%n",
                            name, String.join(", ", members));
                    if (members.size() % 2 == 0) {
                        System.err.printf(
                                "%d servers survive no more failures than %d: add another one%n",
                                members.size(), members.size() - 1);
                    }
                    return true;
                }
                Poll.pause(Poll.INTERVAL);
            }
        }
        System.err.printf(
                "%s is not a member after %d s, and keeps trying; the other servers must reach %s. Its last message: %s%n",
                name,
                MEMBER_SECONDS,
                Endpoints.of(
                        ConfigFiles.setting(process.config(), "host"),
                        Integer.parseInt(ConfigFiles.setting(process.config(), "raft-port"))),
                services.lastMessage(process));
        return false;
    }

    /** Returns the names of the members, or an empty list while there is no leader. */
    private static List<String> members(AdminConnection admin) throws InterruptedException {
        try {
            return admin.status().getMembersList().stream()
                    .map(each -> each.getMember().getName())
                    .toList();
        } catch (RpcException e) {
            if (!AdminConnection.mayBeStarting(e)) {
                throw e;
            }
            return List.of();
        }
    }

    /**
     * Refuses to start this host's server unless the inviting cluster accepts its certificate. The
     * server's name proves nothing, because a restored server may have the same name. Only the
     * servers in the token are asked, because after a restore two revoked servers could form a
     * majority of the old group.
     */
    static void requireAccepted(ConfigFiles files, JoinToken token)
            throws IOException, InterruptedException {
        Path config = files.paths().config(CONFIG);
        if (Files.notExists(config) || !files.expired(List.of(CONFIG)).isEmpty()) {
            return;
        }
        String name = ConfigFiles.setting(config, "name");
        List<MetadataMember> members = new JoinClient(token).members();

        var identity =
                TlsFiles.load(
                        files.paths().pki().resolve("ca.crt"),
                        Path.of(ConfigFiles.setting(config, "cert")),
                        Path.of(ConfigFiles.setting(config, "key")),
                        Role.METADATA);
        var failures = new ArrayList<RpcException>();
        try (var transport = new RpcTransport(identity, RpcConfig.DEFAULT)) {
            for (MetadataMember member : members) {
                try (var server =
                        transport.connect(member.getHost(), member.getPort(), Role.METADATA, 1)) {
                    var _ =
                            server.callAndWait(
                                    Rpcs.FIND_LEADER,
                                    FindLeaderRequest.getDefaultInstance(),
                                    ASK_MS);
                    return;
                } catch (RpcException e) {
                    failures.add(e);
                }
            }
        }
        throw notAccepted(name, config, failures);
    }

    /** Advises the removal of the configuration only if a server has confirmed the revocation. */
    static CliException notAccepted(String name, Path config, List<RpcException> failures) {
        String reasons =
                failures.stream().map(RpcException::getMessage).collect(Collectors.joining("; "));
        String problem =
                "%s of this host cannot connect to the cluster (%s)".formatted(name, reasons);
        if (failures.stream().anyMatch(RpcException::isRevocation)) {
            return new CliException(
                    ExitCode.REFUSED,
                    "%s. It must not run again: stop it, remove %s, and repeat this command"
                            .formatted(problem, config));
        }
        return failures.stream().anyMatch(each -> ExitCode.of(each) == ExitCode.REFUSED)
                ? new CliException(ExitCode.REFUSED, problem)
                : new CliException(ExitCode.UNREACHABLE, problem + ": repeat this command later");
    }
}
