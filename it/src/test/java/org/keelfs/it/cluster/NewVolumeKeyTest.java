package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The commands of docs/operations/new-volume-key.md. */
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class NewVolumeKeyTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Hosts hosts;

    @Test
    void theClientsMoveToACopyOfTheVolume() throws IOException {
        hosts = new Hosts(directory, 3);
        var page = new DocumentedCommands(hosts, "new-volume-key.md");
        for (int i = 1; i <= 3; i++) {
            Files.createDirectories(directory.resolve("disk" + i));
        }
        hosts.start(
                1,
                "cluster",
                "create",
                "--name=prod",
                "--node=" + directory.resolve("disk1"),
                "--node=" + directory.resolve("disk2"),
                "--node=" + directory.resolve("disk3"),
                "--invite=0",
                "--invite-clients=1",
                "--foreground");
        hosts.await("the cluster", () -> hosts.errors(1).contains("running"));
        hosts.run(1, "status", "--wait-nodes", "3", "--timeout", "50").orThrow();
        hosts.run(2, "cluster", "join", hosts.tokens().getFirst(), "--client").orThrow();
        hosts.shell(2, "echo early >f; keelfs put f early").orThrow();

        page.run(1, "volume create");
        page.run(1, "snapshot create first");
        page.run(1, "export first");
        hosts.shell(2, "echo late >f; keelfs put f late").orThrow();
        page.run(1, "snapshot create last");
        page.run(1, "export last");

        hosts.shell(1, "sed -i 's/^volume:.*/volume: next/' conf/client.yaml").orThrow();
        String first = Hosts.tokenOf(page.run(1, "cluster invite"));
        page.run(1, "volume remove");
        hosts.shell(1, "rm conf/client.yaml").orThrow();
        String second = Hosts.tokenOf(page.run(1, "cluster invite"));
        String join = page.take("cluster join");
        hosts.shell(2, "rm conf/client.yaml; " + join + " <<<" + first).orThrow();
        hosts.shell(3, join + " <<<" + second).orThrow();

        for (int host = 2; host <= 3; host++) {
            assertEquals(
                    "early\nlate\n",
                    hosts.shell(host, "keelfs get early -; keelfs get late -").orThrow());
        }
        assertNotEquals(
                0, hosts.shell(2, "rm secret/volume-next.pass; keelfs get early -").exitCode());
        page.assertAllHaveRun();
    }
}
