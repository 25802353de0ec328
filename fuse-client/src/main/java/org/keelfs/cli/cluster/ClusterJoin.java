package org.keelfs.cli.cluster;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.keelfs.base.Endpoints;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.Services;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "join",
        description = {
            "Makes this host a part of a cluster: with storage nodes, as a client, or both.",
            "On a host that has joined before, renews the certificates that have expired.",
            "`keelfs cluster invite` prints the token. It works once."
        })
final class ClusterJoin implements Callable<Integer> {
    private static final int TIMEOUT_MS = 10_000;

    @Mixin ClusterCommand.Options options = new ClusterCommand.Options();

    @Parameters(paramLabel = "TOKEN", description = "From `cluster create` or `cluster invite`.")
    String token = "";

    @Option(names = "--client", description = "Lets this host mount volumes.")
    boolean client;

    @Override
    public Integer call() throws Exception {
        List<Path> disks = options.disks;
        ConfigFiles files = options.files();
        // Without options, a host joins again as what it was.
        boolean again = disks.isEmpty() && !client;
        if (again && files.all().isEmpty()) {
            throw new CliException(ExitCode.USAGE, "--node DIR or --client is missing");
        }
        ClusterCommand.requireDirectories(disks);
        JoinToken invitation = JoinToken.decode(token);
        requireSameCluster(files.paths(), invitation);
        List<String> processes = new ArrayList<>();
        if (again || !disks.isEmpty()) {
            processes.addAll(files.names("node"));
        }
        boolean stores = !disks.isEmpty() || !processes.isEmpty();
        if (again || client) {
            processes.add("client");
        }
        if (!stores) {
            join(files, invitation, processes);
            return ExitCode.OK;
        }
        try (Services services = options.services()) {
            join(files, invitation, processes);
            services.start(files.servers());
            services.run();
        }
        return ExitCode.OK;
    }

    private static void requireSameCluster(InstallPaths paths, JoinToken invitation)
            throws IOException {
        Path file = paths.pki().resolve("ca.crt");
        if (!Files.exists(file)) {
            return;
        }
        X509Certificate authority = TlsIdentity.readCertificate(file);
        if (!PeerIdentity.fingerprintOf(authority).equals(invitation.authority())) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "this host belongs to another cluster: '%s' (%s)"
                            .formatted(CertificateAuthority.clusterOf(authority), file));
        }
    }

    /**
     * @param processes whose certificates are renewed if they have expired
     */
    private void join(ConfigFiles files, JoinToken invitation, List<String> processes)
            throws IOException {
        // This may fail, for example without root. So it runs before the token is used up.
        files.prepare();
        try (var _ = files.lock()) {
            List<Path> fresh = new ArrayList<>();
            for (Path disk : options.disks) {
                if (files.nodeOn(disk) == null) {
                    fresh.add(disk);
                }
            }
            obtainCertificates(files, invitation, fresh, files.expired(processes));
        } catch (CertificateEncodingException e) {
            throw new IOException("a certificate of this host is unusable", e);
        }
    }

    private void obtainCertificates(
            ConfigFiles files,
            JoinToken invitation,
            List<Path> fresh,
            Map<Path, X509Certificate> expired)
            throws IOException, CertificateEncodingException {
        boolean newClient = client && !Files.exists(files.paths().client());
        if (fresh.isEmpty() && !newClient && expired.isEmpty()) {
            System.err.println("this host has joined already");
            if (client) {
                System.err.printf(
                        "if its certificate was revoked, remove %s and join again%n",
                        files.paths().client());
            }
            return;
        }
        List<KeyRequest> nodeKeys = new ArrayList<>();
        for (Path _ : fresh) {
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
        Admitted admitted = ask(invitation, request.build());
        JoinReply reply = admitted.reply;
        var renewed = reply.getRenewedList().iterator();
        for (Path file : expired.keySet()) {
            PemFile.write(file, certificate(renewed.next()));
            System.err.println("renewed " + file);
        }
        X509Certificate authority = certificate(reply.getAuthority());
        PemFile.write(files.paths().pki().resolve("ca.crt"), authority);
        var server = new ConfigFiles.Metadata(invitation.host(), reply.getMetadataPort());
        for (int i = 0; i < fresh.size(); i++) {
            X509Certificate issued = certificate(reply.getNodeCertificates(i));
            String name = files.keep(new TlsIdentity(authority, issued, nodeKeys.get(i).key()));
            files.node(
                    files.nextNode(),
                    name,
                    fresh.get(i),
                    admitted.ownAddress,
                    options.rack,
                    server);
        }
        System.err.printf(
                "this host has joined the cluster %s%n", CertificateAuthority.clusterOf(authority));
        if (newClient) {
            X509Certificate issued = certificate(reply.getClientCertificate());
            String name = files.keep(new TlsIdentity(authority, issued, clientKey.key()));
            files.password(invitation.secret().decrypt(reply.getPassword().toByteArray()));
            files.client("client", reply.getVolume(), name, server, "");
            System.err.printf(
                    "to mount the volume: keelfs mount %s DIRECTORY%n", reply.getVolume());
        }
    }

    /**
     * @param ownAddress of this host, as the server sees it
     */
    private record Admitted(JoinReply reply, String ownAddress) {}

    private static Admitted ask(JoinToken invitation, JoinRequest request) throws IOException {
        try (var connection = JoinConnection.connect(invitation, TIMEOUT_MS)) {
            connection.send(request);
            JoinReply reply = connection.receive(JoinReply.parser());
            if (!reply.getRefused().isEmpty()) {
                throw new CliException(ExitCode.REFUSED, reply.getRefused());
            }
            return new Admitted(reply, ThisHost.lasting(connection.ownAddress()));
        } catch (ConnectException | SocketTimeoutException e) {
            throw new CliException(
                    ExitCode.UNREACHABLE,
                    "%s does not answer: %s"
                            .formatted(
                                    Endpoints.of(invitation.host(), invitation.port()),
                                    e.getMessage()));
        }
    }

    private static X509Certificate certificate(ByteString encoded) throws IOException {
        try {
            return TlsIdentity.certificateOf(encoded.toByteArray());
        } catch (CertificateException e) {
            throw new IOException("the server sent an unusable certificate", e);
        }
    }
}
