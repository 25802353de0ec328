package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.report.ClusterHealth;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;

/** The disk of the metadata server is not mounted, or is full. */
class ServerDiskTest {
    @TempDir Path directory;

    @Test
    void aServerThatHadADatabaseMakesNoNewOne() throws IOException {
        try (var server = new TestServer(directory)) {
            Path data = directory.resolve("data");
            server.stop();
            Files.move(data, directory.resolve("unmounted"));

            var refused = assertThrows(IOException.class, server::start);

            assertTrue(refused.getMessage().contains("Is the disk mounted?"), refused::toString);
            assertFalse(Files.exists(data), "nothing is written below the mount point");
            Files.move(directory.resolve("unmounted"), data);
            server.start();
            assertEquals(0, server.mount("client").tryOpen().getErrno());
        }
    }

    private static StatusReply status(TestServer server) throws IOException {
        return TestServer.call(
                server.connect("admin", Role.ADMIN),
                Rpcs.STATUS,
                StatusRequest.getDefaultInstance(),
                StatusReply.parser());
    }

    /** Starts the server with a reserve of so many times the free space. */
    private void reserve(TestServer server, int times) throws IOException {
        long freeMib = Files.getFileStore(directory).getUsableSpace() >> 20;
        server.changed.put("store-reserve", times * freeMib + "M");
        server.restart();
    }

    @Test
    void theReserveTakesWhatMountsHaveAnsweredAndItsEndOnlyRemovals() throws IOException {
        try (var server = new TestServer(directory)) {
            reserve(server, 2);
            var mount = server.mount("a");
            assertTrue(mount.renew(true).getDiskFull());
            String summary = new ClusterHealth(status(server)).summary();
            assertTrue(summary.startsWith("the disk of the metadata server is full"), summary);
            assertEquals(0, mount.create(mount.root, "f").getErrno());
            var close = CloseSessionRequest.newBuilder().setSession(mount.session).build();
            mount.ask(Rpcs.CLOSE_SESSION, close, CloseSessionReply.parser());

            reserve(server, 8);
            var next = server.mount("b");
            var busy = assertThrows(CompletionException.class, () -> next.create(next.root, "g"));
            assertEquals(RpcStatus.BUSY, ((RpcException) busy.getCause()).status());
            var removed = next.submit(TestServer.unlinkCommand(next.root, "f"));
            assertEquals(0, removed.getResults(0).getErrno());
        }
    }
}
