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
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;

/** "To begin with one host and one disk" of docs/operations/create-cluster.md. */
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class GrowthTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Hosts hosts;

    @BeforeEach
    void prepare() throws IOException {
        hosts = new Hosts(directory, 3);
    }

    @AfterEach
    void stop() throws Exception {
        hosts.close();
    }

    @Test
    void aClusterThatHasGrownToThreeHostsSurvivesTheFirstOne() throws Exception {
        Process first =
                hosts.start(
                        1,
                        "cluster",
                        "create",
                        "--name",
                        "prod",
                        "--replicas",
                        "1",
                        "--node",
                        disk(1),
                        "--foreground");
        hosts.await("a token", () -> hosts.tokens().size() == 1);
        hosts.run(1, "status", "--wait-nodes", "1", "--timeout", "60").orThrow();
        Path file = Files.writeString(directory.resolve("early"), "one replica\n".repeat(500_000));
        hosts.run(1, "put", file.toString(), "early").orThrow();

        join(2);
        join(3);
        hosts.await(
                "three nodes",
                () ->
                        hosts.run(1, "node", "list")
                                        .output()
                                        .lines()
                                        .filter(line -> line.contains(" up "))
                                        .count()
                                == 3);
        hosts.run(1, "volume", "set", "main", "--replicas", "3").orThrow();
        hosts.await("a healthy cluster", () -> hosts.run(1, "status").exitCode() == 0);
        hosts.destroy(1, first);

        Path copy = directory.resolve("copy");
        hosts.run(2, "get", "early", copy.toString()).orThrow();
        assertEquals(-1, Files.mismatch(file, copy));

        // The remedy of lost-host.md for a client that knows only lost servers.
        InstallPaths third = InstallPaths.of(hosts.home(3));
        try (var lists = Files.newDirectoryStream(third.pki(), "*.members")) {
            for (Path list : lists) {
                Files.delete(list);
            }
        }
        String living = "metadata-host: " + ConfigFiles.setting(third.config("metadata1"), "host");
        Files.writeString(
                third.client(),
                Files.readString(third.client()).replaceFirst("metadata-host: .*", living));
        Path second = directory.resolve("second");
        hosts.run(3, "get", "early", second.toString()).orThrow();
        assertEquals(-1, Files.mismatch(file, second));
    }

    @Test
    void oneMetadataServerForThreeHostsIsHealthyOnlyAsAChoice() throws Exception {
        hosts.start(
                1,
                "cluster",
                "create",
                "--name=prod",
                "--single-metadata",
                "--invite=2",
                "--node",
                disk(1),
                "--foreground");
        hosts.await("two tokens", () -> hosts.tokens().size() == 2);
        for (int host : List.of(2, 3)) {
            hosts.start(
                    host,
                    "cluster",
                    "join",
                    hosts.tokens().get(host - 2),
                    "--node",
                    disk(host),
                    "--foreground");
        }
        hosts.await(
                "a healthy cluster",
                () ->
                        hosts.run(1, "status")
                                .output()
                                .matches("(?s)healthy.*metadata1 is the only.*"));
        assertTrue(Files.notExists(hosts.home(2).resolve("pki/ca.key")));

        hosts.run(1, "metadata", "single", "--off").orThrow();
        var status = hosts.run(1, "status");
        assertTrue(
                status.exitCode() == 8 && status.output().startsWith("metadata1 is the only"),
                status::toString);
        hosts.run(1, "metadata", "single").orThrow();
        hosts.run(1, "status").orThrow();
    }

    private void join(int host) throws IOException {
        String token =
                Hosts.tokenOf(
                        hosts.run(1, "cluster", "invite", "--metadata", "--node", "--client")
                                .orThrow());
        hosts.start(
                host,
                "cluster",
                "join",
                token,
                "--metadata",
                "--node",
                disk(host),
                "--client",
                "--foreground");
        hosts.await("the join", () -> hosts.errors(host).contains("is a member"));
    }

    private String disk(int host) throws IOException {
        return Files.createDirectories(hosts.home(host).resolve("disk")).toString();
    }
}
