package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.keelfs.metadata.RawCommands.DIRECTORY;
import static org.keelfs.metadata.RawCommands.FILE;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.model.Caller;
import org.keelfs.model.IdRanges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.ChangeProto.DiffReply;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.WatchReply;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;

/** The rights for diff and watch, and the events that a watcher gets. */
final class ChangeServiceTest {
    @TempDir Path directory;
    private final WatchRequest.Builder place = WatchRequest.newBuilder().setVolume("main");

    private List<String> poll(TestServer.Mount mount) {
        WatchReply reply = mount.ask(Rpcs.WATCH, place.build(), WatchReply.parser());
        assertEquals("", reply.getMessage());
        place.setRing(reply.getRing()).setNext(reply.getNext());
        return reply.getEventsList().stream()
                .map(
                        event ->
                                event.getAction()
                                        + event.getPath().getStepsList().stream()
                                                .map(step -> "/" + step.getName().toStringUtf8())
                                                .collect(Collectors.joining()))
                .toList();
    }

    @Test
    void limitedSessionsAreRefused() throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount root = server.mount("root");
            var create =
                    SnapshotRequest.newBuilder()
                            .setVolume("main")
                            .setCreate(SnapshotRequest.Create.newBuilder().setName("a"));
            int number =
                    root.ask(Rpcs.SNAPSHOT, create.build(), SnapshotReply.parser())
                            .getSnapshot()
                            .getNumber();
            RawCommands.make(root, root.root, "secret", FILE, 0, 0);
            var diff = DiffRequest.newBuilder().setVolume("main").setFrom(number).build();
            assertEquals(2, root.ask(Rpcs.DIFF, diff, DiffReply.parser()).getChangesCount());
            for (VolumeRole role : List.of(VolumeRole.READER, VolumeRole.WRITER)) {
                var order =
                        ChangePeopleRequest.newBuilder()
                                .setAction(PeopleAction.HOST_SET)
                                .setName("root")
                                .setRole(PrivilegesCodec.encode(role))
                                .addAllUids(PrivilegesCodec.encode(IdRanges.of(1000)));
                assertEquals(
                        "",
                        TestUsers.change(server.connect("admin", Role.ADMIN), order).getMessage());
                RpcClient limited = server.connect("root", Role.CLIENT);
                assertEquals(
                        Errno.EPERM.number(),
                        TestServer.call(limited, Rpcs.DIFF, diff, DiffReply.parser()).getErrno());
                assertEquals(
                        Errno.EPERM.number(),
                        TestServer.call(limited, Rpcs.WATCH, place.build(), WatchReply.parser())
                                .getErrno());
            }
        }
    }

    @Test
    void eventsKeepTheirPathsAndARestartLosesThem() throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount mount = server.mount("host");
            long top = RawCommands.make(mount, mount.root, "d", DIRECTORY | 0755, 0, 0);
            long file = RawCommands.make(mount, top, "f", FILE, 0, 0);
            assertEquals(List.of(), poll(mount));
            var rmdir = RawCommands.unlink(Caller.ROOT, mount.root, "d");
            rmdir.getUnlinkBuilder().setDirectory(true);
            SubmitRequest batch =
                    mount.batch(
                            RawCommands.writeBack(file),
                            RawCommands.unlink(Caller.ROOT, top, "absent"),
                            RawCommands.unlink(Caller.ROOT, top, "f"),
                            rmdir);
            mount.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
            mount.ask(Rpcs.SUBMIT, batch, SubmitReply.parser());
            assertEquals(List.of("WRITE/d/f", "REMOVE/d/f", "REMOVE/d"), poll(mount));
            server.restart();
            mount.reconnect();
            assertEquals(List.of("LOST"), poll(mount));
            assertEquals(List.of(), poll(mount));
        }
    }

    @Test
    void anEventWaitsUntilItIsDurable() throws Exception {
        try (var server = new TestServer(directory)) {
            HeldLog log = server.restartWithHeldLog();
            TestServer.Mount mount = server.mount("host");
            assertEquals(List.of(), poll(mount));
            log.hold();
            var created = mount.submitAsync(RawCommands.create(Caller.ROOT, mount.root, "f", FILE));
            Awaitility.await().until(log::holdsARecord);
            var events = mount.askAsync(Rpcs.WATCH, place.build(), WatchReply.parser());
            assertThrows(TimeoutException.class, () -> events.get(300, TimeUnit.MILLISECONDS));
            log.release();
            assertEquals(0, created.get().getResults(0).getErrno());
            assertEquals(1, events.get().getEventsCount());
        }
    }
}
