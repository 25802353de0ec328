package org.keelfs.cli.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.cli.output.CliException;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;

/** Failures of {@code cluster join --metadata}. {@code SetUpAgainTest} has the real revocation. */
final class NewServerTest {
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
