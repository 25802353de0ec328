package org.keelfs.it.csi;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.csi.proto.CsiProto.DeleteVolumeRequest;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Installs the Helm chart in a Kubernetes cluster with two real kubelets, and disturbs the driver
 * while two pods use a claim. No registry is available for the images of the CSI sidecars, so the
 * test calls the controller in their place. The scripts are in the resource directory {@code
 * kubernetes}.
 */
@Tag(Tags.KUBERNETES)
@Timeout(value = 2400, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class KubernetesTest {
    private static final Logger LOG = LoggerFactory.getLogger(KubernetesTest.class);
    private static final Duration STEP = Duration.ofMinutes(15);
    private static final Path ROOT = Path.of(System.getProperty("keelfs.root"));
    private static final String CLUSTER =
            ROOT.resolve("it/src/test/resources/kubernetes/cluster.sh").toString();
    private static final Map<String, String> ENVIRONMENT =
            Map.of("JAVA_HOME", System.getProperty("java.home"), "KEELFS_TRAIN", "off");
    private static final long SMALL_BYTES = 64 << 20;
    private static final long LARGE_BYTES = 1 << 30;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    /** The path of a Unix socket has at most 107 bytes, which {@link #directory} may exceed. */
    @TempDir Path shortDirectory;

    /**
     * One test has all scenes, because each continues with the pods of the previous one. The nodes
     * are containers, so only the option gives them sync mode.
     */
    @ParameterizedTest(name = "syncfs={0}")
    @CsvSource({"auto, fuse.keelfs", "on, fuseblk.keelfs"})
    @DisabledIfSystemProperty(named = "keelfs.without.kubernetes", matches = "true")
    void podsShareAClaimThroughRestartsAndAnUpgrade(String syncfs, String type) throws Exception {
        String image = run(ROOT.resolve("scripts/package").toString(), "oci").orThrow().strip();
        Process cluster = startCluster();
        try {
            awaitReady(cluster);
            scene("chart_is_valid");
            scene("start_keelfs");
            scene("install_chart '" + image + "' " + syncfs);
            scene("prints ^" + type + " on node1 findmnt -no FSTYPE $MOUNT_POINT");
            String id = provisionFillAndExpand();
            scene("restart_node_drivers");
            scene("crash_mounts");
            scene("keeps_access_times first");
            scene("upgrade_chart");
            scene("keeps_access_times first");
            deleteAndBringBack();
            scene("nodes_agree");
            scene("read_only_pod_cannot_write");
            scene("pod_waits_for_its_mount " + id);
            scene("uninstall_chart");
        } finally {
            Files.deleteIfExists(shortDirectory.resolve("csi.sock"));
            run(CLUSTER, "run", "describe_cluster >pods-and-events.log");
            cluster.getOutputStream().close();
            run(CLUSTER, "await-end").orThrow();
        }
    }

    private CsiClient controller() throws IOException {
        Path socket = shortDirectory.resolve("csi.sock");
        Files.deleteIfExists(socket);
        Files.createSymbolicLink(socket, Path.of(scene("controller_socket").strip()));
        return new CsiClient(socket);
    }

    private String provisionFillAndExpand() throws IOException {
        try (CsiClient controller = controller()) {
            scene("example_works " + controller.create("pvc-0", LARGE_BYTES) + " " + LARGE_BYTES);
            String id = controller.create("pvc-1", SMALL_BYTES);
            scene("bind_claim " + id + " " + SMALL_BYTES);
            scene("start_applications");
            scene("has_size " + SMALL_BYTES);
            scene("fill_claim");
            controller.expand(id, LARGE_BYTES);
            scene("has_size " + LARGE_BYTES);
            scene("use_grown_claim");
            var request =
                    CsiClient.creation("pvc-2", LARGE_BYTES, "default", "uploads")
                            .putParameters("keepDeleted", scene("class_keeps_deleted").strip());
            var _ = controller.controller().createVolume(request.build());
            scene("group_shares_files pvc-2");
            return id;
        }
    }

    private void deleteAndBringBack() throws IOException {
        scene("delete_claim pvc-2");
        try (CsiClient controller = controller()) {
            var request = DeleteVolumeRequest.newBuilder().setVolumeId("pvc-2").build();
            var _ = controller.controller().deleteVolume(request);
        }
        scene("claim_comes_back pvc-2");
    }

    /** The cluster runs until its standard input is closed, so it also ends if this JVM dies. */
    private Process startCluster() throws IOException {
        var builder =
                new ProcessBuilder(CLUSTER, "start")
                        .directory(directory.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(directory.resolve("cluster.log").toFile());
        builder.environment().putAll(ENVIRONMENT);
        return builder.start();
    }

    private void awaitReady(Process cluster) throws IOException {
        String wait = "until [ -e ready ] || [ ! -e /proc/%d ]; do sleep 0.2; done";
        run("bash", "-c", wait.formatted(cluster.pid())).orThrow();
        assertTrue(cluster.isAlive(), Files.readString(directory.resolve("cluster.log")));
    }

    /** Runs a function of scenes.sh, and returns its output. */
    private String scene(String call) {
        LOG.info("{}", call);
        String output = run(CLUSTER, "run", call).orThrow();
        LOG.info("{}", output.strip());
        return output;
    }

    private Shell.Result run(String... command) {
        return Shell.run(directory, ENVIRONMENT, List.of(command), STEP);
    }
}
