package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/** {@code keelfs doctor} on each kind of host, with real faults. A directory stands for a host. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class DoctorTest {
    private static final Duration PATIENCE = Duration.ofSeconds(90);
    private static final String[] ALL_PEERS = {
        "ok metadata metadata1",
        "ok metadata metadata2",
        "ok metadata metadata3",
        "ok leader",
        "ok clock",
        "ok node node1",
        "ok node node2"
    };

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder().metadata(3).nodes(2).replicas(1).start(directory.resolve("run"));
    }

    /** Runs bash in the directory of a host. */
    private Shell.Result on(Path host, String script) {
        Path scripts = Path.of(System.getProperty("keelfs.root"), "scripts");
        String path = "PATH='%s':$PATH\n".formatted(scripts);
        return Shell.bash(host, cluster.environment(), path + script, PATIENCE);
    }

    private Shell.Result doctor(Path host) {
        return on(host, "keelfs doctor --dir .");
    }

    /** A host that has copies of these configurations of the cluster. */
    private Path host(String... configurations) throws IOException {
        Path host = Files.createTempDirectory(directory, "host");
        Path conf = Files.createDirectory(host.resolve("conf"));
        for (String name : configurations) {
            Files.copy(cluster.config(name), conf.resolve(name + ".yaml"));
        }
        return host;
    }

    private static String token(Shell.Result result) {
        var token = Pattern.compile("(\\w+:)?keelfs-[\\w-]{60,}").matcher(result.orThrow());
        assertTrue(token.find(), result::toString);
        return token.group();
    }

    /** Each pattern begins a line. Each failure has a remedy, and only failures give code 8. */
    private static void assertLines(int exitCode, Shell.Result result, String... patterns) {
        assertEquals(exitCode, result.exitCode(), result::toString);
        assertEquals("", result.errors());
        String text = result.output().replaceAll(" +", " ").replace("\n Remedy:", " Remedy:");
        for (String pattern : patterns) {
            assertTrue(
                    text.lines().anyMatch(line -> line.matches(pattern + ".*")),
                    () -> pattern + " in " + result);
        }
        assertFalse(
                text.lines().anyMatch(line -> line.matches("(failed|warning)(?!.*Remedy: \\w).*")),
                result::toString);
    }

    @Test
    void eachRoleReachesAllPeers() throws IOException {
        assertLines(0, cluster.admin("doctor"), ALL_PEERS);
        for (String role : List.of("node1", "metadata1", "admin")) {
            assertLines(0, doctor(host(role)), ALL_PEERS);
        }
        for (String part : List.of("node1", "metadata1")) {
            assertFalse(cluster.log(part).contains("not for role"), cluster.log(part));
        }
    }

    @Test
    void aHostBeforeItJoinsAfterwardsAndAfterItsRevocation() throws IOException {
        Path host = host();
        String token = token(cluster.admin("cluster", "invite", "--client"));
        assertLines(0, doctor(host), "ok fuse", "skipped cluster");
        assertLines(
                0,
                on(host, "keelfs doctor --dir new " + token),
                "ok join port",
                "ok clock",
                "skipped token");
        assertLines(
                8, on(host, "keelfs doctor --dir . --node /etc/passwd"), "failed space new node");
        on(host, "keelfs cluster join --dir . --client " + token).orThrow();

        // Any other command would write the list of the metadata servers again.
        String files = "find . -printf '%p %s %T@\\n' | sort";
        String before = on(host, "rm pki/*.members; " + files).orThrow();
        assertLines(0, doctor(host), ALL_PEERS);
        assertEquals(before, on(host, files).orThrow());

        String name = on(host, "basename pki/*.key .key").orThrow().strip();
        cluster.admin("cluster", "revoke", name).orThrow();
        Cluster.await(PATIENCE, "the revocation", () -> doctor(host).output().contains("revoked"));
        assertLines(8, doctor(host), "failed certificate client .* is revoked Remedy: .*join");
    }

    @Test
    void aLogin() throws IOException {
        Path host = host();
        String token = token(cluster.admin("user", "add", "alice", "--volume", "main"));
        String keelfs = "XDG_CONFIG_HOME=$PWD keelfs ";
        assertLines(0, on(host, keelfs + "doctor " + token), "ok join port");
        on(host, keelfs + "login --generate-password " + token).orThrow();
        Shell.Result result = on(host, keelfs + "doctor");
        assertLines(0, result, ALL_PEERS);
        assertLines(0, result, "ok certificate login");
    }

    @Test
    void hungAndStoppedPeers() throws IOException {
        Path host = host("client");
        String leader = doctor(host).orThrow().replaceAll("(?s).*leader +(\\w+).*", "$1");
        String follower = leader.equals("metadata3") ? "metadata2" : "metadata3";
        cluster.pause("node1");
        cluster.pause(follower);
        cluster.stop("node2");
        try {
            assertLines(
                    8,
                    doctor(host),
                    "failed metadata " + follower,
                    "ok leader",
                    "failed node node1",
                    "failed node node2 .*connection refused");
        } finally {
            cluster.resume("node1");
            cluster.resume(follower);
            cluster.up();
        }
        Cluster.await(PATIENCE, "all peers", () -> doctor(host).exitCode() == 0);
    }

    @Test
    void droppedPackets() throws IOException {
        String script =
                """
            sed -i 's/^metadata-host:.*/metadata-host: 192.0.2.1/' conf/client.yaml
            unshare --net sh -ec 'ip link set lo up
              ip link add near type veth peer name far; ip link set near up; ip link set far up
              ip address add 192.0.2.2/24 dev near; ip neighbour add 192.0.2.1 lladdr 2:0:0:0:0:1 dev near
              keelfs doctor --dir .'
            """;
        assertLines(
                8,
                on(host("client"), script),
                "failed metadata server 192.0.2.1:\\d+: no .*firewall",
                "skipped clock",
                "skipped nodes");
    }

    @Test
    void noFuseAndAnOldKernelFailOnlyAHostThatMounts() throws IOException {
        String script =
                """
            echo 4.19.0 >release
            unshare --mount sh -ec 'mkdir dev; cp -a /dev/null /dev/random /dev/urandom dev; ln -s /proc/self/fd dev
              mount --bind dev /dev; mount --bind release /proc/sys/kernel/osrelease
              keelfs doctor --dir .'
            """;
        assertLines(
                8,
                on(host("client"), script),
                "failed fuse .*Remedy: .*modprobe fuse",
                "failed kernel Linux 4.19.0");
        assertLines(0, on(host("node1"), script), "warning fuse", "warning kernel");
    }

    @Test
    void aWrongClock() throws IOException {
        Path host = host("client");
        String script =
                "FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 faketime -m -f %s keelfs doctor --dir .";
        assertLines(8, on(host, script.formatted("+100")), "failed clock (99|100)\\.\\d s ahead");
        assertLines(
                8,
                on(host, script.formatted("-400d")),
                "failed certificate client the clock is behind");
    }

    @Test
    void anExpiredCertificateAndANodeThatNeverRegistered() throws IOException {
        Path host = host("client", "node1");
        Instant now = Instant.now();
        replaceCertificate(host, "client", Role.CLIENT, now.minusSeconds(60));
        replaceCertificate(host, "node1", Role.NODE, now.plus(Duration.ofDays(2)));
        assertLines(
                8,
                doctor(host),
                "failed certificate client expired .*cluster join",
                "warning certificate node1 .*not renewed",
                "failed node other-node1 .*not registered");
    }

    private void replaceCertificate(Path host, String name, Role role, Instant end)
            throws IOException {
        Instant start = end.minus(Duration.ofDays(30));
        TlsIdentity identity =
                CertificateAuthority.load(cluster.directory().resolve("pki"))
                        .issue("other-" + name, role, List.of(), List.of(), start, end);
        PemFile.write(host.resolve(name + ".crt"), identity.certificate());
        PemFile.write(host.resolve(name + ".key"), identity.key());
        on(host, "sed -i -E 's,: .*/(%1$s\\.(crt|key)).*,: \\1,' conf/%1$s.yaml".formatted(name))
                .orThrow();
    }

    @Test
    void disksThatAreFullOrMissing() throws IOException {
        String script =
                """
            sed -i 's/^data-dir:.*/data-dir: disk/' conf/node1.yaml conf/metadata1.yaml
            sed -i 's/^data-dir:.*/data-dir: absent/' conf/node2.yaml
            echo 'store-reserve: 1M' >>conf/metadata1.yaml
            unshare --mount sh -ec 'mkdir disk; mount -t tmpfs -o size=32m none disk; fallocate -l 30m disk/ballast
              keelfs doctor --dir .'
            """;
        assertLines(
                8,
                on(host("node1", "node2", "metadata1"), script),
                "failed space node1 2.0 MiB .*reserve",
                "failed space node2 absent does not exist",
                "warning space metadata1 only 2.0 MiB");
    }

    @Test
    void jsonAndBadInput() throws IOException {
        Path host = host("client");
        String script =
                """
            echo 'not yaml: [' >conf/node1.yaml
            keelfs doctor --dir . --json >out; echo $?
            python3 -c 'import json; print(*(c["check"] for c in json.load(open("out")) if c["result"] == "failed" and c["remedy"]))'
            """;
        assertEquals("8\nconfig node1", on(host, "set +e\n" + script).orThrow().strip());
        for (String arguments : List.of("keelfs-abc", "--dir absent")) {
            Shell.Result result = on(host, "keelfs doctor " + arguments);
            assertEquals(2, result.exitCode(), result::toString);
            assertEquals(1, result.errors().lines().count(), result::toString);
        }
    }
}
