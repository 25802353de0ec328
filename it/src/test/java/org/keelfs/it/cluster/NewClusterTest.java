package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Six machines become a cluster, with one command on each of them. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.ALONE)
final class NewClusterTest {
    private static final Logger LOG = LoggerFactory.getLogger(NewClusterTest.class);
    private static final int MACHINES = 6;
    private static final int REFUSED = 5;
    private static final int IN_USE = 6;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Machines machines;

    @BeforeEach
    void prepare() throws IOException {
        machines = new Machines(directory, MACHINES);
    }

    @AfterEach
    void stop() throws Exception {
        machines.close();
    }

    @Test
    void oneCommandOnEachMachineMakesACluster() throws Exception {
        long beganNs = System.nanoTime();
        machines.start(
                1,
                "cluster",
                "create",
                "--name=prod",
                "--invite=3",
                "--invite-clients=2",
                "--foreground");
        machines.await("five tokens", () -> machines.tokens().size() == 5);
        List<String> tokens = machines.tokens();
        for (int machine = 2; machine <= 4; machine++) {
            Path disk = Files.createDirectories(machines.home(machine).resolve("disk"));
            machines.start(
                    machine,
                    "cluster",
                    "join",
                    tokens.get(machine - 2),
                    "--node",
                    disk.toString(),
                    "--foreground");
        }
        for (int machine = 5; machine <= 6; machine++) {
            machines.run(machine, "cluster", "join", tokens.get(machine - 2), "--client").orThrow();
            Path point = Files.createDirectories(machines.home(machine).resolve("mnt"));
            String config = machines.home(machine).resolve("conf/client.yaml").toString();
            machines.startAlone(machine, "mount", "main", point.toString(), "--config", config);
        }
        machines.await("two mounts", () -> machines.isMounted(5) && machines.isMounted(6));
        Files.writeString(machines.home(5).resolve("mnt/greeting"), "from machine 5");
        assertEquals("from machine 5", Files.readString(machines.home(6).resolve("mnt/greeting")));
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
        LOG.info("six machines were a cluster after {} s", seconds);
        assertTrue(seconds < Machines.SETUP.toSeconds(), seconds + " s");

        machines.run(1, "heal", "status").orThrow();
        String status = machines.run(1, "status").output();
        for (int machine = 2; machine <= 4; machine++) {
            assertTrue(status.contains("machine" + machine + "-node1"), status);
        }
        machines.run(1, "cluster", "revoke", "machine6-client1").orThrow();
        String listed = machines.run(1, "cluster", "certificates").orThrow();
        assertTrue(listed.matches("(?s).*machine6-client1 +client +revoked .*"), listed);
        assertEquals(REFUSED, machines.run(6, "get", "greeting", "-").exitCode());
        assertEquals("from machine 5", machines.run(5, "get", "greeting", "-").orThrow());
        Path again = machines.home(2).resolve("again");
        var used = machines.runIn(again, 2, "cluster", "join", tokens.get(3), "--client");
        assertEquals(REFUSED, used.exitCode(), "a token works once");
        var other = machines.run(1, "cluster", "create", "--name", "other", "--foreground");
        assertEquals(IN_USE, other.exitCode(), other.errors());
    }
}
