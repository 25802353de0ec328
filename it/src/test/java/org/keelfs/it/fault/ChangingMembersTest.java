package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.MetadataServers;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/**
 * How {@code up} and {@code down} treat metadata servers that are added, removed or wiped. {@code
 * MembershipScenesTest} makes such changes beside programs, in the simulator.
 */
@Tag(Tags.FAULTS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ChangingMembersTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Cluster start(int servers) {
        return Cluster.builder()
                .metadata(servers)
                .nodes(1)
                .replicas(1)
                .start(directory.resolve("run"));
    }

    @Test
    void upGrowsAGroupAndStartsWhatIsLeftOfIt() {
        try (Cluster cluster = start(1)) {
            MetadataServers servers = cluster.servers();
            cluster.shell("echo kept > file; sync file", SHELL).orThrow();
            cluster.up("--metadata", "3");
            assertEquals(3, servers.members().size());
            Shell.Result fewer = cluster.tryUp("--metadata", "1");
            assertEquals(ExitCode.USAGE, fewer.exitCode(), fewer::toString);
            assertTrue(fewer.errors().matches(".*keelfs metadata remove.*\n"), fewer::toString);

            // The first server goes first: all other configurations name only this one.
            remove(cluster, "metadata1");
            remove(cluster, servers.leader());
            List<String> last = servers.members();
            assertEquals(1, last.size());
            cluster.down();
            cluster.up();
            assertEquals(last, running(cluster));
            assertEquals("kept\n", cluster.shell("cat file", SHELL).orThrow());
        }
    }

    private static void remove(Cluster cluster, String name) {
        cluster.admin("metadata", "remove", name).orThrow();
        Cluster.await(SHELL, name + " to end", () -> cluster.pid(name).isEmpty());
        assertFalse(cluster.servers().members().contains(name));
    }

    private static List<String> running(Cluster cluster) {
        return cluster.parts().stream()
                .filter(part -> part.startsWith("metadata") && cluster.pid(part).isPresent())
                .toList();
    }

    @Test
    void upRefusesAWipedServerUntilItIsRemoved() {
        try (Cluster cluster = start(3)) {
            MetadataServers servers = cluster.servers();
            String wiped = servers.leader();
            cluster.kill9(wiped);
            Shell.run(
                            directory,
                            Map.of(),
                            List.of("rm", "-r", cluster.data(wiped).toString()),
                            SHELL)
                    .orThrow();
            Shell.Result refused = cluster.tryUp();
            assertEquals(ExitCode.FAILURE, refused.exitCode(), refused::toString);
            assertTrue(refused.errors().contains("metadata remove " + wiped), refused::toString);

            remove(cluster, wiped);
            cluster.up();
            assertEquals(List.of("metadata1", "metadata2", "metadata3"), servers.members());
            servers.assertEqualTables();
        }
    }

    @Test
    void upKeepsThePortsOfMembersAndLeavesARemovedServerAlone() throws IOException {
        try (Cluster cluster = start(3)) {
            String follower = cluster.servers().followers().getFirst();
            cluster.kill9(follower);
            String settings = Files.readString(cluster.config(follower));
            int port = Integer.parseInt(ConfigFiles.setting(cluster.config(follower), "raft-port"));
            // The last thread of a killed process closes its sockets.
            Cluster.await(SHELL, "the port", () -> !ConfigFiles.isTaken("127.0.0.1", port));
            try (var _ = new ServerSocket(port, 100, InetAddress.getLoopbackAddress())) {
                Shell.Result taken = cluster.tryUp();
                assertEquals(ExitCode.IN_USE, taken.exitCode(), taken::toString);
            }
            assertEquals(settings, Files.readString(cluster.config(follower)));

            // The dead server does not learn of its removal.
            remove(cluster, follower);
            Shell.Result down = cluster.tryDown();
            assertFalse(down.errors().contains("hung"), down::toString);
            assertEquals(List.of(), running(cluster));
            cluster.up("--metadata", "3");
            List<String> members = cluster.servers().members();
            assertEquals(members, running(cluster));
            assertTrue(
                    members.contains("metadata4") && !members.contains(follower),
                    members::toString);
        }
    }
}
