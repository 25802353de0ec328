package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.ConfigFiles;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Six hosts become a cluster, with one command on each of them. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.ALONE)
final class NewClusterTest {
    private static final Logger LOG = LoggerFactory.getLogger(NewClusterTest.class);
    private static final int HOSTS = 6;
    private static final int REFUSED = 5;
    private static final int IN_USE = 6;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Hosts hosts;

    @BeforeEach
    void prepare() throws IOException {
        hosts = new Hosts(directory, HOSTS);
    }

    @AfterEach
    void stop() throws Exception {
        hosts.close();
    }

    @Test
    void oneCommandOnEachHostMakesACluster() throws Exception {
        long beganNs = System.nanoTime();
        hosts.start(
                1,
                "cluster",
                "create",
                "--name=prod",
                "--invite=3",
                "--invite-clients=2",
                "--foreground");
        hosts.await("five tokens", () -> hosts.tokens().size() == 5);
        List<String> tokens = hosts.tokens();
        for (int host = 2; host <= 4; host++) {
            Path disk = Files.createDirectories(hosts.home(host).resolve("disk"));
            hosts.start(
                    host,
                    "cluster",
                    "join",
                    tokens.get(host - 2),
                    "--node",
                    disk.toString(),
                    "--foreground");
        }
        for (int host = 5; host <= 6; host++) {
            hosts.run(host, "cluster", "join", tokens.get(host - 2), "--client", "--rack=hall 2")
                    .orThrow();
            Path point = Files.createDirectories(hosts.home(host).resolve("mnt"));
            String config = hosts.home(host).resolve("conf/client.yaml").toString();
            assertEquals("hall 2", ConfigFiles.setting(Path.of(config), "rack"));
            hosts.startAlone(host, "mount", "main", point.toString(), "--config", config);
        }
        hosts.await("two mounts", () -> hosts.isMounted(5) && hosts.isMounted(6));
        Files.writeString(hosts.home(5).resolve("mnt/greeting"), "from host 5");
        assertEquals("from host 5", Files.readString(hosts.home(6).resolve("mnt/greeting")));
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
        LOG.info("six hosts were a cluster after {} s", seconds);
        assertTrue(seconds < Hosts.SETUP.toSeconds(), seconds + " s");

        hosts.await("all replicas", () -> hosts.run(1, "heal", "status").exitCode() == 0);
        String status = hosts.run(1, "status").output();
        for (int host = 2; host <= 4; host++) {
            assertTrue(status.contains("host" + host + "-node1"), status);
        }
        // The storage hosts have joined at the same time, and only two of them have got the keys.
        hosts.await(
                "three metadata servers",
                () -> hosts.run(1, "metadata", "list").output().split("follower", -1).length == 3);
        assertEquals(
                2,
                Stream.of(2, 3, 4)
                        .filter(host -> Files.exists(hosts.home(host).resolve("pki/ca.key")))
                        .count());
        assertEquals(
                "rw-------",
                PosixFilePermissions.toString(
                        Files.getPosixFilePermissions(hosts.home(1).resolve("log/metadata1.log"))));

        hosts.run(1, "cluster", "revoke", "host6-client1").orThrow();
        String listed = hosts.run(1, "cluster", "certificates").orThrow();
        assertTrue(listed.matches("(?s).*host6-client1 +client +revoked .*"), listed);
        assertEquals(REFUSED, hosts.run(6, "get", "greeting", "-").exitCode());
        assertEquals("from host 5", hosts.run(5, "get", "greeting", "-").orThrow());
        Path again = hosts.home(2).resolve("again");
        var used = hosts.runIn(again, 2, "cluster", "join", tokens.get(3), "--client");
        assertEquals(REFUSED, used.exitCode(), "a token works once");
        var other = hosts.run(1, "cluster", "create", "--name", "other", "--foreground");
        assertEquals(IN_USE, other.exitCode(), other.errors());
    }
}
