package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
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
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;

/** {@code cluster create} and {@code cluster join} on hosts that have run them before. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class SetUpAgainTest {
    private static final int REFUSED = 5;
    private static final int IN_USE = 6;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Hosts hosts;

    @BeforeEach
    void prepare() throws IOException {
        hosts = new Hosts(directory, 2);
    }

    @AfterEach
    void stop() throws Exception {
        hosts.close();
    }

    private Process create() throws IOException {
        Process first =
                hosts.start(
                        1,
                        "cluster",
                        "create",
                        "--name",
                        "prod",
                        "--replicas",
                        "1",
                        "--single-metadata",
                        "--foreground");
        hosts.await("a token", () -> hosts.tokens().size() == 1);
        return first;
    }

    private Process join(String token, String... options) throws IOException {
        var words = new ArrayList<>(List.of("cluster", "join", token, "--foreground"));
        words.addAll(List.of(options));
        Process second = hosts.start(2, words.toArray(String[]::new));
        hosts.await("the join", () -> hosts.errors(2).contains("running"));
        return second;
    }

    private String invite(String... options) {
        var words = new ArrayList<>(List.of("cluster", "invite"));
        words.addAll(List.of(options));
        return Hosts.tokenOf(hosts.run(1, words.toArray(String[]::new)).orThrow());
    }

    @Test
    void hostsWhoseCertificatesHaveExpiredComeBackWithTheirStores() throws Exception {
        Process first = create();
        String disk = Files.createDirectories(hosts.home(2).resolve("disk")).toString();
        Process second = join(hosts.tokens().getFirst(), "--node", disk);
        hosts.run(2, "cluster", "join", invite("--client"), "--client").orThrow();
        hosts.run(1, "status", "--wait-nodes", "1", "--timeout", "60").orThrow();
        Path file = Files.writeString(directory.resolve("greeting"), "from last year");
        hosts.run(2, "put", file.toString(), "greeting").orThrow();
        hosts.stop(second);
        expire(2, "node1");
        expire(2, "client");
        assertEquals(REFUSED, hosts.run(2, "get", "greeting", "-").exitCode());

        String listed = hosts.run(1, "cluster", "certificates", "--json").orThrow();
        assertEquals(2, listed.lines().filter(line -> line.contains("expired")).count(), listed);
        hosts.run(2, "cluster", "join", invite("--client"), "--client").orThrow();
        hosts.run(2, "ls").orThrow();

        hosts.stop(first);
        for (String process : List.of("metadata1", "admin", "client")) {
            expire(1, process);
        }
        create();
        join(hosts.tokens().getFirst());
        assertEquals("from last year", hosts.run(2, "get", "greeting", "-").orThrow());
        hosts.run(1, "ls").orThrow();
        String nodes = hosts.run(1, "node", "list").orThrow();
        assertEquals(1, nodes.lines().filter(line -> line.contains("host2-node")).count());
    }

    @Test
    void aServerThatARestoreHasRevokedJoinsOnlyAsANewOne() throws Exception {
        Process first = create();
        String used = invite("--metadata");
        hosts.stop(join(used, "--metadata"));
        // A sound server starts again, although the group has no leader without it.
        Process second = join(used, "--metadata");
        hosts.await("the member", () -> hosts.errors(2).contains("metadata2 is a member"));
        String backup = directory.resolve("backup").toString();
        hosts.run(1, "metadata", "backup", backup).orThrow();
        hosts.stop(second);
        hosts.stop(first);
        hosts.run(1, "metadata", "restore", backup, "--accept").orThrow();
        Process restored = hosts.start(1, "cluster", "run");
        hosts.await("the restored server", () -> hosts.run(1, "metadata", "list").exitCode() == 0);
        String token = invite("--metadata");
        var refused = hosts.run(2, "cluster", "join", token, "--metadata", "--foreground");
        Path config = hosts.home(2).resolve("conf/metadata1.yaml");
        assertTrue(
                refused.exitCode() == REFUSED && refused.errors().contains("remove " + config),
                refused::toString);
        hosts.stop(restored);
        var unasked = hosts.run(2, "cluster", "join", token, "--metadata", "--foreground");
        assertTrue(
                unasked.exitCode() != 0 && unasked.errors().contains("does not respond"),
                unasked::toString);
        hosts.start(1, "cluster", "run");
        hosts.await("the restarted server", () -> hosts.run(1, "metadata", "list").exitCode() == 0);
        Files.delete(config);
        join(token, "--metadata");
        hosts.await("the new member", () -> hosts.errors(2).contains("metadata3 is a member"));
    }

    @Test
    void aServerIsNotStartedBesideTheRestoredOneOfItsName() throws Exception {
        Process first = create();
        String backup = directory.resolve("backup").toString();
        hosts.run(1, "metadata", "backup", backup).orThrow();
        hosts.stop(first);
        String key = hosts.home(1).resolve("secret/backup.key").toString();
        hosts.run(2, "metadata", "restore", backup, "--key-file", key, "--accept").orThrow();
        hosts.start(2, "cluster", "run");
        hosts.await("the restored server", () -> hosts.run(2, "metadata", "list").exitCode() == 0);
        String token = Hosts.tokenOf(hosts.run(2, "cluster", "invite", "--metadata").orThrow());
        var refused = hosts.run(1, "cluster", "join", token, "--metadata", "--foreground");
        assertTrue(
                refused.exitCode() == REFUSED
                        && refused.errors().contains("its certificate is revoked"),
                refused::toString);
    }

    /** Gives a process a later certificate of its name that has ended. */
    private void expire(int host, String process) throws IOException {
        Path cert = setting(host, process, "cert");
        Path key = setting(host, process, "key");
        Path pki = hosts.home(1).resolve("pki");
        PeerIdentity holder = TlsIdentity.load(pki.resolve("ca.crt"), cert, key).self();
        Instant from = Instant.now().minus(PeerIdentity.BACKDATED);
        String name = holder.commonName();
        CertificateAuthority.load(pki)
                .issue(
                        name,
                        holder.role(),
                        List.of(),
                        List.copyOf(holder.volumes()),
                        from,
                        from.plus(Duration.ofMinutes(1)));
        Files.copy(pki.resolve(name + ".crt"), cert, StandardCopyOption.REPLACE_EXISTING);
        Files.move(pki.resolve(name + ".key"), key, StandardCopyOption.REPLACE_EXISTING);
    }

    private Path setting(int host, String process, String key) throws IOException {
        return Files.readAllLines(hosts.home(host).resolve("conf/" + process + ".yaml")).stream()
                .filter(line -> line.startsWith(key + ": "))
                .map(line -> Path.of(line.substring(key.length() + 2).replace("\"", "")))
                .findAny()
                .orElseThrow();
    }

    @Test
    void onlyThePasswordOfTheVolumeIsKeptAndOnlyClientsGetIt() throws Exception {
        Process first = create();
        var stolen = hosts.run(2, "cluster", "join", hosts.tokens().getFirst(), "--client");
        boolean gotPassword = Files.exists(hosts.home(2).resolve("secret/volume.pass"));

        // The administrator keeps the password away from the server.
        Path password = hosts.home(1).resolve("secret/volume.pass");
        Path safe = Files.move(password, directory.resolve("safe"));
        hosts.stop(first);
        create();
        boolean madePassword = Files.exists(password);
        Files.copy(safe, password, StandardCopyOption.REPLACE_EXISTING);
        Files.writeString(password, "that of another cluster");
        var useless = hosts.run(1, "cluster", "invite", "--client");
        assertAll(
                () -> assertEquals(REFUSED, stolen.exitCode(), "a token for storage nodes"),
                () -> assertFalse(gotPassword, "a storage host has the password"),
                () -> assertFalse(madePassword, "a new password that opens nothing"),
                () -> assertNotEquals(0, useless.exitCode(), "a token with a wrong password"));

        Files.move(safe, password, StandardCopyOption.REPLACE_EXISTING);
        var mistyped = hosts.run(1, "cluster", "invite", "--client", "--volume", "nosuch");
        assertNotEquals(0, mistyped.exitCode(), "a token for no volume");
        hosts.run(2, "cluster", "join", invite("--client"), "--client").orThrow();
        var wrongHost = hosts.run(2, "cluster", "create", "--name", "prod", "--foreground");
        assertEquals(IN_USE, wrongHost.exitCode(), wrongHost.errors());
        hosts.run(2, "ls").orThrow();
        assertTrue(Files.notExists(hosts.home(2).resolve("pki/ca.key")));
    }
}
