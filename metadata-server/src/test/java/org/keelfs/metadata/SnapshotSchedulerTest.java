package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.SnapshotReport;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumeRemoveRequest;

/** The schedule on a real server. */
final class SnapshotSchedulerTest {
    @TempDir Path directory;
    private TestServer server;
    private RpcClient admin;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        admin = server.connect("admin", Role.ADMIN);
    }

    @AfterEach
    void stop() throws IOException {
        server.close();
    }

    private static SnapshotReply change(RpcClient caller, SnapshotRequest.Builder request) {
        return TestServer.call(
                caller, Rpcs.SNAPSHOT, request.setVolume("main").build(), SnapshotReply.parser());
    }

    private static SnapshotRequest.Builder keep(String keep) {
        return SnapshotRequest.newBuilder()
                .setSchedule(
                        SnapshotRequest.Schedule.newBuilder().setKeep(keep).setOff(keep.isEmpty()));
    }

    private static ListSnapshotsReply list(RpcClient caller, boolean summaries) {
        return TestServer.call(
                caller,
                Rpcs.LIST_SNAPSHOTS,
                ListSnapshotsRequest.newBuilder().setVolume("main").setSummaries(summaries).build(),
                ListSnapshotsReply.parser());
    }

    private List<SnapshotValue> snapshots() {
        return list(admin, false).getSnapshotsList().stream()
                .filter(each -> !each.getDeleting())
                .toList();
    }

    private StatusReply status() {
        return TestServer.call(
                admin, Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await().atMost(Duration.ofSeconds(60)).until(condition);
    }

    @Test
    void replacesItsOwnSnapshotsAlsoAfterARestartAndEndsWithItsVolume() throws IOException {
        assertEquals(
                0,
                change(
                                admin,
                                SnapshotRequest.newBuilder()
                                        .setCreate(
                                                SnapshotRequest.Create.newBuilder()
                                                        .setName("mine")))
                        .getErrno());
        assertEquals(0, change(admin, keep("1s:1")).getErrno());
        await(() -> snapshots().getLast().getScheduled());
        int first = snapshots().getLast().getNumber();
        server.restart();
        admin = server.connect("admin", Role.ADMIN);
        await(
                () ->
                        snapshots().stream()
                                .noneMatch(
                                        each -> each.getScheduled() && each.getNumber() <= first));
        assertEquals("mine", snapshots().getFirst().getName());
        assertTrue(snapshots().getLast().getScheduled());
        assertEquals("1s:1", list(admin, true).getSummaries(0).getSchedule().getKeep());
        await(
                () ->
                        actions("(schedule)")
                                .containsAll(List.of("snapshot-create", "snapshot-delete")));
        assertTrue(actions("admin").contains("snapshot-schedule"));
        int id =
                TestServer.call(
                                admin,
                                Rpcs.VOLUME,
                                VolumeRequest.newBuilder().setInfo("main").build(),
                                VolumeReply.parser())
                        .getVolumes(0)
                        .getId();
        assertEquals(
                0,
                TestServer.call(
                                admin,
                                Rpcs.VOLUME_REMOVE,
                                VolumeRemoveRequest.newBuilder().setName("main").setId(id).build(),
                                VolumeChangeReply.parser())
                        .getErrno());
        await(() -> SnapshotReport.of(status()).equals(new SnapshotReport(0, 0, 0)));
    }

    private List<String> actions(String user) {
        return TestServer.call(
                        admin,
                        Rpcs.AUDIT_READ,
                        AuditReadRequest.newBuilder().setUser(user).build(),
                        AuditReadReply.parser())
                .getEventsList()
                .stream()
                .map(AuditEvent::getAction)
                .toList();
    }

    @Test
    void aFailureShowsInTheStatusAndDeletesNothing() throws IOException {
        assertEquals(0, change(admin, keep("1s:200")).getErrno());
        await(() -> snapshots().size() >= 2);
        TestServer.Mount unresponsive = server.mount("silent");
        long file = unresponsive.create(unresponsive.root, "file").getInode().getInode();
        assertEquals(0, unresponsive.acquire(file, LeaseMode.WRITE).getErrno());
        unresponsive.client.close();
        await(() -> status().getSnapshots().getFailing() == 1);
        int count = snapshots().size();
        assertTrue(change(admin, keep("1s:1")).getMessage().contains("deletes at least"));
        await(
                () ->
                        new ClusterHealth(status())
                                .attention().stream()
                                        .anyMatch(
                                                line ->
                                                        line.contains(
                                                                "schedule of volume main fails: no snapshot was made")));
        assertEquals(0, change(admin, keep("")).getErrno());
        assertEquals(new SnapshotReport(count, 0, 0), SnapshotReport.of(status()));
        assertEquals(count, snapshots().size());
    }

    @Test
    void aLimitedHostNeitherSetsNorSeesIt() throws IOException {
        assertEquals(Errno.EINVAL.number(), change(admin, keep("1h:255")).getErrno());
        assertEquals(Errno.EINVAL.number(), change(admin, keep("1h:24,1d:30,1m:12")).getErrno());
        assertEquals(0, change(admin, keep("1d:3")).getErrno());
        RpcClient limited =
                TestUsers.mount(
                                server,
                                "limited",
                                new SessionPrivileges(
                                        VolumeRole.WRITER,
                                        IdRanges.of(1000),
                                        IdRanges.of(1000),
                                        null))
                        .client;
        assertEquals(Errno.EPERM.number(), change(limited, keep("")).getErrno());
        assertEquals(Errno.EPERM.number(), list(limited, true).getErrno());
        assertFalse(list(limited, false).hasSchedule());
        assertEquals("1d:3", list(admin, false).getSchedule().getKeep());
    }

    @Test
    void theStatusNamesSnapshotsWhenDisksFill() {
        var full = StatusReply.newBuilder().setUsedBytes(85).setFreeBytes(15);
        Predicate<StatusReply> names =
                status ->
                        new ClusterHealth(status)
                                .attention().stream()
                                        .anyMatch(line -> line.contains("2 snapshots"));
        full.getSnapshotsBuilder().setSnapshots(2);
        assertTrue(names.test(full.build()));
        assertFalse(names.test(full.setFreeBytes(85).build()));
    }
}
