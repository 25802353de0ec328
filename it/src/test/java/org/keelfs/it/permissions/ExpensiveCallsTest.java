package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.SectorHash;
import org.keelfs.register.ValueRun;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CreateCommandValue;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.PinCommandValue;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.RenameCommandValue;
import org.keelfs.wire.proto.MetadataProto.SetXattrCommandValue;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/**
 * The most expensive valid calls of a limited client, beside an honest mount on default settings.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class ExpensiveCallsTest {
    private static final Duration PATIENCE = Duration.ofSeconds(90);
    private static final int BATCH = 1_024;
    private static final int FILE = 0100600;
    private static final int DIRECTORY = 040700;
    private static final SectorRun CHUNK = new SectorRun(0, 16_384);
    private static final String SERVER_TIME = "time of the metadata server";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;
    private RawSession attacker;
    private String name;
    private long home;
    private long nextInode;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().start(directory.resolve("run"));
    }

    @BeforeEach
    void admit(TestInfo test) throws IOException {
        name = test.getTestMethod().orElseThrow().getName();
        cluster.keelfs(
                        "pki",
                        "issue",
                        name + "=client",
                        "--pki",
                        cluster.directory().resolve("pki").toString())
                .orThrow();
        cluster.admin("host", "set", name, "--role", "writer", "--uids", "" + RawSession.UID)
                .orThrow();
        home = Long.parseLong(sh("mkdir -m777 $n; mkdir $n.honest; sync .; stat -c %i $n").strip());
        attacker = new RawSession(cluster, name);
        nextInode = attacker.opened().getInodePool().getNext();
    }

    @AfterEach
    void revoke() {
        cluster.admin("cluster", "revoke", name).orThrow();
        attacker.disconnect();
    }

    private String sh(String script) {
        return cluster.shell("set -e; n=" + name + "; " + script, PATIENCE).orThrow();
    }

    private void assertHonestMountWorks() {
        sh(
                "cd $n.honest; for i in {1..10}; do timeout 10 sh -ec \"seq 9999 >$i; sync $i .; flock $i true\"; done");
        assertTrue(cluster.admin("get", name + ".honest/10", "-").orThrow().endsWith("9999\n"));
        for (String server : List.of("metadata1", "node1", "node2", "node3")) {
            assertTrue(cluster.pid(server).isPresent(), server);
        }
    }

    private void awaitStatus(String text) {
        Cluster.await(PATIENCE, text, () -> cluster.admin("status").output().contains(text));
    }

    private void assertOnlyItWaitsFor(String resource) {
        assertHonestMountWorks();
        awaitStatus(name + " is throttled: it is above its budget for " + resource);
    }

    private static ByteString text(Object value) {
        return ByteString.copyFromUtf8(value.toString());
    }

    private Command.Builder create(long parent, Object entry, int mode) {
        return Command.newBuilder()
                .setCreate(
                        CreateCommandValue.newBuilder()
                                .setParent(parent)
                                .setName(text(entry))
                                .setMode(mode)
                                .setInode(nextInode++));
    }

    private long make(long parent, Object entry, int mode) {
        assertEquals(0, attacker.submit(create(parent, entry, mode)).getErrno());
        return nextInode - 1;
    }

    private static Command.Builder pin(long inode) {
        return Command.newBuilder()
                .setPin(PinCommandValue.newBuilder().setInode(inode).setPinned(true));
    }

    /** Returns the errno of the last command. */
    private static int submit(
            RawSession session, int count, IntFunction<Command.Builder> commands) {
        return session.ask(
                        Rpcs.SUBMIT,
                        session.batch(IntStream.range(0, count).mapToObj(commands).toList()),
                        SubmitReply.parser())
                .getResults(count - 1)
                .getErrno();
    }

    /** Returns the deepest directory. */
    private long chain(int batches) {
        long _ = make(home, "d", DIRECTORY);
        for (int i = 0; i < batches; i++) {
            assertEquals(0, submit(attacker, BATCH, _ -> create(nextInode - 1, "d", DIRECTORY)));
        }
        return nextInode - 1;
    }

    private void flood(Rpc<?, ?> method, int count, IntFunction<MessageLite> requests) {
        for (int i = 0; i < count; i++) {
            var _ = attacker.start(method, requests.apply(i));
        }
    }

    @Test
    void renamesInADeepTree() {
        long _ = make(home, "x", DIRECTORY);
        var rename =
                Command.newBuilder()
                        .setRename(
                                RenameCommandValue.newBuilder()
                                        .setOldParent(home)
                                        .setOldName(text("x"))
                                        .setNewParent(chain(5))
                                        .setNewName(text("x")));
        assertEquals(Errno.ELOOP.number(), submit(attacker, 100, _ -> rename));
        flood(Rpcs.SUBMIT, 100, _ -> attacker.batch(Collections.nCopies(BATCH, rename)));
        assertOnlyItWaitsFor(SERVER_TIME);
    }

    @Test
    void layoutsInADeepTree() {
        var want = LayoutWant.newBuilder().setInode(make(chain(20), "f", FILE)).build();
        flood(
                Rpcs.LAYOUT,
                1_000,
                _ ->
                        LayoutRequest.newBuilder()
                                .setSession(attacker.id())
                                .addAllWants(Collections.nCopies(880, want))
                                .build());
        assertOnlyItWaitsFor(SERVER_TIME);
    }

    @Test
    void listingsWithLeases() {
        for (int i = 0; i < 4; i++) {
            assertEquals(0, submit(attacker, BATCH, _ -> create(home, nextInode, FILE)));
        }
        flood(
                Rpcs.READ_DIRECTORY,
                1_000,
                _ ->
                        ReadDirectoryRequest.newBuilder()
                                .setSession(attacker.id())
                                .setInode(home)
                                .setAttributes(true)
                                .setRecall(true)
                                .build());
        assertOnlyItWaitsFor(SERVER_TIME);
    }

    @Test
    void waitsBehindManyLockOwners() {
        long file = make(home, "f", FILE);
        IntFunction<RangeLock> range =
                i ->
                        new RangeLock(
                                new LockOwner(new SessionId(attacker.id()), LockKind.POSIX, i),
                                true,
                                i % 9_000,
                                i % 9_000,
                                0);
        flood(
                Rpcs.LOCK,
                1_000,
                i -> {
                    var request =
                            LockRequest.newBuilder()
                                    .setSession(attacker.id())
                                    .setInode(file)
                                    .setSequence(i + 1);
                    LockCodec.encode(
                            i == 1
                                    ? new LockOp.HandOver(
                                            IntStream.range(0, 9_000).mapToObj(range).toList())
                                    : new LockOp.Lock(range.apply(9_000 + i), true, i + 1),
                            request);
                    return request.build();
                });
        assertOnlyItWaitsFor(SERVER_TIME);
    }

    @Test
    void answersThatAreNeverAcknowledged() {
        var last = attacker.batch(List.of(pin(home))).toBuilder().setFirstSequence(1 << 20);
        attacker.start(Rpcs.SUBMIT, last.build()).join();
        assertThrows(
                CompletionException.class,
                attacker.start(Rpcs.SUBMIT, last.setFirstSequence((1 << 20) + 1).build())::join);
        attacker.start(Rpcs.SUBMIT, last.setAcknowledgedSequence(1).build()).join();
        assertOnlyItWaitsFor("unacknowledged replies");
    }

    @Test
    void pinsOfManySessions() throws IOException {
        long first = nextInode;
        for (int i = 0; i < 32; i++) {
            assertEquals(0, submit(attacker, BATCH, _ -> create(home, nextInode, FILE)));
        }
        int errno = 0;
        for (int sessions = 0; sessions < 11; sessions++) {
            var session = new RawSession(cluster, name);
            for (long at = first; at < nextInode && errno == 0; at += BATCH) {
                long from = at;
                errno = submit(session, BATCH, i -> pin(from + i));
            }
            session.disconnect();
        }
        assertEquals(Errno.ENOSPC.number(), errno);
        assertOnlyItWaitsFor("open files");
    }

    @Test
    void rangesOfInodeNumbers() {
        nextInode = attacker.opened().getInodePool().getSpare();
        assertThrows(
                CompletionException.class,
                () -> {
                    for (int i = 0; i < 3_000; i++) {
                        nextInode =
                                attacker.ask(
                                                Rpcs.SUBMIT,
                                                attacker.batch(List.of(create(home, i, FILE))),
                                                SubmitReply.parser())
                                        .getInodePool()
                                        .getSpare();
                    }
                });
        assertOnlyItWaitsFor("inode numbers");
    }

    @Test
    void attributesFarAboveAQuota() {
        cluster.admin("quota", "set", "--user", "" + (RawSession.UID), "--files", "1").orThrow();
        long first = nextInode;
        for (int i = 0; i < 16; i++) {
            assertEquals(0, submit(attacker, BATCH, _ -> create(home, nextInode, FILE)));
        }
        var set =
                SetXattrCommandValue.newBuilder()
                        .setName(text("user.a"))
                        .setValue(ByteString.copyFrom(new byte[65_000]));
        int errno = 0;
        for (long at = first; at < nextInode && errno == 0; at += 4) {
            long from = at;
            errno =
                    submit(
                            attacker,
                            4,
                            i -> Command.newBuilder().setSetXattr(set.setInode(from + i)));
        }
        assertEquals(Errno.EDQUOT.number(), errno);
        assertHonestMountWorks();
        awaitStatus("the quota of user " + RawSession.UID);
        cluster.admin("quota", "remove", "--user", "" + RawSession.UID).orThrow();
    }

    /** An empty file whose chunk has a timestamp for each sector. */
    private Layout fragmented(Object entry) throws Exception {
        Layout layout =
                attacker.layout(
                        make(home, entry, FILE),
                        true,
                        want -> want.setWrite(true).setWrappedKey(text("key")));
        List<ValueRun> holes =
                IntStream.range(0, CHUNK.count())
                        .mapToObj(
                                i ->
                                        new ValueRun(
                                                new SectorRun(i, 1),
                                                new Timestamp(1, i + 2, 0),
                                                null))
                        .toList();
        Digest digest =
                holes.stream()
                        .map(hole -> SectorHash.of(hole.run(), hole.timestamp()))
                        .reduce(Digest.EMPTY, Digest::xor);
        Layout fresh =
                attacker.layout(
                        layout.getInode(),
                        true,
                        want ->
                                want.setWrite(true)
                                        .setNewEpoch(true)
                                        .setKnownEpoch(layout.getEpoch()));
        Awaitility.await()
                .pollDelay(Duration.ZERO)
                .ignoreExceptions()
                .untilAsserted(
                        () ->
                                attacker.send(
                                                fresh,
                                                new RegisterRequest.Install(
                                                        new ChunkId(fresh.getChunk()),
                                                        fresh.getEpoch(),
                                                        holes,
                                                        digest))
                                        .forEach(
                                                answer ->
                                                        assertTrue(
                                                                answer
                                                                        instanceof
                                                                        SectorOutcome.Replied(
                                                                                RegisterReply
                                                                                                .Applied
                                                                                        _),
                                                                answer::toString)));
        return fresh;
    }

    @Test
    void writesOverChunksFullOfHoles() throws Exception {
        for (int i = 0; i < 160; i++) {
            var _ = fragmented(i);
        }
        Layout layout = fragmented("last");
        attacker.flood(
                layout,
                new RegisterRequest.Write(
                        new ChunkId(layout.getChunk()),
                        layout.getEpoch(),
                        CHUNK,
                        new Timestamp(1, 1, 0),
                        null,
                        false),
                BATCH,
                200);
        assertOnlyItWaitsFor("time of node");
    }

    @Test
    void aLeaseThatIsNeverReturned() {
        attacker.keepsLeases = true;
        attacker.start(
                        Rpcs.ACQUIRE_LEASE,
                        AcquireLeaseRequest.newBuilder()
                                .setSession(attacker.id())
                                .setInode(home)
                                .setMode(LeaseMode.READ)
                                .build())
                .join();
        var chmod = CompletableFuture.runAsync(() -> sh("chmod 700 $n; mkdir $n/new; sync $n"));
        awaitStatus("its certificate is " + name);
        chmod.join();
        assertHonestMountWorks();
    }
}
