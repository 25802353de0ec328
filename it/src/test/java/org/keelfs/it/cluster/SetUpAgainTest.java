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

/** {@code cluster create} and {@code cluster join} on machines that have run them before. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class SetUpAgainTest {
    private static final int REFUSED = 5;
    private static final int IN_USE = 6;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Machines machines;

    @BeforeEach
    void prepare() throws IOException {
        machines = new Machines(directory, 2);
    }

    @AfterEach
    void stop() throws Exception {
        machines.close();
    }

    private Process create() throws IOException {
        Process first =
                machines.start(
                        1,
                        "cluster",
                        "create",
                        "--name",
                        "prod",
                        "--replicas",
                        "1",
                        "--foreground");
        machines.await("a token", () -> machines.tokens().size() == 1);
        return first;
    }

    private Process join(String token, String... options) throws IOException {
        var words = new ArrayList<>(List.of("cluster", "join", token, "--foreground"));
        words.addAll(List.of(options));
        Process second = machines.start(2, words.toArray(String[]::new));
        machines.await("the join", () -> machines.errors(2).contains("running"));
        return second;
    }

    private String invite(String... options) {
        var words = new ArrayList<>(List.of("cluster", "invite"));
        words.addAll(List.of(options));
        return Machines.tokenOf(machines.run(1, words.toArray(String[]::new)).orThrow());
    }

    @Test
    void machinesWhoseCertificatesHaveExpiredComeBackWithTheirStores() throws Exception {
        Process first = create();
        String disk = Files.createDirectories(machines.home(2).resolve("disk")).toString();
        Process second = join(machines.tokens().getFirst(), "--node", disk);
        machines.run(2, "cluster", "join", invite("--client"), "--client").orThrow();
        machines.run(1, "status", "--wait-nodes", "1", "--timeout", "60").orThrow();
        Path file = Files.writeString(directory.resolve("greeting"), "from last year");
        machines.run(2, "put", file.toString(), "greeting").orThrow();
        machines.stop(second);
        expire(2, "node1");
        expire(2, "client");
        assertEquals(REFUSED, machines.run(2, "get", "greeting", "-").exitCode());

        String listed = machines.run(1, "cluster", "certificates", "--json").orThrow();
        assertEquals(2, listed.lines().filter(line -> line.contains("expired")).count(), listed);
        machines.run(2, "cluster", "join", invite("--client"), "--client").orThrow();
        machines.run(2, "ls").orThrow();

        machines.stop(first);
        for (String part : List.of("metadata1", "admin", "client")) {
            expire(1, part);
        }
        create();
        join(machines.tokens().getFirst());
        assertEquals("from last year", machines.run(2, "get", "greeting", "-").orThrow());
        machines.run(1, "ls").orThrow();
        String nodes = machines.run(1, "node", "list").orThrow();
        assertEquals(1, nodes.lines().filter(line -> line.contains("machine2-node")).count());
    }

    /** Gives a part a certificate of its name that ended yesterday. */
    private void expire(int machine, String part) throws IOException {
        Path cert = setting(machine, part, "cert");
        Path key = setting(machine, part, "key");
        Path pki = machines.home(1).resolve("pki");
        PeerIdentity holder = TlsIdentity.load(pki.resolve("ca.crt"), cert, key).self();
        Instant end = Instant.now().minus(Duration.ofDays(1));
        String name = holder.commonName();
        CertificateAuthority.load(pki)
                .issue(
                        name,
                        holder.role(),
                        List.of(),
                        List.copyOf(holder.volumes()),
                        end.minus(Duration.ofDays(365)),
                        end);
        Files.copy(pki.resolve(name + ".crt"), cert, StandardCopyOption.REPLACE_EXISTING);
        Files.move(pki.resolve(name + ".key"), key, StandardCopyOption.REPLACE_EXISTING);
    }

    private Path setting(int machine, String part, String key) throws IOException {
        return Files.readAllLines(machines.home(machine).resolve("conf/" + part + ".yaml")).stream()
                .filter(line -> line.startsWith(key + ": "))
                .map(line -> Path.of(line.substring(key.length() + 2).replace("\"", "")))
                .findAny()
                .orElseThrow();
    }

    @Test
    void onlyThePasswordOfTheVolumeIsKeptAndOnlyClientsGetIt() throws Exception {
        Process first = create();
        var stolen = machines.run(2, "cluster", "join", machines.tokens().getFirst(), "--client");
        boolean gotPassword = Files.exists(machines.home(2).resolve("secret/volume.pass"));

        // The administrator keeps the password away from the server.
        Path password = machines.home(1).resolve("secret/volume.pass");
        Path safe = Files.move(password, directory.resolve("safe"));
        machines.stop(first);
        create();
        boolean madePassword = Files.exists(password);
        Files.copy(safe, password, StandardCopyOption.REPLACE_EXISTING);
        Files.writeString(password, "that of another cluster");
        var useless = machines.run(1, "cluster", "invite", "--client");
        assertAll(
                () -> assertEquals(REFUSED, stolen.exitCode(), "a token for storage nodes"),
                () -> assertFalse(gotPassword, "a storage machine has the password"),
                () -> assertFalse(madePassword, "a new password that opens nothing"),
                () -> assertNotEquals(0, useless.exitCode(), "a token with a wrong password"));

        Files.move(safe, password, StandardCopyOption.REPLACE_EXISTING);
        var mistyped = machines.run(1, "cluster", "invite", "--client", "--volume", "nosuch");
        assertNotEquals(0, mistyped.exitCode(), "a token for no volume");
        machines.run(2, "cluster", "join", invite("--client"), "--client").orThrow();
        var wrongMachine = machines.run(2, "cluster", "create", "--name", "prod", "--foreground");
        assertEquals(IN_USE, wrongMachine.exitCode(), wrongMachine.errors());
        machines.run(2, "ls").orThrow();
        assertTrue(Files.notExists(machines.home(2).resolve("pki/ca.key")));
    }
}
