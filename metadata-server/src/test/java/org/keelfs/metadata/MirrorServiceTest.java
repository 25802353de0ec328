package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MirrorProto.MirrorPolicy;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** A step of a mirror has all its effects, even if the server ends just after storing its row. */
@Timeout(60)
@Tag("extended")
final class MirrorServiceTest {
    private static final String ACCOUNT = "mirror-1";

    @TempDir Path directory;
    @AutoClose private TestServer server;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        prepare(tables -> tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST));
    }

    private void prepare(Consumer<Tables> change) throws IOException {
        server.stop();
        try (var store = RocksStore.open(directory.resolve("data/store"), StoreBudget.SMALL)) {
            var _ =
                    store.change(
                            tables -> {
                                change.accept(tables);
                                return true;
                            });
        }
        server.start();
    }

    private static MirrorRequest.Builder request() {
        return MirrorRequest.newBuilder().setVolume("main");
    }

    private static MirrorRequest.Builder invite() {
        return request().setStart(MirrorRequest.Start.newBuilder().setAccount(ACCOUNT));
    }

    private MirrorReply ask(MirrorRequest.Builder request) throws IOException {
        MirrorReply reply =
                TestServer.call(
                        server.connect("admin", Role.ADMIN),
                        Rpcs.MIRROR,
                        request.build(),
                        MirrorReply.parser());
        assertEquals(0, reply.getErrno(), reply.getMessage());
        return reply;
    }

    /** Replaces the server between the row of a step and its effects. */
    private void interrupt(MirrorRequest.Builder request) throws Exception {
        int parts = server.opened.size();
        HeldLog log = server.restartWithHeldLog();
        var admin = server.connect("admin", Role.ADMIN);
        MirrorState before = ask(read()).getState();
        log.hold();
        var _ = admin.call(Rpcs.MIRROR, request.build(), List.of(), TestServer.TIMEOUT_MS);
        Awaitility.await().until(log::holdsARecord);
        server.opened.remove(parts).close();
        server.start();
        assertNotEquals(before.getRole(), ask(read()).getState().getRole());
    }

    private static MirrorRequest.Builder read() {
        return request().setRead(MirrorRequest.Nothing.getDefaultInstance());
    }

    private ListSnapshotsReply snapshots() throws IOException {
        return TestServer.call(
                server.connect("admin", Role.ADMIN),
                Rpcs.LIST_SNAPSHOTS,
                ListSnapshotsRequest.newBuilder().setVolume("main").build(),
                ListSnapshotsReply.parser());
    }

    private List<String> names() throws IOException {
        return snapshots().getSnapshotsList().stream()
                .filter(each -> !each.getDeleting())
                .map(SnapshotValue::getName)
                .toList();
    }

    @Test
    void aRepeatedInvitationHidesTheFirstRound() throws Exception {
        interrupt(invite());
        var _ = ask(invite());
        assertEquals(List.of(MirrorRows.BEFORE), names());
    }

    @Test
    void aRepeatedRemovalDeletesTheSnapshotsAndNamesTheCertificatesThatAreLeft() throws Exception {
        assertEquals(0, server.createVolume("other").getErrno());
        var _ = ask(invite());
        var other = MirrorRequest.Start.newBuilder().setAccount("mirror-2");
        var _ = ask(request().setVolume("other").setStart(other));
        prepare(
                tables -> {
                    tables.users().putHost(new HostRow("own", ACCOUNT, SessionPrivileges.ROOT));
                    tables.users().putHost(new HostRow("done", ACCOUNT, SessionPrivileges.ROOT));
                    tables.putRevocation(new RevocationRow("done", 1));
                    tables.users().putHost(new HostRow("busy", "mirror-2", SessionPrivileges.ROOT));
                    tables.users().putHost(new HostRow("client", "3", SessionPrivileges.ROOT));
                });
        var remove = request().setRemove(MirrorRequest.InTurn.getDefaultInstance());
        interrupt(remove);
        List<String> agents = ask(remove).getAgentsList();
        assertAll(
                () -> assertEquals(List.of("own"), agents), () -> assertEquals(List.of(), names()));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPromotionBeginsTheScheduleOfTheSource(boolean isInterrupted) throws Exception {
        var state = MirrorState.newBuilder().setRole(MirrorRole.MIRROR_RESTORING).setTurn(1);
        var policy = MirrorPolicy.newBuilder().setSchedule("1d:3");
        prepare(
                tables -> {
                    int volume = tables.volumes().getFirst().id();
                    tables.snapshots().putMirror(volume, state.build().toByteArray());
                    tables.snapshots().putMirrorPolicy(volume, policy.build().toByteArray());
                });
        var restored = request().setRestored(MirrorRequest.InTurn.newBuilder().setTurn(1));
        if (isInterrupted) {
            interrupt(restored);
        }
        var _ = ask(restored);
        assertEquals("1d:3", snapshots().getSchedule().getKeep());
        Awaitility.await().until(() -> names().size() == 1);
    }
}
