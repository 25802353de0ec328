package org.keelfs.it.csi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Poll;
import org.keelfs.csi.proto.CsiProto.CreateSnapshotRequest;
import org.keelfs.csi.proto.CsiProto.CreateVolumeRequest;
import org.keelfs.csi.proto.CsiProto.CreatedVolume;
import org.keelfs.csi.proto.CsiProto.DeleteVolumeRequest;
import org.keelfs.csi.proto.CsiProto.ListSnapshotsRequest;
import org.keelfs.csi.proto.CsiProto.NoFields;
import org.keelfs.csi.proto.CsiProto.NodeGetVolumeStatsRequest;
import org.keelfs.csi.proto.CsiProto.NodeGetVolumeStatsResponse;
import org.keelfs.csi.proto.CsiProto.NodePublishVolumeRequest;
import org.keelfs.csi.proto.CsiProto.NodeServiceCapability;
import org.keelfs.csi.proto.CsiProto.NodeUnpublishVolumeRequest;
import org.keelfs.csi.proto.CsiProto.ValidateVolumeCapabilitiesRequest;
import org.keelfs.csi.proto.CsiProto.ValidateVolumeCapabilitiesResponse;
import org.keelfs.csi.proto.CsiProto.VolumeSnapshot;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** The CSI driver as a process of its own, with a real cluster and real bind mounts. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class CsiDriverTest {
    private static final Duration SHELL = Duration.ofMinutes(2);
    private static final long MIB = 1 << 20;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    /** The directory of a cluster may be too deep for a socket. */
    @TempDir static Path sockets;

    private Cluster cluster;
    private Process driver;
    private CsiClient client;

    @BeforeAll
    void start() throws IOException {
        cluster = Cluster.builder().mounts(2).start(directory.resolve("run"));
        String files = directory.resolve("csi").toString();
        cluster.admin("csi", "secret", "--volume", "main", "--output-dir", files).orThrow();
        startDriver();
    }

    private void startDriver() throws IOException {
        Path socket = sockets.resolve("csi.sock");
        Path log = directory.resolve("driver.log");
        var builder =
                new ProcessBuilder(
                                System.getProperty("keelfs.root") + "/scripts/keelfs",
                                "csi",
                                "serve",
                                "--endpoint=unix://" + socket,
                                "--controller",
                                "--config=" + directory.resolve("csi/controller/client.yaml"),
                                "--mount=" + cluster.mount(1))
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile());
        builder.environment().putAll(cluster.environment());
        driver = builder.start();
        Cluster.await(
                SHELL,
                "the driver",
                () -> !driver.isAlive() || sh("cat driver.log").contains(" listens on "));
        assertTrue(driver.isAlive(), Files.readString(log));
        client = new CsiClient(socket);
    }

    private void killDriver() {
        var _ = driver.destroyForcibly().onExit().join();
        client.close();
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster) {
            sh("for each in pod-*; do while umount -l $each; do :; done; done 2>/dev/null; true");
            killDriver();
        }
    }

    /** Runs a script in the test's directory. B is the volume as another node sees it. */
    private String sh(String script) {
        var variables = new HashMap<>(cluster.environment());
        variables.put("B", cluster.mount(2).toString());
        variables.put("KEELFS", System.getProperty("keelfs.root") + "/scripts/keelfs");
        return Shell.bash(directory, variables, "set -e; " + script, SHELL).orThrow().strip();
    }

    private static String target(String pod) {
        return directory.resolve("pod-" + pod).toString();
    }

    private static NodePublishVolumeRequest.Builder publication(String id, String pod) {
        return NodePublishVolumeRequest.newBuilder()
                .setVolumeId(id)
                .setTargetPath(target(pod))
                .setVolumeCapability(CsiClient.SHARED);
    }

    private void publish(NodePublishVolumeRequest.Builder request) {
        var _ = client.node().nodePublishVolume(request.build());
    }

    private void unpublish(String pod) {
        unpublishWithin(120, pod);
    }

    private NodeGetVolumeStatsResponse statistics(String pod) {
        var request = NodeGetVolumeStatsRequest.newBuilder().setVolumeId("any");
        return client.node().nodeGetVolumeStats(request.setVolumePath(target(pod)).build());
    }

    private void delete(String id) {
        var _ =
                client.controller()
                        .deleteVolume(DeleteVolumeRequest.newBuilder().setVolumeId(id).build());
    }

    private static CreateVolumeRequest cloning(String name, String source, long bytes) {
        var request = CsiClient.creation(name, bytes);
        request.getVolumeContentSourceBuilder().getVolumeBuilder().setVolumeId(source);
        return request.build();
    }

    private static void assertFails(Status expected, String text, Executable call) {
        Status status = assertThrows(StatusRuntimeException.class, call).getStatus();
        assertEquals(expected.getCode(), status.getCode(), status.toString());
        assertTrue(String.valueOf(status.getDescription()).contains(text), status.toString());
    }

    @Test
    @Tag(Tags.EXTENDED)
    void aVolumeHasAQuotaThatGrowsAndEndsWithIt() {
        String id = client.create("small", 4 * MIB);
        assertEquals(id, client.create("small", 4 * MIB));
        assertFails(Status.ALREADY_EXISTS, "another size", () -> client.create("small", 8 * MIB));
        publish(publication(id, "a"));
        publish(publication(id, "a"));
        assertFails(
                Status.ALREADY_EXISTS,
                "options",
                () -> publish(publication(id, "a").setReadonly(true)));
        publish(publication(id, "ro").setReadonly(true));

        assertEquals("1", sh("grep -c /pod-a /proc/mounts"));
        assertTrue(sh("! head -c 6M /dev/zero 2>&1 >pod-a/f").contains("quota"));
        assertTrue(sh("! touch pod-ro/g 2>&1").contains("Read-only"));
        assertTrue(sh("! touch pod-a/empty{1..1024} 2>&1; rm pod-a/empty*").contains("quota"));
        client.expand(id, 16 * MIB);
        sh(
                "head -c 6M /dev/zero >pod-a/f; sync pod-a/f; mkdir pod-a/d; touch pod-a/d/i; chattr +i pod-a/d/i");
        assertEquals(16 * MIB, statistics("a").getUsage(0).getTotal());
        assertEquals(6.0 * MIB, statistics("a").getUsage(0).getUsed(), 16 << 10);

        for (String pod : List.of("a", "a", "ro")) {
            unpublish(pod);
            assertFalse(Files.exists(Path.of(target(pod))));
        }
        delete(id);
        delete(id);
        assertFails(Status.NOT_FOUND, "has no /claims", () -> publish(publication(id, "a")));
        Cluster.await(SHELL, "an empty trash", () -> sh("ls $B/deleted").isEmpty());
        assertFalse(cluster.admin("quota", "list").orThrow().contains("16.0 MiB"));
    }

    @Test
    @Tag(Tags.EXTENDED)
    void aCopyKeepsTheMomentAndOutlivesItsSource() {
        String id = client.create("source", 64 * MIB);
        String list =
                "find . -printf '%p %y %m %U %s %n %l\\n' | sort; cat f d/g | md5sum; getfattr -d f";
        String before =
                sh(
                        "cd $B/claims/source/data; head -c 20M /dev/urandom >f; mkdir d; echo x >d/g; ln f hard;"
                                + " ln -s /etc link; mkfifo pipe; chown 7 d/g; setfattr -n user.a -v b f; "
                                + list);
        var taking = CreateSnapshotRequest.newBuilder().setName("monday").setSourceVolumeId(id);
        VolumeSnapshot snapshot = client.controller().createSnapshot(taking.build()).getSnapshot();
        assertEquals(snapshot, client.controller().createSnapshot(taking.build()).getSnapshot());
        assertFails(
                Status.OUT_OF_RANGE,
                "as large as",
                () -> client.controller().createVolume(cloning("tiny", id, 32 * MIB)));
        sh("echo later >$B/claims/source/data/f");
        var _ = client.controller().createVolume(cloning("clone", id, 64 * MIB));
        delete(id);

        var restoring = CsiClient.creation("restored", 128 * MIB);
        restoring.getVolumeContentSourceBuilder().getSnapshotBuilder().setSnapshotId("monday");
        CreatedVolume restored = client.controller().createVolume(restoring.build()).getVolume();
        assertEquals(restoring.getVolumeContentSource(), restored.getContentSource());
        assertEquals(before, sh("cd $B/claims/restored/data; " + list));
        assertEquals("later", sh("cat $B/claims/clone/data/hard"));
        assertEquals("", sh("ls $B/.snapshots"));
        var listing = ListSnapshotsRequest.newBuilder().setSourceVolumeId(id).build();
        assertEquals(
                snapshot, client.controller().listSnapshots(listing).getEntries(0).getSnapshot());
    }

    @Test
    @Tag(Tags.FAULTS)
    void aSnapshotOfADecimalSizeIsRestoredAtThatSize() {
        long bytes = 10_000_000_000L;
        String id = client.create("decimal", bytes);
        var taking = CreateSnapshotRequest.newBuilder().setName("tuesday").setSourceVolumeId(id);
        assertEquals(
                bytes,
                client.controller().createSnapshot(taking.build()).getSnapshot().getSizeBytes());
        var restoring = CsiClient.creation("decimal-restored", bytes);
        restoring.getVolumeContentSourceBuilder().getSnapshotBuilder().setSnapshotId("tuesday");
        CreatedVolume restored = client.controller().createVolume(restoring.build()).getVolume();
        assertEquals(bytes, restored.getCapacityBytes());
        assertEquals("10000003072", sh("df -B1 --output=size $B/claims/decimal | tail -n 1"));

        // 0.3.0 recorded the size of the quota.
        String rounded = client.create("rounded", 10_000_003_072L);
        var _ = client.controller().createVolume(cloning("rounded-clone", rounded, bytes));
    }

    private static NodePublishVolumeRequest.Builder withGroup(String id, String pod, String group) {
        var request = publication(id, pod);
        request.getVolumeCapabilityBuilder().getMountBuilder().setVolumeMountGroup(group);
        return request;
    }

    @Test
    @Tag(Tags.FAULTS)
    void podsOfOneGroupShareTheFilesOfAClaim() {
        assertTrue(
                client
                        .node()
                        .nodeGetCapabilities(NoFields.getDefaultInstance())
                        .getCapabilitiesList()
                        .stream()
                        .anyMatch(
                                each ->
                                        each.getRpc().getType()
                                                == NodeServiceCapability.RPC
                                                        .Type
                                                        .VOLUME_MOUNT_GROUP));
        String id = client.create("grouped", 4 * MIB);
        sh(
                """
           umask 077; touch outside; outside=$PWD/outside; cd $B/claims/grouped/data
           mkdir -p d/e; echo old >d/e/f; touch $'\\xff %41' fixed setuid; chattr +i fixed; chmod 4700 setuid
           mkfifo pipe; ln -s $outside link
           """);
        publish(withGroup(id, "reader", "3000").setReadonly(true));
        publish(
                withGroup("any", "existing", "3000")
                        .putVolumeContext("path", "/claims/grouped/data"));
        assertEquals("0 0", sh("stat -c %g pod-reader pod-reader/d | xargs"));
        assertFails(
                Status.INVALID_ARGUMENT, "group", () -> publish(withGroup(id, "group", "staff")));

        publish(withGroup(id, "group", "2000"));
        assertEquals(
                "2000:2777 2000:2770 2000:660 2000:660 2000:660 2000:770 0:600 0:600",
                sh(
                        "cd pod-group; stat -c %g:%a . d/e d/e/f $'\\xff %41' pipe setuid fixed ../outside | xargs"));
        assertEquals(
                "old one two",
                sh(
                        """
                   cd pod-group; as() { setpriv --reuid $1 --regid $1 --groups 2000 sh -c "umask 007; $2"; }
                   as 1000 'echo one >d/new'; as 1001 'echo two >>d/new; cat d/e/f d/new' | xargs
                   """));

        sh("chmod 600 pod-group/d/new");
        publish(withGroup(id, "second", "2000"));
        assertEquals("600", sh("stat -c %a pod-second/d/new"));
        List.of("reader", "existing", "group", "second").forEach(this::unpublish);
    }

    private static NodePublishVolumeRequest.Builder withOption(String id, String option) {
        var request = publication(id, id);
        request.getVolumeCapabilityBuilder().getMountBuilder().addMountFlags(option);
        return request;
    }

    /** Returns which of a file and a directory get a new access time when a pod reads them. */
    private String accessed(String pod) {
        return sh(
                "cd pod-"
                        + pod
                        + "; mkdir -p d; echo x >d/f; touch -a -d @1000 d d/f; cat d/f >/dev/null; ls d >/dev/null;"
                        + " stat -c '%X %n' d d/f | sed -n '/^1000 /!s/.* //p' | xargs");
    }

    @Test
    @Tag(Tags.FAULTS)
    void eachClaimHasItsOwnAccessTimeOptions() {
        List<String> options = List.of("rw", "noatime", "nodiratime");
        for (String option : options) {
            publish(withOption(client.create(option, MIB), option));
            publish(withOption(option, option));
            sh("findmnt -no VFS-OPTIONS pod-%s | grep -w %<s".formatted(option));
        }
        assertFails(Status.ALREADY_EXISTS, "options", () -> publish(withOption("rw", "noatime")));
        assertFails(Status.FAILED_PRECONDITION, "'sync'", () -> publish(withOption("rw", "sync")));
        assertEquals(List.of("d d/f", "", "d/f"), options.stream().map(this::accessed).toList());
        sh("$KEELFS mount --restart run/mnt1");
        assertEquals(List.of("d d/f", "", "d/f"), options.stream().map(this::accessed).toList());

        options.forEach(this::unpublish);
        publish(publication("noatime", "again"));
        assertEquals("d d/f", accessed("again"));
        unpublish("again");
    }

    private JsonNode listed(String id) throws IOException {
        return new ObjectMapper()
                .readTree(sh("$KEELFS csi list --json --config csi/controller/client.yaml"))
                .valueStream()
                .filter(claim -> claim.get("id").asText().equals(id))
                .findFirst()
                .orElseThrow();
    }

    @Test
    @Tag(Tags.FAULTS)
    void claimsAreListedWithTheirNamesAndUsage() throws IOException {
        var _ =
                client.controller()
                        .createVolume(
                                CsiClient.creation("named", 8 * MIB, "shop", "uploads").build());
        // A claim as 0.3.0 made it, and a directory that is no claim.
        sh(
                """
           cd $B/claims; head -c 1M /dev/zero >named/data/f; mkdir -p earlier/data stray
           setfattr -n user.keelfs.csi -v '4194304 1700000000000' earlier; sync named/data/f .
           """);
        JsonNode named = listed("named");
        assertEquals("shop", named.get("namespace").asText());
        assertEquals("uploads", named.get("name").asText());
        assertEquals("/claims/named/data", named.get("directory").asText());
        assertEquals(8 * MIB, named.get("sizeBytes").asLong());
        assertEquals(MIB, named.get("usedBytes").asDouble(), 16 << 10);
        sh(
                """
           $KEELFS csi list --dir run >claims.txt
           grep -E '^shop +uploads +/claims/named/data +1.0 MiB +8.0 MiB' claims.txt
           grep -E '^- +- +/claims/earlier/data .* 4.0 MiB' claims.txt
           """);
    }

    private String createKept(String name, String time) {
        var request = CsiClient.creation(name, 4 * MIB).putParameters("keepDeleted", time);
        return client.controller().createVolume(request.build()).getVolume().getVolumeId();
    }

    @Test
    @Tag(Tags.FAULTS)
    void aDeletedClaimIsKeptForItsTimeAndCanBeBroughtBack() throws IOException {
        for (String time : List.of("7", "-1d", "week", "99999999d")) {
            assertFails(Status.INVALID_ARGUMENT, "keepDeleted", () -> createKept("bad", time));
        }
        String id = createKept("week", "7d");
        client.expand(id, 8 * MIB);
        sh("echo precious >$B/claims/week/data/f; sync $B/claims/week/data/f");
        delete(id);
        delete(id);
        assertFails(Status.NOT_FOUND, "has no /claims", () -> publish(publication(id, "back")));
        delete(createKept("brief", "3s"));
        killDriver();
        sh("test -d $B/kept/brief@*; mkdir $B/kept/mine@2001-01-01T00:00:00Z; sleep 3");
        startDriver();
        Cluster.await(SHELL, "the end of the claim", () -> !sh("ls $B/kept").contains("brief"));
        Cluster.await(SHELL, "an empty trash", () -> sh("ls $B/deleted").isEmpty());
        sh("rmdir $B/kept/mine@*");

        JsonNode kept = listed(id);
        Duration left =
                Duration.between(Instant.now(), Instant.parse(kept.get("keptUntil").asText()));
        assertEquals(7 * 24 - 1, left.toHours());
        assertEquals("precious", sh("cat $B" + kept.get("directory").asText() + "/f"));
        String undelete = "$KEELFS csi undelete --config csi/controller/client.yaml ";
        assertTrue(sh("! " + undelete + "brief 2>&1").contains("no deleted claim"));
        sh(undelete + id);
        assertTrue(sh("! " + undelete + "week 2>&1").contains("is not deleted"));
        publish(publication(id, "back"));
        assertEquals("precious", sh("cat pod-back/f"));
        assertEquals(8 * MIB, statistics("back").getUsage(0).getTotal());
        unpublish("back");
    }

    @Test
    @Tag(Tags.FAULTS)
    void aPodWaitsOnlyForTheDataOfItsOwnClaim() {
        publish(publication(client.create("done", MIB), "done"));
        publish(publication(client.create("busy", MIB), "busy"));
        publish(publication("busy", "looking").setReadonly(true));
        sh(
                "echo result >pod-done/f; mkdir pod-busy/d; echo one >pod-busy/d/log; sync pod-done/f pod-busy/d/log");
        List<String> nodes = List.of("node1", "node2");
        nodes.forEach(cluster::pause);
        try {
            // In sync mode, close(2) does not wait for the storage nodes.
            sh("echo two >>pod-busy/d/log");
            unpublishWithin(10, "done");
            unpublishWithin(10, "looking");
            assertFails(Status.ABORTED, "waiting", () -> unpublishWithin(3, "busy"));
        } finally {
            nodes.forEach(cluster::resume);
        }
        unpublish("busy");
        assertEquals("one two", sh("xargs <$B/claims/busy/data/d/log"));
    }

    @Test
    @Tag(Tags.FAULTS)
    void theEndOfAPodLeavesTheReportOfALoss() {
        publish(publication(client.create("lost", MIB), "lost"));
        sh("echo one >pod-lost/f; sync pod-lost/f");
        List<String> nodes = List.of("node1", "node2");
        nodes.forEach(cluster::pause);
        try {
            sh("setsid -w sh -c 'echo two >>pod-lost/f'");
            cluster.pause("mount1");
        } finally {
            nodes.forEach(cluster::resume);
        }
        try {
            sh("echo other >$B/claims/lost/data/f; sync $B/claims/lost/data/f");
        } finally {
            cluster.resume("mount1");
        }
        Cluster.await(
                SHELL,
                "the conflict",
                () -> cluster.log("mount1").contains("Conflict at /claims/lost/"));
        unpublish("lost");
        assertEquals("3", sh("$KEELFS sync run/mnt1 2>/dev/null || echo $?"));
    }

    private void unpublishWithin(int seconds, String pod) {
        var request = NodeUnpublishVolumeRequest.newBuilder().setVolumeId("any");
        var _ =
                client.node()
                        .withDeadlineAfter(seconds, TimeUnit.SECONDS)
                        .nodeUnpublishVolume(request.setTargetPath(target(pod)).build());
    }

    private ValidateVolumeCapabilitiesResponse validate(String path) {
        return client.controller()
                .validateVolumeCapabilities(
                        ValidateVolumeCapabilitiesRequest.newBuilder()
                                .setVolumeId("any")
                                .addVolumeCapabilities(
                                        publication("any", "any").getVolumeCapability())
                                .putVolumeContext("path", path)
                                .build());
    }

    @Test
    @Tag(Tags.EXTENDED)
    void aPodNeverGetsALocalDirectory() {
        sh(
                "mkdir -p $B/static/in; echo here >$B/static/in/f; ln -s /etc $B/static/link; ln -s in $B/static/near");
        publish(publication("any", "static").putVolumeContext("path", "/static/in"));
        assertEquals("here", sh("cat pod-static/f"));
        assertTrue(validate("/static/in").hasConfirmed());
        sh("mkdir $B/static/$'\\303\\251'");
        assertTrue(validate("/static/\u00e9").hasConfirmed());
        assertFails(Status.NOT_FOUND, "/static/absent", () -> validate("/static/absent"));
        unpublish("static");

        for (String path :
                List.of("/static/link", "/static/link/ssl", "/static/near", "/static/in/f")) {
            assertFails(
                    Status.FAILED_PRECONDITION,
                    path,
                    () -> publish(publication("any", "bad").putVolumeContext("path", path)));
        }
        assertFails(
                Status.INVALID_ARGUMENT,
                "..",
                () -> publish(publication("any", "bad").putVolumeContext("path", "/../..")));
        assertFails(Status.NOT_FOUND, "path", () -> publish(publication("../static", "bad")));
        assertFalse(Files.exists(Path.of(target("bad"))));
        delete("../static");
        assertEquals("here", sh("cat $B/static/in/f"));
    }

    @Test
    @Tag(Tags.EXTENDED)
    void onlyTheControllerSetsQuotasAndOnlyBelowTheRoot() {
        sh(
                "for p in node controller; do grep -E '^(meta|ca|cert|key)' csi/$p/client.yaml >$p.yaml; done; mkdir $B/limited; sync $B");
        sh("$KEELFS quota set /limited --size 1G --config controller.yaml");
        for (String command :
                List.of(
                        "quota set /limited --size 2G --config node.yaml",
                        "quota set /./ --size 2G --config controller.yaml",
                        "quota set --user 5 --size 2G --config controller.yaml",
                        "metadata backup stolen --config controller.yaml")) {
            assertEquals("5", sh("$KEELFS " + command + " >/dev/null 2>&1 || echo $?"), command);
        }
    }

    @Test
    @Tag(Tags.FAULTS)
    void aCopyCanBeRepeatedAfterAKillAtAnyTime() throws IOException {
        String id = client.create("many", 64 * MIB);
        String list = "find . -type f | sort | xargs md5sum | md5sum";
        String before =
                sh("cd $B/claims/many/data; for i in $(seq 300); do echo $i >f$i; done; " + list);
        for (long delayMs : List.of(20L, 100L, 300L, 900L, 2_000L)) {
            CreateVolumeRequest request = cloning("copy" + delayMs, id, 64 * MIB);
            var controller = client.controller();
            var _ =
                    CompletableFuture.runAsync(
                            () -> {
                                var _ = controller.createVolume(request);
                            });
            Poll.pause(Duration.ofMillis(delayMs));
            killDriver();
            startDriver();
            var _ = client.controller().createVolume(request);
            assertEquals(before, sh("cd $B/claims/" + request.getName() + "/data; " + list));
            assertEquals(
                    "64M",
                    sh("df -h --output=size $B/claims/" + request.getName() + " | tail -n 1"));
        }
        Cluster.await(
                SHELL,
                "the leftovers to go",
                () ->
                        sh("find $B/{building,deleted,.snapshots} -mindepth 1 -maxdepth 1")
                                .isEmpty());
    }

    @Test
    @Tag(Tags.FAULTS)
    void callsOutlastAnOutageAndSayWhatTheyWaitFor() {
        CreateVolumeRequest request = CsiClient.creation("late", MIB).build();
        cluster.pause("metadata1");
        try {
            var hurried = client.controller().withDeadlineAfter(3, TimeUnit.SECONDS);
            assertFails(Status.ABORTED, "do not respond", () -> hurried.createVolume(request));
            assertFails(Status.ABORTED, "another call", () -> delete("late"));
            assertTrue(
                    client.identity().probe(NoFields.getDefaultInstance()).getReady().getValue());
        } finally {
            cluster.resume("metadata1");
        }
        assertEquals("late", client.controller().createVolume(request).getVolume().getVolumeId());
    }

    @Test
    @Tag(Tags.FAULTS)
    void aMountThatHasEndedIsReportedAndReplaced() {
        String id = client.create("orphan", MIB);
        publish(publication(id, "old"));
        publish(publication(id, "gone"));
        sh("echo kept >pod-old/f; sync pod-old/f");
        cluster.kill9("mount1");
        assertTrue(statistics("old").getVolumeCondition().getAbnormal());
        assertFails(Status.UNAVAILABLE, "not mounted", () -> publish(publication(id, "new")));
        unpublish("gone");

        // The directory under the mount point must not be taken for the volume.
        sh("umount -l run/mnt1 || true; mkdir -p run/mnt1/claims/orphan/data");
        assertFails(Status.UNAVAILABLE, "not mounted", () -> publish(publication(id, "new")));
        sh("rm -r run/mnt1/claims");

        cluster.up();
        publish(publication(id, "old"));
        assertEquals("kept", sh("cat pod-old/f"));
        unpublish("old");
    }
}
