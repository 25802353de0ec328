package org.keelfs.cli;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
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
            "Makes this machine a part of a cluster: with storage nodes, as a client, or both.",
            "`keelfs cluster invite` prints the token. It works once."
        })
final class ClusterJoin implements Callable<Integer> {
    private static final int TIMEOUT_MS = 10_000;

    @Mixin ClusterCommand.Options options = new ClusterCommand.Options();

    @Parameters(paramLabel = "TOKEN", description = "From `cluster create` or `cluster invite`.")
    String token = "";

    @Option(names = "--client", description = "Lets this machine mount volumes.")
    boolean client;

    @Override
    public Integer call() throws Exception {
        List<Path> disks = options.disks;
        if (disks.isEmpty() && !client) {
            throw new CliException(ExitCode.USAGE, "--node DIR or --client is missing");
        }
        ClusterCommand.requireDirectories(disks);
        JoinToken invitation = JoinToken.decode(token);
        PartFiles files = options.files();
        requireSameCluster(files.places(), invitation);
        if (disks.isEmpty()) {
            join(files, invitation, List.of());
            return ExitCode.OK;
        }
        try (Services services = options.services()) {
            List<Path> fresh = new ArrayList<>();
            for (Path disk : disks) {
                if (files.nodeOn(disk) == null) {
                    fresh.add(disk);
                }
            }
            join(files, invitation, fresh);
            services.start(files.parts());
            services.run();
        }
        return ExitCode.OK;
    }

    private static void requireSameCluster(Places places, JoinToken invitation) throws IOException {
        Path file = places.pki().resolve("ca.crt");
        if (!Files.exists(file)) {
            return;
        }
        X509Certificate authority = TlsIdentity.readCertificate(file);
        if (!PeerIdentity.fingerprintOf(authority).equals(invitation.authority())) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "this machine belongs to another cluster: '%s' (%s)"
                            .formatted(CertificateAuthority.clusterOf(authority), file));
        }
    }

    private void join(PartFiles files, JoinToken invitation, List<Path> fresh) throws IOException {
        boolean newClient = client && !Files.exists(files.places().client());
        if (fresh.isEmpty() && !newClient) {
            System.err.println("this machine has joined already");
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
                        .setMachine(ThisMachine.name());
        nodeKeys.forEach(key -> request.addNodeKeys(ByteString.copyFrom(key.encoded())));
        if (newClient) {
            request.setClientKey(ByteString.copyFrom(clientKey.encoded()));
        }
        // This may fail, for example without root. So it runs before the token is used up.
        files.prepare();
        Admitted admitted = ask(invitation, request.build());
        JoinReply reply = admitted.reply;
        Path pki = files.places().pki();
        X509Certificate authority = certificate(reply.getAuthority());
        PemFile.write(pki.resolve("ca.crt"), authority);
        var server = new PartFiles.Metadata(invitation.host(), reply.getMetadataPort());
        for (int i = 0; i < fresh.size(); i++) {
            String name = keep(pki, nodeKeys.get(i).key(), reply.getNodeCertificates(i));
            files.node(
                    files.nextNode(),
                    name,
                    fresh.get(i),
                    admitted.ownAddress,
                    options.rack,
                    server);
        }
        System.err.printf(
                "this machine has joined the cluster %s%n",
                CertificateAuthority.clusterOf(authority));
        if (newClient) {
            String name = keep(pki, clientKey.key(), reply.getClientCertificate());
            files.password(invitation.secret().decrypt(reply.getPassword().toByteArray()));
            files.client("client", reply.getVolume(), name, server, "");
            System.err.printf(
                    "to mount the volume: keelfs mount %s DIRECTORY%n", reply.getVolume());
        }
    }

    /**
     * @param ownAddress of this machine, as the server sees it
     */
    private record Admitted(JoinReply reply, String ownAddress) {}

    private static Admitted ask(JoinToken invitation, JoinRequest request) throws IOException {
        try (var connection = JoinConnection.connect(invitation, TIMEOUT_MS)) {
            connection.send(request);
            JoinReply reply = connection.receive(JoinReply.parser());
            if (!reply.getRefused().isEmpty()) {
                throw new CliException(ExitCode.REFUSED, reply.getRefused());
            }
            return new Admitted(reply, connection.ownAddress().getHostAddress());
        } catch (ConnectException | SocketTimeoutException e) {
            throw new CliException(
                    ExitCode.UNREACHABLE,
                    "%s:%d does not answer: %s"
                            .formatted(invitation.host(), invitation.port(), e.getMessage()));
        }
    }

    /** Writes a key and its certificate. Returns the name in the certificate. */
    private static String keep(Path pki, PrivateKey key, ByteString encoded) throws IOException {
        X509Certificate certificate = certificate(encoded);
        try {
            String name = PeerIdentity.of(certificate).commonName();
            PemFile.write(pki.resolve(name + ".key"), key);
            PemFile.write(pki.resolve(name + ".crt"), certificate);
            return name;
        } catch (CertificateException e) {
            throw new IOException("the server sent an unusable certificate", e);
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
