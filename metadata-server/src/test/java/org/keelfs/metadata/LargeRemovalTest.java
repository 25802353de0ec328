package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Others get their answers while a file of very many chunks is removed, also over a restart. */
@Timeout(value = 20, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LargeRemovalTest {
    private static final Logger LOG = LoggerFactory.getLogger(LargeRemovalTest.class);

    /** For a file of 16 TiB: {@code -Dkeelfs.removal.chunks=262144}. */
    private static final int CHUNKS = Integer.getInteger("keelfs.removal.chunks", 8_192);

    /** Chunks made by one call. */
    private static final int WANTS = 512;

    /** The longest time of one call on an idle host. */
    private static final long CALL_MS_MAX = 100;

    /**
     * Calls are answered at so many stages of the removal. One command for all chunks has one
     * stage.
     */
    private static final int STAGES_MIN = 4;

    @TempDir Path directory;

    @Test
    void othersAreAnsweredMeanwhile() throws Exception {
        try (var server = new TestServer(directory)) {
            var nodes = new Nodes(server);
            var remover = server.mount("a");
            var other = server.mount("b");
            RpcClient admin = server.connect("admin", Role.ADMIN);
            long file = remover.create(remover.root, "f").getInode().getInode();
            fill(remover, nodes, file, CHUNKS);
            assertEquals(CHUNKS, chunks(admin));
            List<Long> callsUs = new ArrayList<>();
            long startNs = System.nanoTime();
            var unlink = remover.submitAsync(TestServer.unlinkCommand(remover.root, "f"));
            var stages = new TreeSet<Long>();
            for (long left = CHUNKS; left > 0; left = chunks(admin)) {
                stages.add(left);
                String name = "g" + callsUs.size();
                long callNs = System.nanoTime();
                assertEquals(0, other.create(other.root, name).getErrno());
                callsUs.add(TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - callNs));
                nodes.maybeBeat();
            }
            long removalMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
            assertEquals(0, unlink.join().getResults(0).getErrno());
            Collections.sort(callsUs);
            long worstMs = callsUs.getLast() / 1000;
            String figures =
                    "%,d chunks removed in %,d ms; of %,d calls half took %d us, 99%% %d us, all %d ms"
                            .formatted(
                                    CHUNKS,
                                    removalMs,
                                    callsUs.size(),
                                    callsUs.get(callsUs.size() / 2),
                                    callsUs.get(callsUs.size() * 99 / 100),
                                    worstMs);
            LOG.info(figures);
            assertTrue(stages.size() >= STAGES_MIN, "chunks left before a call: " + stages);
            // A measurement with a chosen size is made on an idle host.
            assertTrue(
                    Integer.getInteger("keelfs.removal.chunks") == null || worstMs <= CALL_MS_MAX,
                    figures);
            assertNull(server.fatal());
        }
    }

    @Test
    void aRestartedServerGoesOn() throws Exception {
        try (var server = new TestServer(directory)) {
            var nodes = new Nodes(server);
            var mount = server.mount("a");
            long file = mount.create(mount.root, "f").getInode().getInode();
            fill(mount, nodes, file, 4 * WANTS);
            assertEquals(
                    0, mount.submit(TestServer.truncateCommand(file)).getResults(0).getErrno());
            assertTrue(mount.layout(file, 3, false, 0).getAbsent());
            server.restart();
            RpcClient admin = server.connect("admin", Role.ADMIN);
            while (chunks(admin) > 0) {
                assertNull(server.fatal());
            }
        }
    }

    @Test
    void aSessionWithManyUnnamedFilesEndsInSteps() throws Exception {
        try (var server = new TestServer(directory)) {
            RpcClient admin = server.connect("admin", Role.ADMIN);
            long before = status(admin).getInodes();
            var mount = server.mount("a");
            Command.Builder[] commands = new Command.Builder[1000];
            for (int i = 0; i < commands.length; i++) {
                commands[i] = TestServer.createCommand(mount.root, "");
                commands[i].getCreateBuilder().setUnnamed(true).setOpen(false);
            }
            // The steps go on while the close waits for the disk. They must outlast that wait.
            int batches = 8;
            for (int i = 0; i < batches; i++) {
                mount.submit(commands);
            }
            assertEquals(before + (long) batches * commands.length, status(admin).getInodes());
            mount.ask(
                    Rpcs.CLOSE_SESSION,
                    CloseSessionRequest.newBuilder().setSession(mount.session).build(),
                    CloseSessionReply.parser());
            assertTrue(status(admin).getInodes() > before);
            server.restart();
            admin = server.connect("admin", Role.ADMIN);
            while (status(admin).getInodes() > before) {
                assertNull(server.fatal());
            }
        }
    }

    /** Storage nodes that forget at once what they are told to. */
    private static final class Nodes {
        private static final long BEAT_NS = 300_000_000L;

        private final List<RpcClient> clients = new ArrayList<>();
        private final List<List<Long>> dropped = new ArrayList<>();
        private long beatNs;

        Nodes(TestServer server) throws IOException {
            server.registerNodes(3);
            for (int node = 1; node <= 3; node++) {
                clients.add(server.connect("node" + node, Role.NODE));
                dropped.add(List.of());
            }
            beatNs = System.nanoTime();
        }

        void maybeBeat() {
            if (System.nanoTime() - beatNs < BEAT_NS) {
                return;
            }
            beatNs = System.nanoTime();
            for (int i = 0; i < clients.size(); i++) {
                var request =
                        HeartbeatRequest.newBuilder()
                                .setNode(i + 1)
                                .setStoreIdentity(TestServer.storeIdentity(i + 1))
                                .setTotalBytes(1L << 40)
                                .setFreeBytes(1L << 39)
                                .addAllDropped(dropped.get(i));
                HeartbeatReply reply =
                        TestServer.call(
                                clients.get(i),
                                Rpcs.HEARTBEAT,
                                request.build(),
                                HeartbeatReply.parser());
                dropped.set(i, reply.getDropsList().stream().map(DropChunk::getChunk).toList());
            }
        }
    }

    private static void fill(TestServer.Mount mount, Nodes nodes, long file, int count) {
        for (int from = 0; from < count; from += WANTS) {
            do {
                nodes.maybeBeat();
            } while (!isFilled(mount, file, from));
        }
    }

    /** False when the nodes were silent for too long. */
    private static boolean isFilled(TestServer.Mount mount, long file, int from) {
        var request = LayoutRequest.newBuilder().setSession(mount.session);
        for (int i = from; i < from + WANTS; i++) {
            request.addWants(
                    LayoutWant.newBuilder()
                            .setInode(file)
                            .setChunkIndex(i)
                            .setWrite(true)
                            .setWrappedKey(ByteString.copyFrom(new byte[60])));
        }
        return mount
                .ask(Rpcs.LAYOUT, request.build(), LayoutReply.parser())
                .getLayoutsList()
                .stream()
                .allMatch(made -> made.getErrno() == 0);
    }

    private static long chunks(RpcClient admin) {
        return status(admin).getChunks();
    }

    private static StatusReply status(RpcClient admin) {
        return TestServer.call(
                admin, Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }
}
