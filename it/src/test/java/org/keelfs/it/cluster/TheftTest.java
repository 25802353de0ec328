package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.crypto.LoginSecret;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinToken;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.LoginRequest;

/**
 * The commands of docs/operations/theft.md. One of three metadata hosts is stolen, and the thief
 * has all of its files, an open invitation, a token for the metrics and the proof of a password.
 */
@Timeout(value = 1_500, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class TheftTest {
    private static final int STOLEN = 1;
    private static final int RESTORED = 2;
    private static final int FORMER_SERVER = 3;
    private static final int NODE = 4;
    private static final int LATE_CLIENT = 5;
    private static final int STOLEN_CLIENT = 6;

    private static final int KILLED = 128 + 9;
    private static final int METADATA_PORT = 7440;
    private static final int JOIN_PORT = 7441;
    private static final int RAFT_PORT = 7443;
    private static final int NODE_PORT = 7450;
    private static final String PASSWORD = "her-first-password";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Hosts hosts;
    private DocumentedCommands page;
    private final Map<Integer, Process> servers = new TreeMap<>();
    private JoinToken openInvitation;
    private String metricsToken;

    @Test
    void theClusterKeepsItsDataAndLocksTheThiefOut() throws Exception {
        hosts = new Hosts(directory, STOLEN_CLIENT);
        hosts.connectOutside();
        page = new DocumentedCommands(hosts, "theft.md");
        createCluster();
        storeData();
        loseAUserAndAClient();

        hosts.destroy(STOLEN, servers.remove(STOLEN));
        String restore = page.take("metadata restore").replace("/var/lib/keelfs", "data");
        assertFails(RESTORED, restore, "stop it first");
        stopAll();
        assertEquals(KILLED, killAtStep(RESTORED, restore, 2).exitCode());
        assertFails(RESTORED, "keelfs cluster run", "was interrupted");
        String report = killAtEachStep(RESTORED, () -> restore).orThrow();
        assertTrue(
                report.contains("alice, bob") && report.contains("private volume diary"), report);
        recover();
        assertDataIsWhole();
        assertThiefIsLockedOut();
        assertOnlyThePresentAuthorityOpens(RESTORED, RAFT_PORT);
        page.assertAllHaveRun();

        restoreOlderBackup();
        assertDataIsWhole();
        assertThiefIsLockedOut();
    }

    private void createCluster() throws IOException {
        start(STOLEN, "create", "--name=prod", "--invite=0", disk(STOLEN));
        for (int host : List.of(RESTORED, FORMER_SERVER)) {
            String token = invite(STOLEN, "--metadata --node --client");
            start(host, "join", token, "--metadata", "--client", disk(host));
        }
        start(NODE, "join", invite(STOLEN, "--node"), disk(NODE));
        for (int host : List.of(LATE_CLIENT, STOLEN_CLIENT)) {
            hosts.run(host, "cluster", "join", invite(STOLEN, "--client"), "--client").orThrow();
        }
        sh(STOLEN, "keelfs status --wait-nodes 4 --timeout 50");
        sh(LATE_CLIENT, "echo 'clean-cache: 48M' >>conf/client.yaml");
    }

    private void storeData() {
        sh(
                RESTORED,
                """
                echo old >f; keelfs put f file; keelfs snapshot create before; echo new >f; keelfs put f file
                keelfs quota set --new-private-volumes --size 1G; keelfs user add bob
                echo %s >../password; chmod 600 ../password
                as laptop login "$(keelfs user add alice --volume main)" --password-file ../password
                as laptop volume create diary --private --password-file ../password
                echo secret >f; as laptop put f entry --volume diary
                keelfs metadata backup ../old.backup
                """
                        .formatted(PASSWORD));
    }

    private void loseAUserAndAClient() throws Exception {
        page.run(RESTORED, "user disable");
        page.run(RESTORED, "cluster revoke host6-client1");
        assertFails(STOLEN_CLIENT, "keelfs get file -", "revoked");

        openInvitation = JoinToken.decode(invite(STOLEN, "--client"));
        metricsToken =
                sh(
                                STOLEN,
                                "keelfs dashboard --metrics | sed -n 's/.*credentials: *//p' | tr -d '\"'")
                        .strip();
        assertEquals("200", metricsStatus(STOLEN));
        assertEquals("", logInWithOldProof(STOLEN));
    }

    private void recover() throws Exception {
        start(RESTORED, "run");
        sh(RESTORED, "keelfs status --wait-nodes 1 --timeout 50");
        page.run(RESTORED, "volume passwd");

        String join = page.take("cluster join") + " --foreground";
        String invite = page.take("cluster invite").replace("keelfs cluster invite", "");
        var _ = killAtEachStep(FORMER_SERVER, () -> join + " " + invite(RESTORED, invite));
        start(FORMER_SERVER, "run");
        start(NODE, "join", invite(RESTORED, "--node"));
        sh(RESTORED, "keelfs status --wait-nodes 3 --timeout 50");
        hosts.await(
                "the second server",
                () -> sh(RESTORED, "keelfs metadata list").contains("follower"));

        page.run(RESTORED, "cluster revoke host1-node1");
        page.run(RESTORED, "node remove");
        page.run(RESTORED, "fsck");
        sh(RESTORED, page.take("metadata backup").replace("/var/backups/keelfs/", "../new.backup"));
        sh(
                RESTORED,
                "as laptop login '%s' --generate-password"
                        .formatted(page.run(RESTORED, "user passwd").strip()));
        sh(LATE_CLIENT, "keelfs cluster join " + invite(RESTORED, "--client"));
        sh(LATE_CLIENT, "grep -x 'clean-cache: 48M' conf/client.yaml; keelfs ls");
        sh(FORMER_SERVER, "keelfs metadata backup --verify ../new.backup; keelfs ls");
    }

    /** The volume's password of the backup is in use again, and so is the stolen host's node. */
    private void restoreOlderBackup() throws Exception {
        stopAll();
        String report =
                sh(
                        RESTORED,
                        "keelfs metadata restore ../old.backup --key-file ../destroyed1/secret/backup.key");
        assertTrue(report.contains("earlier certificate authority"), report);
        sh(FORMER_SERVER, "rm conf/metadata1.yaml");
        sh(RESTORED, "cp secret/volume.pass.until-* secret/volume.pass");
        for (int host : List.of(RESTORED, FORMER_SERVER, NODE)) {
            start(host, "run");
        }
        sh(RESTORED, "keelfs status --wait-nodes 3 --timeout 50");
        sh(
                RESTORED,
                "rm ../new.backup; keelfs node remove host1-node1; keelfs fsck --repair; keelfs metadata backup ../new.backup");
        sh(
                RESTORED,
                "token=$(keelfs user passwd alice); keelfs user enable alice; as laptop login $token --generate-password");
    }

    private void assertDataIsWhole() {
        assertEquals(
                "new\nold\nsecret\n",
                sh(
                        RESTORED,
                        "keelfs get file -; keelfs get .snapshots/before/file -; as laptop get entry - --volume diary"));
    }

    private void assertThiefIsLockedOut() throws Exception {
        Path loot = directory.resolve("destroyed" + STOLEN);
        var stolen = CertificateAuthority.load(loot.resolve("pki"));
        var present = CertificateAuthority.load(hosts.home(RESTORED).resolve("pki"));
        assertOnlyThePresentAuthorityOpens(RESTORED, METADATA_PORT);
        assertOnlyThePresentAuthorityOpens(RESTORED, NODE_PORT);
        assertOnlyThePresentAuthorityOpens(NODE, NODE_PORT);
        assertEquals("401", metricsStatus(RESTORED));
        assertTrue(logInWithOldProof(RESTORED).contains("wrong password"));
        assertFails(
                RESTORED,
                "keelfs metadata backup --verify ../new.backup --key-file "
                        + loot.resolve("secret/backup.key"),
                "needs the backup key");

        var request = JoinRequest.newBuilder().setHostname("thief").setClientKey(newKey());
        assertTrue(refusal(request, openInvitation.secret()).contains("this token was used"));

        // With an invitation for nodes, he asks for the role of a server for a genuine node's key.
        Path node = hosts.home(NODE).resolve("node-pki/host4-node1.crt");
        PublicKey key = TlsIdentity.readCertificate(node).getPublicKey();
        X509Certificate forged =
                stolen.certify(
                        new PeerIdentity(
                                Role.METADATA, "host4-node1", "", Long.MAX_VALUE, Set.of()),
                        key);
        X509Certificate renewed =
                JoinClient.certificate(ask(renewalOf(forged), invitationForNodes()).getRenewed(0));
        assertEquals(
                present.holderOf(TlsIdentity.readCertificate(node)).issuedMs(),
                present.holderOf(renewed).issuedMs());
        assertEquals(Role.NODE, present.holderOf(renewed).role());

        // A node that joined after the backup is not known, and keeps its name.
        String late = "late" + System.nanoTime();
        X509Certificate unknown =
                stolen.certify(late, Role.NODE, List.of(), KeyRequest.create().encoded());
        renewed =
                JoinClient.certificate(ask(renewalOf(unknown), invitationForNodes()).getRenewed(0));
        assertEquals(late, present.holderOf(renewed).commonName());

        OneTimeSecret secret = invitationForNodes();
        X509Certificate admin =
                stolen.certify("unknown", Role.ADMIN, List.of(), KeyRequest.create().encoded());
        assertTrue(refusal(renewalOf(admin), secret).contains("knows no storage node"));
        X509Certificate ownKey =
                stolen.certify("host4-node1", Role.NODE, List.of(), KeyRequest.create().encoded());
        assertTrue(refusal(renewalOf(ownKey), secret).contains("knows no storage node"));
        for (String file :
                List.of("pki/metadata1.crt", "pki/admin.crt", "node-pki/host1-node1.crt")) {
            assertNotEquals(
                    "",
                    refusal(renewalOf(TlsIdentity.readCertificate(loot.resolve(file))), secret),
                    file);
        }
    }

    private void assertOnlyThePresentAuthorityOpens(int host, int port) throws IOException {
        var stolen = CertificateAuthority.load(directory.resolve("destroyed" + STOLEN + "/pki"));
        var present = CertificateAuthority.load(hosts.home(RESTORED).resolve("pki"));
        assertTrue(accepts(host, port, present), "port " + port);
        assertFalse(accepts(host, port, stolen), "port " + port);
    }

    /** Whether a port completes the handshake with a new server's certificate of this authority. */
    private boolean accepts(int host, int port, CertificateAuthority authority) throws IOException {
        KeyRequest key = KeyRequest.create();
        PemFile.write(directory.resolve("probe.key"), key.key());
        PemFile.write(
                directory.resolve("probe.crt"),
                authority.certify("probe", Role.METADATA, List.of(), key.encoded()));
        String script =
                """
                python3 - <<'END'
                import socket, ssl
                tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
                tls.load_cert_chain("../probe.crt", "../probe.key")
                connection = socket.create_connection(("%s", %d), 3)
                try:
                    print(tls.wrap_socket(connection).recv(1) != b"")
                except TimeoutError:
                    print(True)
                except OSError:
                    print(False)
                END
                """;
        return sh(STOLEN_CLIENT, script.formatted(hosts.addressOf(host), port)).equals("True\n");
    }

    private String metricsStatus(int host) {
        return sh(
                STOLEN_CLIENT,
                "curl -skL --location-trusted -o /dev/null -w '%%{http_code}' -H 'Authorization: Bearer %s' https://%s:7442/metrics"
                        .formatted(metricsToken, hosts.addressOf(host)));
    }

    /** Returns the refusal, or an empty text. */
    private String logInWithOldProof(int host) throws Exception {
        var secret =
                LoginSecret.ofPassword(
                        PASSWORD.getBytes(StandardCharsets.UTF_8),
                        openInvitation.authority(),
                        "alice");
        var request =
                JoinRequest.newBuilder()
                        .setProof(ByteString.copyFrom(secret.proof()))
                        .setLogin(LoginRequest.newBuilder().setName("alice"));
        try {
            var _ = joinPort(host).ask(request.build());
            return "";
        } catch (CliException e) {
            return e.getMessage();
        }
    }

    private OneTimeSecret invitationForNodes() {
        return JoinToken.decode(invite(RESTORED, "--node")).secret();
    }

    private static ByteString newKey() throws IOException {
        return ByteString.copyFrom(KeyRequest.create().encoded());
    }

    private static JoinRequest.Builder renewalOf(X509Certificate certificate) throws Exception {
        return JoinRequest.newBuilder()
                .setHostname("thief")
                .addExpired(ByteString.copyFrom(certificate.getEncoded()));
    }

    /** The certificate of an authority is public, so the thief can trust the present one. */
    private JoinClient joinPort(int host) throws IOException {
        X509Certificate authority =
                TlsIdentity.readCertificate(hosts.home(host).resolve("pki/ca.crt"));
        return new JoinClient(
                new JoinToken(
                        List.of(
                                InetSocketAddress.createUnresolved(
                                        hosts.addressOf(host), JOIN_PORT)),
                        PeerIdentity.fingerprintOf(authority),
                        openInvitation.secret()));
    }

    private JoinReply ask(JoinRequest.Builder request, OneTimeSecret secret) throws Exception {
        return joinPort(RESTORED)
                .ask(request.setProof(ByteString.copyFrom(secret.proof())).build())
                .reply();
    }

    private String refusal(JoinRequest.Builder request, OneTimeSecret secret) {
        CliException refused = assertThrows(CliException.class, () -> ask(request, secret));
        assertEquals(ExitCode.REFUSED, ExitCode.of(refused), refused.getMessage());
        return refused.getMessage();
    }

    /**
     * Kills a command at its first rename(2), runs it again and kills it at the second one, and so
     * on, until it has no rename left. Each change of a file is such a rename. A command that goes
     * on to run servers is ended then.
     */
    private Shell.Result killAtEachStep(int host, Supplier<String> command) {
        for (int step = 1; ; step++) {
            Shell.Result result = killAtStep(host, command.get(), step);
            if (result.exitCode() != KILLED) {
                result.orThrow();
                assertTrue(step > 3, "killed too rarely: " + step);
                return result;
            }
        }
    }

    private Shell.Result killAtStep(int host, String command, int step) {
        String script =
                """
                    keelfs() { exec strace -f -qq -o /dev/null -e trace=/^rename -e inject=/^rename:signal=KILL:when=%d "$KEELFS" "$@" --dir "$PWD"; }
                    : >said; (%s) 2>said & tracer=$!
                    while kill -0 $tracer 2>/dev/null && ! grep -q 'joined the cluster\\|joined already' said; do sleep 0.1; done
                    cat said >&2; if ! grep -q joined said; then wait $tracer; else kill $(pgrep -P $tracer) || true; wait $tracer || true; fi
                    """;
        return hosts.shell(host, script.formatted(step, command));
    }

    private String disk(int host) throws IOException {
        return "--node=" + Files.createDirectories(directory.resolve("disk" + host));
    }

    private String invite(int host, String options) {
        return Hosts.tokenOf(sh(host, "keelfs cluster invite " + options));
    }

    private void start(int host, String... words) throws IOException {
        var command = new ArrayList<>(List.of("cluster"));
        command.addAll(List.of(words));
        if (!words[0].equals("run")) {
            command.add("--foreground");
        }
        servers.put(host, hosts.start(host, command.toArray(String[]::new)));
        hosts.await("host " + host, () -> hosts.errors(host).contains("running"));
    }

    private void stopAll() throws InterruptedException {
        for (Process process : servers.values()) {
            hosts.stop(process);
        }
        servers.clear();
    }

    @CanIgnoreReturnValue
    private String sh(int host, String script) {
        return hosts.shell(host, script).named(script).orThrow();
    }

    private void assertFails(int host, String script, String reason) {
        Shell.Result result = hosts.shell(host, script);
        assertTrue(result.exitCode() != 0 && result.errors().contains(reason), result::toString);
    }
}
