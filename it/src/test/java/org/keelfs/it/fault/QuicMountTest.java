package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;
import org.keelfs.rpc.RpcAccessPolicy;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.rpc.TransportKind;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;

/** Mounts and commands that use QUIC from another network. */
@Tag(Tags.FAULTS)
@Timeout(value = 600, unit = TimeUnit.SECONDS)
final class QuicMountTest {
    private static final Duration SHELL = Duration.ofSeconds(100);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void aMountKeepsItsSessionAtANewAddressAndABlockedPortIsNamed() throws IOException {
        try (var network = FarNetwork.make();
                var cluster =
                        Cluster.builder()
                                .setting("quic", "true")
                                .reachableFrom(network)
                                .start(directory.resolve("run"))) {
            assertFalse(hasLoadedQuic(cluster, "metadata1") || hasLoadedQuic(cluster, "node1"));
            Path far = cluster.startFar("mount2", network, "transport=quic");
            assertTrue(hasLoadedQuic(cluster, "metadata1"));
            String write =
                    "head -c 3M /dev/urandom | tee %1$s/%2$s >../%2$s; sync %1$s/%2$s; echo dirty | tee -a %1$s/%2$s >>../%2$s";
            cluster.shell(write.formatted(far, "a"), SHELL).orThrow();

            network.changeAddress();
            cluster.shell(write.formatted(far, "b"), SHELL).orThrow();
            // The near mount recalls leases from before and after the change.
            cluster.shell(
                            "cmp a ../a; cmp b ../b; echo near >a; grep -qx near %s/a"
                                    .formatted(far),
                            SHELL)
                    .orThrow();
            String log = cluster.log("mount2");
            assertFalse(log.contains("is gone") || log.contains("has sent nothing"), log);

            cluster.kill9("metadata1");
            cluster.startServer("metadata1");
            cluster.shell("echo later >%s/c; grep -qx later c".formatted(far), SHELL).orThrow();
            cluster.stop("mount2");

            String keelfs =
                    "'%s' %s/scripts/keelfs "
                            .formatted(
                                    String.join("' '", network.enter()),
                                    System.getProperty("keelfs.root"));
            String options = " --transport quic --dir " + cluster.directory();
            cluster.shell(
                            keelfs
                                    + "put ../b /d"
                                    + options
                                    + "; "
                                    + keelfs
                                    + "get /d -"
                                    + options
                                    + " | cmp - ../b",
                            SHELL)
                    .orThrow();
            cluster.environment().put("KEELFS_OPERATION_TIMEOUT", "8s");
            for (String node : List.of("node1", "node2", "node3")) {
                network.blockUdp(portOf(cluster, node));
            }
            assertNamesUdp(cluster, keelfs + "get /b ../copy" + options);
            assertNamesUdp(cluster, keelfs + "put ../b /e" + options);
            network.blockUdp(portOf(cluster, "metadata1"));
            assertNamesUdp(cluster, keelfs + "ls" + options);
            assertNamesUdp(
                    cluster,
                    keelfs
                            + "mount main %s -o transport=quic --config %s"
                                    .formatted(far, cluster.config("mount2")));
        }
    }

    private static boolean hasLoadedQuic(Cluster cluster, String part) throws IOException {
        return Files.readString(Path.of("/proc/" + cluster.pid(part).orElseThrow() + "/maps"))
                .contains("quiche42");
    }

    private static int portOf(Cluster cluster, String part) throws IOException {
        return Integer.parseInt(
                Objects.requireNonNull(ConfigFile.read(cluster.config(part)).get("port")));
    }

    private static void assertNamesUdp(Cluster cluster, String command) {
        Shell.Result result = cluster.shell(command, SHELL);
        assertNotEquals(0, result.exitCode(), result.toString());
        // A mount in the foreground also prints its log.
        List<String> lines =
                result.errors().lines().filter(line -> !line.contains("PeerSlot")).toList();
        assertEquals(1, lines.size(), result.toString());
        assertTrue(lines.getFirst().contains("a firewall may block UDP port"), result.toString());
    }

    /** The kernel's choice for an answer would be the first address. */
    @Test
    void aServerOnAllAddressesAnswersFromTheOneThatWasCalled() throws Exception {
        var authority = CertificateAuthority.create(directory);
        var body = StatfsRequest.getDefaultInstance();
        try (var network = FarNetwork.make();
                var server =
                        new RpcTransport(
                                authority.issue("node1", Role.NODE, List.of()), RpcConfig.DEFAULT);
                var client =
                        new RpcTransport(
                                authority.issue("client1", Role.CLIENT, List.of()),
                                RpcConfig.DEFAULT.withKind(TransportKind.QUIC))) {
            int port =
                    server.listen(
                                    new InetSocketAddress("0.0.0.0", 0),
                                    RpcAccessPolicy.STORAGE_NODE,
                                    request -> request.reply(body))
                            .address()
                            .getPort();
            for (String host : List.of(network.address(2), network.address(1), "127.0.0.1")) {
                client.connect(host, port, Role.NODE, 1)
                        .call(Rpcs.SECTORS, body, List.of(), SHELL.toMillis())
                        .get()
                        .release();
            }
        }
    }
}
