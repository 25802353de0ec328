package org.keelfs.cli.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.output.CliException;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.JoinReply;

/** Failures of {@code cluster join --metadata}. {@code SetUpAgainTest} has the real revocation. */
final class NewServerTest {
    @ParameterizedTest
    @ValueSource(strings = {"volume: main", "cert: /dev/null/client.crt", "cert: ["})
    void aBadClientConfigurationDoesNotEndTheJoin(String text, @TempDir Path directory)
            throws IOException {
        var files = new ConfigFiles(InstallPaths.of(directory));
        Files.createDirectories(files.paths().client().getParent());
        Files.writeString(files.paths().client(), text);

        new NewServer(files, null, ConfigFiles.METADATA_PORT, true)
                .addToClient(JoinReply.getDefaultInstance());

        assertFalse(Files.deleteIfExists(Path.of(".members")), "a list in the working directory");
    }

    @ParameterizedTest
    @CsvSource({
        "REFUSED, the peer refuses: its certificate is revoked, 5, true",
        "UNREACHABLE, the peer refuses: m2 has too many connections to this server, 7, false",
        "REFUSED, the peer refuses: its protocol version 11 is too old, 5, false",
        "UNREACHABLE, no route to host, 7, false"
    })
    void onlyARevokedServerIsToBeRemoved(
            RpcStatus status, String reason, int code, boolean remove) {
        var failures =
                List.of(
                        new RpcException(RpcStatus.UNREACHABLE, "connection refused"),
                        new RpcException(status, reason));

        CliException result = NewServer.notAccepted("metadata2", Path.of("m.yaml"), failures);

        assertEquals(code, result.code());
        assertEquals(remove, String.valueOf(result.getMessage()).contains("remove m.yaml"));
    }
}
