package org.keelfs.metadata;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.UnusedChunk;

/** A mount gets chunks for a file before it has sent the command that creates the file. */
@Timeout(60)
class EarlyChunksTest {
    private static final long CHUNK_BYTES = 1 << 20;

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount a;
    private RpcClient admin;

    /** The first number of the pool. */
    private long file;

    @BeforeEach
    void start() throws IOException {
        server = TestServer.withLongTerms(directory);
        server.registerNodes(3);
        admin = server.connect("admin", Role.ADMIN);
        a = server.mount("a");
        file = a.open().getInodePool().getNext();
    }

    private void create(long number, int mode) {
        Command.Builder command = TestServer.createCommand(a.root, "f");
        command.getCreateBuilder().setInode(number).setMode(mode);
        assertEquals(0, a.submit(command).getResults(0).getErrno());
    }

    private long chunks() {
        return TestServer.call(
                        admin,
                        Rpcs.STATUS,
                        StatusRequest.getDefaultInstance(),
                        StatusReply.parser())
                .getChunks();
    }

    /** The next writer must erase what the first one stored beyond the end of the file. */
    @Test
    void theFileGetsItsChunksAndTheirTrimBound() throws Exception {
        Layout first = a.layout(file, 0, true, 0);
        assertTrue(first.getOpen() && first.getWritable());
        Layout third = a.layout(file, 2, true, 0);
        assertTrue(a.layout(file, 1, false, 0).getAbsent());
        create(file, 0100644);
        assertEquals(first.getEpoch(), a.layout(file, 0, true, first.getEpoch()).getEpoch());

        var b = server.mount("b");
        var writing = b.acquireAsync(file, LeaseMode.WRITE);
        a.giveBack(a.recalled());
        assertEquals(3 * CHUNK_BYTES, writing.get(5, TimeUnit.SECONDS).getLease().getTrimBound());
        assertEquals(third.getChunk(), b.layout(file, 2, false, 0).getChunk());
    }

    @Test
    void theChunksGoWithTheLastName() {
        var _ = a.layout(file, 0, true, 0);
        create(file, 0100644);
        var _ = a.submit(TestServer.unlinkCommand(a.root, "f"));
        assertEquals(0, chunks());
    }

    @Test
    void theChunksOfACreatedFileOutliveTheSession() {
        var _ = a.layout(file, 0, true, 0);
        create(file, 0100644);
        var _ = a.open();
        assertEquals(1, chunks());
    }

    /** Many chunks are removed in steps. */
    @ParameterizedTest
    @ValueSource(ints = {1, 10})
    void theChunksGoWithASessionThatNeverCreatesTheFile(int count) {
        for (int index = 0; index < count; index++) {
            var _ = a.layout(file, index, true, 0);
        }
        assertEquals(count, chunks());
        var _ = a.open();
        await().until(() -> chunks() == 0);
        assertEquals(Errno.ESTALE.number(), a.layout(file, 0, true, 0).getErrno());
    }

    @Test
    void aSpareChunkAtANegativeIndexIsRefused() {
        assertEquals(Errno.EINVAL.number(), spare(file, -1).getErrno());
        assertEquals(0, chunks());
    }

    private Layout spare(long number) {
        return spare(number, 0);
    }

    private Layout spare(long number, long index) {
        var want =
                LayoutWant.newBuilder()
                        .setChunkIndex(index)
                        .setInode(number)
                        .setWrite(true)
                        .setSpare(true)
                        .setWrappedKey(ByteString.copyFromUtf8("spare"));
        return a.ask(
                        Rpcs.LAYOUT,
                        LayoutRequest.newBuilder().setSession(a.session).addWants(want).build(),
                        LayoutReply.parser())
                .getLayouts(0);
    }

    private static void discard(TestServer.Mount mount, long number, String key) {
        var unused =
                UnusedChunk.newBuilder()
                        .setInode(number)
                        .setWrappedKey(ByteString.copyFromUtf8(key));
        var _ =
                mount.ask(
                        Rpcs.LAYOUT,
                        LayoutRequest.newBuilder()
                                .setSession(mount.session)
                                .addUnused(unused)
                                .build(),
                        LayoutReply.parser());
    }

    @Test
    void aSpareChunkIsOnlyForAPositionWithoutFileAndChunk() {
        create(file, 0100644);
        assertEquals(Errno.EEXIST.number(), spare(file).getErrno());
        assertTrue(spare(file + 1).getWritable());
        assertEquals(Errno.EEXIST.number(), spare(file + 1).getErrno());
        assertEquals(1, chunks());
    }

    @Test
    void onlyItsSessionGivesASpareChunkBackAndOnlyByItsKey() throws IOException {
        var _ = spare(file);
        discard(server.mount("b"), file, "spare");
        discard(a, file, "another");
        assertEquals(1, chunks());
        discard(a, file, "spare");
        assertEquals(0, chunks());
        assertTrue(spare(file).getWritable());
    }

    @Test
    void anEmptyFileKeepsNeitherItsSpareChunkNorATrimBound() throws Exception {
        var _ = spare(file);
        create(file, 0100644);
        discard(a, file, "spare");
        assertEquals(0, chunks());
        var writing = server.mount("b").acquireAsync(file, LeaseMode.WRITE);
        a.giveBack(a.recalled());
        assertEquals(0, writing.get(5, TimeUnit.SECONDS).getLease().getTrimBound());
    }

    /**
     * The call may be late. The mount has then opened the chunk in the usual way, and written it.
     */
    @Test
    void aChunkInALaterEpochIsNotGivenBack() {
        var again =
                LayoutWant.newBuilder()
                        .setInode(file)
                        .setWrite(true)
                        .setKnownEpoch(spare(file).getEpoch())
                        .setNewEpoch(true);
        var _ =
                a.ask(
                        Rpcs.LAYOUT,
                        LayoutRequest.newBuilder().setSession(a.session).addWants(again).build(),
                        LayoutReply.parser());
        discard(a, file, "spare");
        assertEquals(1, chunks());
    }

    @Test
    void aFileWithSectorsKeepsItsChunk() {
        var _ = spare(file);
        create(file, 0100644);
        var written = new WriteBackCommand(new InodeId(file), 1, 1, 0, 1, false, 0);
        assertEquals(
                0,
                a.submit(
                                CommandCodec.encode(new IssuedCommand(Caller.ROOT, 1, written))
                                        .toBuilder())
                        .getResults(0)
                        .getErrno());
        discard(a, file, "spare");
        assertEquals(1, chunks());
    }

    @Test
    void aDirectoryKeepsNoChunks() {
        var _ = a.layout(file, 0, true, 0);
        create(file, 040755);
        assertEquals(0, chunks());
    }

    @Test
    void onlyUnusedNumbersOfTheOwnPoolGetChunks() throws IOException {
        var b = server.mount("b");
        var _ = a.layout(file, 0, true, 0);
        assertEquals(Errno.ESTALE.number(), b.layout(file, 0, false, 0).getErrno());
        assertEquals(Errno.ESTALE.number(), b.layout(file + 1, 0, true, 0).getErrno());
        create(file + 1, 0100644);
        var _ = a.submit(TestServer.unlinkCommand(a.root, "f"));
        assertEquals(Errno.ESTALE.number(), a.layout(file + 1, 0, true, 0).getErrno());
    }
}
