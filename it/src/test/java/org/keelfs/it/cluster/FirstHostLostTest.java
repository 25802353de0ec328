package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigFile;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/** A cluster of several metadata servers needs nothing of the host that has created it. */
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class FirstHostLostTest {
    private static final int REFUSED = 5;
    private static final int NODE = 4;
    private static final int CLIENT = 5;
    private static final int NEW_SERVER = 6;
    private static final String WEBHOOK = "http://127.0.0.1:9/secret";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Hosts hosts;

    @BeforeEach
    void prepare() throws IOException {
        hosts = new Hosts(directory, NEW_SERVER);
    }

    @AfterEach
    void stop() throws Exception {
        hosts.close();
    }

    @Test
    void theSecondHostTakesOverEverything() throws Exception {
        Process first = createWithWebhook();
        // The node's configuration names the first host only.
        Path disk = Files.createDirectories(hosts.home(NODE).resolve("disk"));
        Process node = join(NODE, invite(1, "--no-metadata"), "--node=" + disk);
        assertEquals(
                REFUSED,
                hosts.run(
                                2,
                                "cluster",
                                "join",
                                invite(1, "--no-metadata"),
                                "--metadata",
                                "--foreground")
                        .exitCode());
        assertTrue(Files.notExists(hosts.home(2).resolve("pki/ca.key")));
        joinAsServer(2, invite(1, "--metadata"), "metadata2");
        Process third = joinAsServer(3, invite(1, "--metadata"), "metadata3");
        hosts.run(1, "status", "--wait-nodes", "1", "--timeout", "50").orThrow();
        Path file = Files.writeString(directory.resolve("greeting"), "from the first host");
        hosts.run(1, "put", file.toString(), "greeting").orThrow();
        String earlyToken = invite(1, "--client");
        Path members = hosts.home(NODE).resolve("node-pki/host4-node1.members");
        hosts.await("the node's list", () -> contains(members, "metadata3"));

        hosts.destroy(1, first);
        hosts.stop(node);

        var member = hosts.run(2, "cluster", "revoke", "metadata1", "--force");
        assertTrue(member.errors().contains("keelfs metadata remove metadata1"), member.errors());
        hosts.run(2, "metadata", "remove", "metadata1").orThrow();
        hosts.run(2, "cluster", "revoke", "metadata1").orThrow();
        // This token names the first host first.
        hosts.runIn(directory.resolve("early"), CLIENT, "cluster", "join", earlyToken, "--client")
                .orThrow();
        hosts.run(2, "cluster", "revoke", "admin").orThrow();
        hosts.run(CLIENT, "cluster", "join", invite(2, "--client"), "--client").orThrow();
        joinAsServer(NEW_SERVER, invite(2, "--metadata"), "metadata4");
        Path settings = hosts.home(NEW_SERVER).resolve("conf/metadata1.yaml");
        assertEquals(WEBHOOK, ConfigFile.read(settings).get("alert-webhook"));
        assertFalse(
                Files.getPosixFilePermissions(settings).contains(PosixFilePermission.OTHERS_READ));

        Path ofNode = rebootWithOldCertificate(NODE, "node-pki", "host4-node1", Role.NODE);
        assertEquals("from the first host", hosts.run(CLIENT, "get", "greeting", "-").orThrow());
        awaitRenewal(ofNode);
        hosts.stop(third);
        awaitRenewal(rebootWithOldCertificate(3, "pki", "metadata3", Role.METADATA));
        hosts.await(
                "a leader and two followers",
                () -> serversOf(NEW_SERVER).equals(List.of("follower", "follower", "leader")));
    }

    private Process createWithWebhook() throws Exception {
        Process created =
                hosts.start(1, "cluster", "create", "--name=prod", "--replicas=1", "--foreground");
        hosts.await("the first server", () -> hosts.errors(1).contains("running"));
        assertTrue(hosts.errors(1).contains("keelfs snapshot schedule --keep"), hosts.errors(1));
        hosts.stop(created);
        Files.writeString(
                hosts.home(1).resolve("conf/metadata1.yaml"),
                "alert-webhook: " + WEBHOOK + "\n",
                StandardOpenOption.APPEND);
        Process restarted = hosts.start(1, "cluster", "run");
        hosts.await("its restart", () -> hosts.run(1, "metadata", "list").exitCode() == 0);
        return restarted;
    }

    private String invite(int host, String... options) {
        var words = new ArrayList<>(List.of("cluster", "invite"));
        words.addAll(List.of(options));
        return Hosts.tokenOf(hosts.run(host, words.toArray(String[]::new)).orThrow());
    }

    private Process join(int host, String token, String option) throws IOException {
        Process process = hosts.start(host, "cluster", "join", token, option, "--foreground");
        hosts.await("the join of host " + host, () -> hosts.errors(host).contains("running"));
        return process;
    }

    private Process joinAsServer(int host, String token, String name) throws IOException {
        Process process = join(host, token, "--metadata");
        assertTrue(hosts.errors(host).contains(name + " is a member"), hosts.errors(host));
        return process;
    }

    /** The sorted roles in `metadata list`. */
    private List<String> serversOf(int host) {
        return hosts.run(host, "metadata", "list")
                .output()
                .lines()
                .filter(line -> line.startsWith("metadata"))
                .map(line -> line.replaceFirst(".* (leader|follower|down)\\b.*", "$1"))
                .sorted()
                .toList();
    }

    /** Starts a stopped host with a certificate that ends in ten minutes. Returns its file. */
    private Path rebootWithOldCertificate(int host, String pki, String name, Role role)
            throws IOException {
        // A copy of the authority, so that no server finds the certificate in its directory.
        Path authority = Files.createDirectories(directory.resolve("authority" + host));
        for (String each : List.of("ca.crt", "ca.key")) {
            Files.copy(hosts.home(2).resolve("pki").resolve(each), authority.resolve(each));
        }
        Instant now = Instant.now();
        TlsIdentity old =
                CertificateAuthority.load(authority)
                        .issue(
                                name,
                                role,
                                List.of(),
                                List.of(),
                                now.minus(PeerIdentity.BACKDATED),
                                now.plus(Duration.ofMinutes(10)));
        Path file = hosts.home(host).resolve(pki).resolve(name + ".crt");
        PemFile.write(file.resolveSibling(name + ".key"), old.key());
        PemFile.write(file, old.certificate());
        hosts.start(host, "cluster", "run");
        hosts.run(2, "status", "--wait-nodes", "1", "--timeout", "50").orThrow();
        return file;
    }

    /** Waits until the file is renewed, and the leader knows it. */
    private void awaitRenewal(Path file) {
        Instant far = Instant.now().plus(Duration.ofDays(300));
        hosts.await("the renewal of " + file, () -> endOf(file).isAfter(far));
        String line =
                "(?s).*\\n%s +\\w+ +valid +\\S+ +%s.*"
                        .formatted(
                                String.valueOf(file.getFileName()).replace(".crt", ""),
                                endOf(file));
        hosts.await(
                "the row of " + file,
                () -> hosts.run(2, "cluster", "certificates").output().matches(line));
    }

    private static Instant endOf(Path certificate) {
        try {
            return TlsIdentity.readCertificate(certificate).getNotAfter().toInstant();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean contains(Path file, String text) {
        try {
            return Files.exists(file) && Files.readString(file).contains(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
