package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;

/** The server keeps the identity of each mount in memory, also after a restart. */
@Timeout(60)
class OpenSessionTest {
    @TempDir Path directory;

    @ParameterizedTest
    @ValueSource(ints = {17, 1_000_000})
    void aLongMountIdentityIsRefused(int bytes) throws Exception {
        try (var server = new TestServer(directory)) {
            TestServer.Mount mount = server.mount("a");
            var request =
                    OpenSessionRequest.newBuilder()
                            .setVolume(mount.open().getVolume().getName())
                            .setMountId(ByteString.copyFrom(new byte[bytes]));
            var call =
                    mount.client.call(
                            Rpcs.OPEN_SESSION, request.build(), List.of(), TestServer.TIMEOUT_MS);
            Throwable refused = assertThrows(CompletionException.class, call::join).getCause();
            assertEquals(RpcStatus.REFUSED, ((RpcException) refused).status());
            assertTrue(
                    refused.getMessage().endsWith("mount_id has more than 16 bytes"),
                    refused.getMessage());
        }
    }
}
