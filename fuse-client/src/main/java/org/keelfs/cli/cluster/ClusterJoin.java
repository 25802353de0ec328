package org.keelfs.cli.cluster;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.DataDirectory;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.host.Services;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.join.JoinToken;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "join",
        footer = "%nExample: keelfs cluster join --node /disk1 --client",
        description = {
            "Joins this host to a cluster as a storage host, client, metadata server, or"
                    + " any combination.",
            "While a new cluster has fewer than three metadata servers, a new storage host also runs one.",
            "On a host that has joined before, adds the new disks, and renews the certificates that have expired.",
            "After `metadata restore --new-authority`, it replaces all certificates of this host.",
            "`keelfs cluster invite` prints the token. It works once."
        })
final class ClusterJoin implements Callable<Integer> {
    /**
     * How long the command continues after Ctrl-C, so that the reply can reach the disk. The
     * request consumes the token, so the reply must not be lost.
     */
    private static final Duration CERTIFICATE_GRACE = Duration.ofMinutes(1);

    @Mixin final ClusterCommand.Options options = new ClusterCommand.Options();

    @Parameters(
            arity = "0..1",
            paramLabel = "TOKEN",
            description = "From `cluster create` or `cluster invite`; default: ask for it.")
    @Nullable String token;

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "File with the token" + SecretInput.SOURCES)
    @Nullable Path tokenFile;

    @Option(names = "--client", description = "Lets this host mount volumes.")
    boolean client;

    @Option(
            names = "--site",
            paramLabel = "NAME",
            description =
                    "Joins a further cluster as a client, and keeps its files apart. The mount"
                            + " option site=NAME selects it.")
    @Nullable String site;

    @Option(
            names = "--metadata",
            description =
                    "Runs a metadata server, and makes this an administrator's host. Needs"
                            + " a token from `cluster invite --metadata`.")
    boolean metadata;

    @Option(
            names = "--host",
            paramLabel = "ADDRESS",
            description =
                    "Address of the metadata server for others; default: that with which this host reaches the cluster.")
    @Nullable String host;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            description =
                    "Port of the metadata server; it also uses the next three ports; default: "
                            + ConfigFiles.METADATA_PORT
                            + ".")
    @Nullable Integer port;

    /** The configurations whose certificates were issued by a CA that has been replaced. */
    private Set<String> outdated = Set.of();

    @Override
    public Integer call() throws Exception {
        List<Path> disks = options.disks();
        ConfigFiles files = site == null ? options.files() : filesOfSite(site);
        // Without options, a host rejoins with the roles that it already has.
        boolean again = disks.isEmpty() && !client && !metadata;
        if (again && files.all().isEmpty()) {
            throw new CliException(ExitCode.USAGE, "--node DIR, --client or --metadata is missing");
        }
        checkServerOptions();
        ClusterCommand.requireDirectories(disks);
        JoinToken invitation = JoinToken.decode(SecretInput.token(token, tokenFile));
        outdated = outdated(files, invitation);
        if (!outdated.isEmpty()) {
            DataDirectory.requireStopped(
                    files.servers().stream()
                            .filter(each -> outdated.contains(each.name()))
                            .toList());
            client |= outdated.contains("client");
            metadata |= outdated.contains(NewServer.CONFIG);
        }
        List<String> processes = new ArrayList<>();
        if (again || !disks.isEmpty() || !outdated.isEmpty()) {
            processes.addAll(files.names("node"));
        }
        boolean stores = !disks.isEmpty() || !processes.isEmpty();
        if (again || client) {
            processes.add("client");
        }
        if (!stores && !metadata) {
            join(files, invitation, processes);
            return ExitCode.OK;
        }
        if (!outdated.contains(NewServer.CONFIG)) {
            NewServer.requireAccepted(files, invitation);
        }
        try (Services services = options.services()) {
            join(files, invitation, processes);
            services.start(files.servers());
            boolean done = !metadata || NewServer.awaitMember(files, services);
            services.run();
            return done ? ExitCode.OK : ExitCode.FAILURE;
        }
    }

    private ConfigFiles filesOfSite(String name) {
        var paths = InstallPaths.of(InstallPaths.siteDirectory(options.dir, name));
        if (metadata || !options.disks().isEmpty() || !(client || Files.exists(paths.client()))) {
            throw new CliException(
                    ExitCode.USAGE, "--site needs --client, and takes no --node or --metadata");
        }
        return new ConfigFiles(paths);
    }

    private void checkServerOptions() {
        if (!metadata && options.disks().isEmpty() && (host != null || port != null)) {
            throw new CliException(ExitCode.USAGE, "--host and --port need --metadata or --node");
        }
        if (port != null && (port < 1 || port > NewServer.PORT_MAX)) {
            throw new CliException(ExitCode.USAGE, "ports are 1 to " + NewServer.PORT_MAX);
        }
        if (host != null) {
            host = ThisHost.own(host);
        }
    }

    /**
     * Finds the configurations that belong to a replaced CA. Each certificate is checked
     * separately, because an earlier join may have been interrupted.
     */
    private Set<String> outdated(ConfigFiles files, JoinToken invitation) throws IOException {
        Path file = files.paths().pki().resolve("ca.crt");
        if (!Files.exists(file)) {
            return Set.of();
        }
        X509Certificate authority = sameOrLater(file, invitation);
        var found = new TreeSet<String>();
        for (String name : List.of(NewServer.CONFIG, "admin", "client")) {
            if (ConfigFiles.isOutdated(files.paths().config(name), authority)) {
                found.add(name);
            }
        }
        for (String name : files.names("node")) {
            // A node whose certificate was issued by hand still trusts the old CA.
            Path config = files.paths().config(name);
            Path trusted = Path.of(ConfigFiles.setting(config, "ca"));
            if (ConfigFiles.isOutdated(config, authority)
                    || (Files.isRegularFile(trusted)
                            && CertificateAuthority.replaces(
                                    authority, TlsIdentity.readCertificate(trusted)))) {
                found.add(name);
            }
        }
        return found;
    }

    /** Returns the token's CA if it is this host's CA or has replaced it, and throws otherwise. */
    private X509Certificate sameOrLater(Path file, JoinToken invitation) throws IOException {
        X509Certificate own = TlsIdentity.readCertificate(file);
        if (PeerIdentity.fingerprintOf(own).equals(invitation.authority())) {
            return own;
        }
        X509Certificate theirs = new JoinClient(invitation).authority();
        if (CertificateAuthority.replaces(theirs, own)) {
            return theirs;
        }
        throw new CliException(
                ExitCode.IN_USE,
                CertificateAuthority.replaces(own, theirs)
                        ? "this token is of an authority that has been replaced: do not trust its server"
                        : "%s belongs to another cluster: '%s' (%s); to mount from both, join with --client --site %s"
                                .formatted(
                                        site == null ? "this host" : "the site " + site,
                                        CertificateAuthority.clusterOf(own),
                                        file,
                                        site == null ? "NAME" : "OTHER_NAME"));
    }

    /**
     * @param processes whose certificates are renewed if they have expired
     */
    private void join(ConfigFiles files, JoinToken invitation, List<String> processes)
            throws IOException, InterruptedException {
        // This may fail, for example without root. So it runs before the token is used up.
        files.prepare();
        try (var _ = files.lock();
                var _ =
                        new InterruptNotice(
                                "the certificates are stored first; then run the same command again, for the steps that are left",
                                CERTIFICATE_GRACE)) {
            List<NodeDisk> fresh = new ArrayList<>();
            for (NodeDisk disk : options.nodes) {
                if (files.nodeOn(disk.directory()) == null) {
                    fresh.add(disk);
                } else {
                    disk.onKnown();
                }
            }
            obtainCertificates(files, invitation, fresh, toRenew(files, processes));
        } catch (CertificateEncodingException e) {
            throw new IOException("a certificate of this host is unusable", e);
        }
    }

    /** Of the outdated certificates, only those of nodes are renewed. The others join anew. */
    private Map<Path, X509Certificate> toRenew(ConfigFiles files, List<String> processes)
            throws IOException {
        Map<Path, X509Certificate> certificates =
                files.expired(processes.stream().filter(name -> !outdated.contains(name)).toList());
        for (Path config : outdatedNodes(files)) {
            Path file = Path.of(ConfigFiles.setting(config, "cert"));
            certificates.put(file, TlsIdentity.readCertificate(file));
        }
        return certificates;
    }

    private List<Path> outdatedNodes(ConfigFiles files) throws IOException {
        return files.names("node").stream()
                .filter(outdated::contains)
                .map(files.paths()::config)
                .toList();
    }

    private void obtainCertificates(
            ConfigFiles files,
            JoinToken invitation,
            List<NodeDisk> fresh,
            Map<Path, X509Certificate> expired)
            throws IOException, InterruptedException, CertificateEncodingException {
        boolean newClient =
                client && (!Files.exists(files.paths().client()) || outdated.contains("client"));

        NewServer newServer = newServer(files, fresh);
        if (newServer == null && outdated.contains("admin")) {
            System.err.printf(
                    "the certificate in %s is of the old authority, and no token renews it: use `keelfs pki issue`%n",
                    files.paths().admin());
        }
        if (fresh.isEmpty() && !newClient && newServer == null && expired.isEmpty()) {
            System.err.println("this host has joined already");
            if (client && !metadata) {
                System.err.printf(
                        "if its certificate was revoked, remove %s and join again%n",
                        files.paths().client());
            }
            return;
        }
        List<KeyRequest> nodeKeys = new ArrayList<>();
        for (NodeDisk _ : fresh) {
            nodeKeys.add(KeyRequest.create());
        }
        KeyRequest clientKey = KeyRequest.create();
        var request =
                JoinRequest.newBuilder()
                        .setProof(ByteString.copyFrom(invitation.secret().proof()))
                        .setHostname(ThisHost.name());
        nodeKeys.forEach(key -> request.addNodeKeys(ByteString.copyFrom(key.encoded())));
        if (newClient) {
            request.setClientKey(ByteString.copyFrom(clientKey.encoded()));
        }
        for (X509Certificate old : expired.values()) {
            request.addExpired(ByteString.copyFrom(old.getEncoded()));
        }
        if (newServer != null) {
            newServer.addTo(request.setMetadataIfNeeded(!metadata));
        }
        JoinClient.Admitted admitted = new JoinClient(invitation).ask(request.build());
        JoinReply reply = admitted.reply();
        X509Certificate authority = JoinClient.certificate(reply.getAuthority());
        keepRenewed(files, admitted, expired.keySet());
        PemFile.write(files.paths().pki().resolve("ca.crt"), authority);
        keepNodes(files, admitted, fresh, nodeKeys);
        if (newServer != null && !reply.getMetadataCertificate().isEmpty()) {
            newServer.install(admitted, invitation.secret());
            metadata = true;
        }
        if (newClient) {
            keepClient(files, admitted, invitation, clientKey);
        }

        printJoined(authority, reply, newClient);
    }

    /**
     * Returns the metadata server that was asked for, or the one that a new storage host offers in
     * case the cluster needs it.
     */
    private @Nullable NewServer newServer(ConfigFiles files, List<NodeDisk> fresh)
            throws IOException {
        if (!files.names("metadata").isEmpty() && !outdated.contains(NewServer.CONFIG)) {
            return null;
        }
        boolean needsAdmin = !Files.exists(files.paths().admin()) || outdated.contains("admin");
        var server = new NewServer(files, host, port, needsAdmin);
        boolean offers = !fresh.isEmpty() && files.names("node").isEmpty();
        return metadata || (offers && server.takenPort() == null) ? server : null;
    }

    /**
     * Stores the renewed certificates. They are written last, because a node is considered outdated
     * only until its certificates are replaced.
     */
    private void keepRenewed(ConfigFiles files, JoinClient.Admitted admitted, Set<Path> expired)
            throws IOException {
        JoinReply reply = admitted.reply();
        for (Path config : outdatedNodes(files)) {
            ConfigFiles.changeServer(config, admitted.leader(), membersOf(reply));
        }
        for (Path config : outdatedNodes(files)) {
            PemFile.write(
                    Path.of(ConfigFiles.setting(config, "ca")),
                    JoinClient.certificate(reply.getAuthority()));
        }
        var renewed = reply.getRenewedList().iterator();
        for (Path file : expired) {
            PemFile.write(file, JoinClient.certificate(renewed.next()));
            System.err.println("renewed " + file);
        }
    }

    private void keepClient(
            ConfigFiles files, JoinClient.Admitted admitted, JoinToken invitation, KeyRequest key)
            throws IOException {
        JoinReply reply = admitted.reply();
        String name = keep(files, reply, reply.getClientCertificate(), key);
        files.password(
                reply.getVolume(), invitation.secret().decrypt(reply.getPassword().toByteArray()));
        if (outdated.contains("client")) {
            files.changeIdentity(files.paths().client(), name, admitted.leader().settings());
        } else {
            files.client(
                    "client",
                    reply.getVolume(),
                    name,
                    admitted.leader(),
                    ConfigFiles.rackLine(options.rack));
        }
    }

    private void printJoined(X509Certificate authority, JoinReply reply, boolean newClient) {
        String cluster = CertificateAuthority.clusterOf(authority);
        System.err.println(("this host has joined the cluster " + cluster).strip());
        if (newClient) {
            String command =
                    options.dir == null && Files.exists(Path.of("/sbin/mount.keelfs"))
                            ? "mount -t keelfs"
                            : "keelfs mount";
            System.err.printf(
                    "to mount the volume: %s %s DIRECTORY%s%s%n",
                    command,
                    reply.getVolume(),
                    site == null ? "" : " -o site=" + site,
                    options.dirArgument());
        }
    }

    private void keepNodes(
            ConfigFiles files,
            JoinClient.Admitted admitted,
            List<NodeDisk> disks,
            List<KeyRequest> keys)
            throws IOException {
        JoinReply reply = admitted.reply();
        for (int i = 0; i < disks.size(); i++) {
            String name = keep(files, reply, reply.getNodeCertificates(i), keys.get(i));
            files.node(
                    name,
                    disks.get(i).directory(),
                    disks.get(i).diskClass(),
                    admitted.ownAddress(),
                    options.rack,
                    admitted.leader());
            disks.get(i).announce(name);
        }
    }

    /**
     * Stores an issued certificate, and returns the name in it. The member list is stored too,
     * because the leader may be gone before the certificate is first used.
     */
    private static String keep(
            ConfigFiles files, JoinReply reply, ByteString issued, KeyRequest key)
            throws IOException {
        var identity =
                new TlsIdentity(
                        JoinClient.certificate(reply.getAuthority()),
                        JoinClient.certificate(issued),
                        key.key());
        return files.keep(identity, membersOf(reply));
    }

    /**
     * Returns the metadata servers, or an empty list for a single server, because that may listen
     * on all addresses.
     */
    private static List<MetadataMember> membersOf(JoinReply reply) {
        FindLeaderReply group = reply.getGroup();
        return group.getMembersCount() > 1 ? group.getMembersList() : List.of();
    }
}
