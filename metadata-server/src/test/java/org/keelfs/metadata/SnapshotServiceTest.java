package org.keelfs.metadata;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.metadata.RawCommands.DIRECTORY;
import static org.keelfs.metadata.RawCommands.FILE;
import static org.keelfs.metadata.RawCommands.chmod;
import static org.keelfs.metadata.RawCommands.cloneInto;
import static org.keelfs.metadata.RawCommands.errno;
import static org.keelfs.metadata.RawCommands.getInode;
import static org.keelfs.metadata.RawCommands.link;
import static org.keelfs.metadata.RawCommands.make;
import static org.keelfs.metadata.RawCommands.pin;
import static org.keelfs.metadata.RawCommands.setXattr;
import static org.keelfs.metadata.RawCommands.truncate;
import static org.keelfs.metadata.RawCommands.unlink;
import static org.keelfs.metadata.RawCommands.writeBack;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.Futures;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.Caller;
import org.keelfs.model.IdRanges;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.RenameCommandValue;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.YieldReply;

/** The making, the rights and the end of snapshots, for clients that check nothing themselves. */
@Timeout(60)
final class SnapshotServiceTest {
    private static final int UID = 1234;
    private static final Caller USER = new Caller(UID, UID, new int[0]);
    private static final int EROFS = Errno.EROFS.number();
    private static final int EACCES = Errno.EACCES.number();
    private static final int ESTALE = Errno.ESTALE.number();

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private RpcClient admin;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        admin = server.connect("admin", Role.ADMIN);
    }

    /** No session that others wait for ends because the test is slow. */
    private void useLongTerms() throws IOException {
        server.changed.put("lease-term", "60s");
        restart();
    }

    private void restart() throws IOException {
        server.restart();
        admin = server.connect("admin", Role.ADMIN);
    }

    private static CompletableFuture<SnapshotReply> change(
            RpcClient caller, SnapshotRequest.Builder request) {
        return caller.call(
                        Rpcs.SNAPSHOT,
                        request.setVolume("main").build(),
                        List.of(),
                        3 * TestServer.TIMEOUT_MS)
                .thenApply(reply -> TestServer.decode(reply, SnapshotReply.parser()));
    }

    private static CompletableFuture<SnapshotReply> create(
            RpcClient caller, String name, String call) {
        return change(
                caller,
                SnapshotRequest.newBuilder()
                        .setCreate(
                                SnapshotRequest.Create.newBuilder()
                                        .setName(name)
                                        .setCall(ByteString.copyFromUtf8(call))));
    }

    /** Returns its number. */
    private int snapshot(String name) {
        SnapshotReply reply = create(admin, name, "").join();
        assertEquals(0, reply.getErrno(), reply.getMessage());
        return reply.getSnapshot().getNumber();
    }

    private static int delete(RpcClient caller, int number) {
        return change(
                        caller,
                        SnapshotRequest.newBuilder()
                                .setDelete(SnapshotRequest.Delete.newBuilder().setNumber(number)))
                .join()
                .getErrno();
    }

    private static ListSnapshotsReply list(RpcClient caller) {
        return TestServer.call(
                caller,
                Rpcs.LIST_SNAPSHOTS,
                ListSnapshotsRequest.newBuilder().setVolume("main").build(),
                ListSnapshotsReply.parser());
    }

    private List<String> names() {
        return list(admin).getSnapshotsList().stream().map(SnapshotValue::getName).toList();
    }

    private static long old(long inode, int snapshot) {
        return new InodeId(inode).inSnapshot(snapshot).value();
    }

    private static CompletableFuture<Layout> layout(
            TestServer.Mount mount, long inode, LayoutWant.Builder want) {
        return mount.askAsync(
                        Rpcs.LAYOUT,
                        LayoutRequest.newBuilder()
                                .setSession(mount.session)
                                .addWants(want.setInode(inode))
                                .build(),
                        LayoutReply.parser())
                .thenApply(reply -> reply.getLayouts(0));
    }

    private TestServer.Mount limited(VolumeRole role) throws IOException {
        return TestUsers.mount(
                server,
                role.name().toLowerCase(Locale.ROOT),
                new SessionPrivileges(role, IdRanges.of(UID), IdRanges.of(UID), null));
    }

    /** Lets a mount answer as usual, and returns the steps that it is asked for. */
    private static List<Rpc<?, ?>> watch(TestServer.Mount mount) {
        var steps = new CopyOnWriteArrayList<Rpc<?, ?>>();
        mount.snapshotSteps =
                step -> {
                    steps.add(step.method());
                    step.reply(YieldReply.getDefaultInstance());
                };
        return steps;
    }

    /** Lets a mount answer SYNC_MOUNT as usual, and YIELD like this. */
    private static void onYield(TestServer.Mount mount, Consumer<RpcRequest> answer) {
        mount.snapshotSteps =
                step -> {
                    if (step.method() == Rpcs.YIELD) {
                        answer.accept(step);
                    } else {
                        step.reply(SyncMountReply.getDefaultInstance());
                    }
                };
    }

    @Test
    void aSilentWriterFailsTheSnapshotAndKeepsItsLease() throws Exception {
        var writer = server.mount("sleepy");
        long file = writer.create(writer.root, "f").getInode().getInode();
        var asked = new CompletableFuture<RpcRequest>();
        onYield(writer, asked::complete);

        var made = create(admin, "s", "");
        var _ = asked.get();
        var held = layout(writer, file, LayoutWant.newBuilder());

        assertEquals(Errno.EBUSY.number(), made.get().getErrno());
        assertTrue(
                made.get().getMessage().contains("session " + new SessionId(writer.session) + " "),
                made.get().getMessage());
        assertTrue(held.get().getAbsent(), "the hold is over, and the lease is there");
        assertEquals(List.of(), names());
        assertEquals(List.of(), List.copyOf(writer.recalls));
        List<Rpc<?, ?>> steps = watch(writer);
        var _ = snapshot("s");
        assertEquals(List.of(Rpcs.SYNC_MOUNT, Rpcs.YIELD), steps);
    }

    @Test
    void layoutsOfTheVolumeWaitUntilTheSnapshotIsDurable() throws Exception {
        HeldLog log = server.restartWithHeldLog();
        admin = server.connect("admin", Role.ADMIN);
        var _ = server.createVolume("other");
        var writer = server.mount("writer");
        var stranger = server.mount("stranger", "other");
        List<Rpc<?, ?>> ofStranger = watch(stranger);
        List<Rpc<?, ?>> ofIdle = watch(server.mount("idle"));
        long file = writer.create(writer.root, "f").getInode().getInode();
        long foreign = stranger.create(stranger.root, "f").getInode().getInode();
        onYield(
                writer,
                step -> {
                    log.hold();
                    step.reply(YieldReply.getDefaultInstance());
                });

        var made = create(admin, "s", "");
        await().until(log::holdsARecord);
        var held = layout(writer, file, LayoutWant.newBuilder());

        assertTrue(stranger.layout(foreign, 0, false, 0).getAbsent());
        assertBusy(create(admin, "second", ""), "another snapshot");
        assertThrows(
                TimeoutException.class,
                () -> CompletableFuture.anyOf(made, held).get(200, TimeUnit.MILLISECONDS));
        log.release();
        assertEquals(0, made.get().getErrno());
        assertTrue(held.get().getAbsent());
        assertEquals(List.of(), ofStranger);
        assertEquals(List.of(), ofIdle);
    }

    private static void assertBusy(CompletableFuture<?> call, String why) {
        var refusal =
                (RpcException) Futures.cause(assertThrows(ExecutionException.class, call::get));
        assertEquals(RpcStatus.BUSY, refusal.status());
        assertTrue(refusal.getMessage().contains(why), refusal.getMessage());
    }

    /** The host of a shared device has no lease, and the server forgets its layouts. */
    @Test
    void afterARestartASnapshotWaitsForTheGracePeriodAndAsksEachMountOnce() throws Exception {
        useLongTerms();
        var mount = server.mount("host");
        List<Rpc<?, ?>> steps = watch(mount);
        restart();

        assertBusy(create(admin, "s", ""), "reclaim");
        mount.reconnect();
        var _ = mount.renew(true);
        var _ = snapshot("s");
        var _ = snapshot("t");

        assertEquals(List.of(Rpcs.SYNC_MOUNT, Rpcs.YIELD), steps);
    }

    @Test
    void aRepeatedCallMakesOneSnapshot() throws Exception {
        SnapshotReply first = create(admin, "", "call").get();
        assertEquals(first, create(admin, "", "call").get());
        restart();
        assertEquals(first, create(admin, "", "call").get());

        String name = first.getSnapshot().getName();
        assertEquals(List.of(name), names());
        assertEquals(Errno.EEXIST.number(), create(admin, name, "other").get().getErrno());
        assertEquals(Errno.EINVAL.number(), create(admin, "../x", "other").get().getErrno());
        assertEquals(0, delete(admin, first.getSnapshot().getNumber()));
        assertEquals(0, delete(admin, first.getSnapshot().getNumber()));
        assertTrue(snapshot(name) > first.getSnapshot().getNumber());
    }

    @Test
    void aSlotIsReusedOnlyWhenNoSnapshotAndNoLeaseHasIt() throws Exception {
        server.stop();
        try (var store = RocksStore.open(directory.resolve("data/store"), StoreBudget.SMALL)) {
            var _ =
                    store.change(
                            tables -> {
                                tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
                                int volume = tables.volumes().getFirst().id();
                                tables.snapshots()
                                        .add(
                                                new SnapshotRow(
                                                        volume,
                                                        2,
                                                        "kept",
                                                        0,
                                                        false,
                                                        false,
                                                        new byte[0]));
                                tables.snapshots()
                                        .add(
                                                new SnapshotRow(
                                                        volume,
                                                        3,
                                                        "leased",
                                                        0,
                                                        false,
                                                        false,
                                                        new byte[0]));
                                tables.snapshots()
                                        .add(
                                                new SnapshotRow(
                                                        volume,
                                                        4,
                                                        "returned",
                                                        0,
                                                        false,
                                                        false,
                                                        new byte[0]));
                                return tables.snapshots().drawNumbers(volume, InodeId.SLOT_MAX);
                            });
            store.sync();
        }
        server.changed.put("lease-term", "60s");
        server.start();
        admin = server.connect("admin", Role.ADMIN);
        TestServer.Mount mount = server.mount("mount");
        IntToLongFunction rootIn = number -> new InodeId(mount.root).inSnapshot(number).value();
        for (int number = 2; number <= 4; number++) {
            assertEquals(0, mount.acquire(rootIn.applyAsLong(number), LeaseMode.READ).getErrno());
        }
        assertEquals(0, delete(admin, 3));
        assertEquals(0, delete(admin, 4));
        await().until(() -> names().size() == 1);
        // This makes the server drop the lease of a removed live inode.
        var _ = mount.submit(RawCommands.pin(rootIn.applyAsLong(3), false));

        assertEquals(InodeId.SLOT_MAX + 1, snapshot("first"));
        assertEquals(rootIn.applyAsLong(3), mount.recalled().getInode());
        var _ = mount.giveBack(mount.recalled());
        int later = snapshot("later");
        assertEquals(InodeId.SLOT_MAX + 4, later);
        var granted = mount.acquire(rootIn.applyAsLong(4), LeaseMode.READ);
        assertEquals(later, granted.getInode().getSnapshot());
        assertEquals(0, granted.getLease().getCertainSince());

        assertEquals(0, delete(admin, 4));
        assertEquals(List.of("kept", "first", "later"), names());
        assertEquals(0, RawCommands.getInode(mount, rootIn.applyAsLong(later)).getErrno());
    }

    /** The layer has rows for several steps. The older snapshot reads all of them. */
    @Test
    void aDeletionGoesOnAfterARestart() throws Exception {
        var mount = server.mount("a");
        List<String> files = IntStream.range(0, 800).mapToObj(i -> "f" + i).toList();
        var _ =
                mount.submit(
                        files.stream()
                                .map(
                                        name ->
                                                RawCommands.create(
                                                        Caller.ROOT, mount.root, name, FILE))
                                .toArray(Command.Builder[]::new));
        int older = snapshot("older");
        int going = snapshot("going");
        var _ =
                mount.submit(
                        files.stream()
                                .map(name -> unlink(Caller.ROOT, mount.root, name))
                                .toArray(Command.Builder[]::new));
        RawCommands.close(mount);

        assertEquals(0, delete(admin, going));
        restart();

        await().atMost(Duration.ofSeconds(40)).until(() -> names().equals(List.of("older")));
        var reader = server.mount("b");
        for (String name : List.of(files.getFirst(), files.get(400), files.getLast())) {
            assertEquals(0, reader.lookup(old(reader.root, older), name).getErrno(), name);
            assertEquals(Errno.ENOENT.number(), reader.lookup(reader.root, name).getErrno(), name);
        }
    }

    @Test
    void onlyTheRoleRootCreatesAndDeletes() throws Exception {
        int number = snapshot("s");
        for (VolumeRole role : List.of(VolumeRole.READER, VolumeRole.WRITER)) {
            RpcClient caller = limited(role).client;
            assertEquals(Errno.EPERM.number(), create(caller, "mine", "").get().getErrno());
            assertEquals(Errno.EPERM.number(), delete(caller, number));
            assertEquals(1, list(caller).getSnapshotsCount());
            assertFalse(list(caller).getMayManage());
        }
        RpcClient root = server.mount("host").client;
        assertEquals(0, create(root, "mine", "").get().getErrno());
        assertEquals(0, delete(root, number));
    }

    @Test
    void noSessionChangesASnapshot() throws Exception {
        var root = server.mount("host");
        long home = make(root, root.root, "home", DIRECTORY | 0777, UID, UID);
        long live = make(root, home, "f", FILE | 0666, UID, UID);
        int number = snapshot("s");
        long file = old(live, number);
        long parent = old(home, number);
        long snapshots = new InodeId(root.root).snapshotDirectory().value();
        var before = getInode(root, file).getInode();

        for (TestServer.Mount mount : List.of(root, limited(VolumeRole.WRITER))) {
            for (var command :
                    List.of(
                            RawCommands.create(USER, parent, "g", FILE),
                            RawCommands.create(USER, snapshots, "g", DIRECTORY),
                            unlink(USER, parent, "f"),
                            unlink(USER, snapshots, "s"),
                            link(USER, file, home, "out"),
                            link(USER, live, parent, "in"),
                            rename(parent, home),
                            rename(home, parent),
                            chmod(USER, file, 0),
                            truncate(USER, file),
                            setXattr(USER, file, "user.a", new byte[1]),
                            writeBack(file),
                            pin(file, true),
                            cloneInto(USER, live, file))) {
                assertEquals(EROFS, errno(mount, command), command::toString);
            }
            assertEquals(0, mount.acquire(file, LeaseMode.READ).getErrno());
            for (var want :
                    List.of(
                            LayoutWant.newBuilder().setWrite(true),
                            LayoutWant.newBuilder().setChange(true),
                            LayoutWant.newBuilder().setShared(true))) {
                assertEquals(EROFS, layout(mount, file, want).get().getErrno(), want::toString);
            }
            assertEquals(EACCES, mount.acquire(file, LeaseMode.WRITE).getErrno());
            assertEquals(EACCES, mount.acquire(parent, LeaseMode.WRITE).getErrno());
            assertEquals(
                    EACCES,
                    mount.ask(
                                    Rpcs.BEGIN_PACK,
                                    BeginPackRequest.newBuilder()
                                            .setSession(mount.session)
                                            .setInode(file)
                                            .build(),
                                    PackGrant.parser())
                            .getErrno());
        }

        assertEquals(List.of(), List.copyOf(root.recalls), "a refused command recalls no lease");
        assertEquals(before, getInode(root, file).getInode());
        assertEquals(1, RawCommands.list(root, parent).getEntriesCount());
    }

    private static Command.Builder rename(long from, long to) {
        return RawCommands.as(USER)
                .setRename(
                        RenameCommandValue.newBuilder()
                                .setOldParent(from)
                                .setOldName(ByteString.copyFromUtf8("f"))
                                .setNewParent(to)
                                .setNewName(ByteString.copyFromUtf8("g")));
    }

    @Test
    void aSnapshotHasTheRightsOfThen() throws Exception {
        var root = server.mount("host");
        long closed = make(root, root.root, "closed", DIRECTORY | 0700, 0, 0);
        long hidden = make(root, closed, "hidden", FILE | 0644, 0, 0);
        long secret = make(root, root.root, "secret", FILE | 0600, 0, 0);
        long open = make(root, root.root, "open", FILE | 0644, 0, 0);
        long own = make(root, root.root, "own", FILE | 0600, UID, UID);
        int number = snapshot("s");
        var _ =
                root.submit(
                        chmod(Caller.ROOT, closed, 0755),
                        chmod(Caller.ROOT, secret, 0644),
                        chmod(Caller.ROOT, open, 0600));
        var user = limited(VolumeRole.WRITER);

        assertEquals(EACCES, user.lookup(old(closed, number), "hidden").getErrno());
        assertEquals(EACCES, getInode(user, old(hidden, number)).getErrno());
        assertEquals(0, user.acquire(old(secret, number), LeaseMode.READ).getErrno());
        assertEquals(EACCES, user.layout(old(secret, number), 0, false, 0).getErrno());
        assertEquals(EACCES, errno(user, cloneInto(USER, old(secret, number), own)));
        assertEquals(0, user.acquire(old(open, number), LeaseMode.READ).getErrno());
        assertEquals(0, user.layout(old(open, number), 0, false, 0).getErrno());
        assertEquals(0, errno(user, cloneInto(USER, old(open, number), own)));
        var _ = server.createVolume("other");
        assertEquals(
                ESTALE, getInode(server.mount("stranger", "other"), old(open, number)).getErrno());
    }

    /** An empty answer to a search would make the file a hole. */
    @Test
    void aDeletedSnapshotIsStale() throws Exception {
        var mount = server.mount("host");
        long live = make(mount, mount.root, "f", FILE | 0644, 0, 0);
        var _ = snapshot("older");
        int number = snapshot("s");
        long file = old(live, number);
        assertEquals(0, mount.acquire(file, LeaseMode.READ).getErrno());
        assertEquals(0, layout(mount, file, LayoutWant.newBuilder().setFind(8)).get().getErrno());

        assertEquals(0, delete(admin, number));

        assertEquals(ESTALE, getInode(mount, file).getErrno());
        assertEquals(ESTALE, mount.lookup(old(mount.root, number), "f").getErrno());
        assertEquals(ESTALE, RawCommands.list(mount, old(mount.root, number)).getErrno());
        assertEquals(ESTALE, mount.layout(file, 0, false, 0).getErrno());
        assertEquals(
                ESTALE, layout(mount, file, LayoutWant.newBuilder().setFind(8)).get().getErrno());
        assertEquals(ESTALE, errno(mount, cloneInto(Caller.ROOT, file, live)));
    }

    /** Its epoch stays its own if it has not handed the chunk over. */
    @Test
    void aFormerWriterGetsNoLayoutThatChangesASnapshot() throws Exception {
        useLongTerms();
        server.registerNodes(3);
        var writer = server.mount("writer");
        long file = writer.create(writer.root, "f").getInode().getInode();
        long epoch = writer.layout(file, 0, true, 0).getEpoch();
        var reading = server.mount("reader").acquireAsync(file, LeaseMode.READ);
        var _ = writer.giveBack(writer.recalled());
        assertEquals(0, reading.get().getErrno());
        assertEquals(0, writer.acquire(file, LeaseMode.READ).getErrno());
        var _ = delete(admin, snapshot("gone"));
        Layout own = writer.layout(file, 0, false, epoch);
        List<Rpc<?, ?>> steps = watch(writer);

        var _ = snapshot("s");

        assertTrue(own.getWritable());
        Layout later =
                layout(writer, file, LayoutWant.newBuilder().setChange(true).setKnownEpoch(epoch))
                        .get();
        assertAll(
                () ->
                        assertTrue(
                                steps.contains(Rpcs.YIELD),
                                "it could get WRITE during the hold, and use its layout"),
                () -> assertFalse(later.getWritable(), "a layout under READ changes the snapshot"));
    }

    /**
     * A writer could go on in its old epoch, and a power cut would bring the snapshot back with
     * these bytes.
     */
    @Test
    void layoutsWaitUntilADeletionIsDurable() throws Exception {
        HeldLog log = server.restartWithHeldLog();
        admin = server.connect("admin", Role.ADMIN);
        var writer = server.mount("writer");
        long file = writer.create(writer.root, "f").getInode().getInode();
        int number = snapshot("s");
        log.hold();
        var deleted = CompletableFuture.supplyAsync(() -> delete(admin, number));
        await().until(log::holdsARecord);
        var held = layout(writer, file, LayoutWant.newBuilder());
        assertThrows(TimeoutException.class, () -> held.get(200, TimeUnit.MILLISECONDS));
        log.release();
        assertEquals(0, deleted.get());
        assertTrue(held.get().getAbsent());
    }
}
