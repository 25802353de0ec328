package org.keelfs.client.meta;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SyncReply;

/** The answer to a batch at position 7 says up to where the log is synced. */
@Timeout(60)
class SyncedAnswerTest {
    @ParameterizedTest
    @CsvSource({"0, 1", "6, 1", "7, 0"})
    void fsyncCallsAgainUnlessItsCommandsAreSynced(long synced, int expectedCalls) {
        var calls = new AtomicInteger();
        var answer =
                SubmitReply.newBuilder()
                        .addResults(CommandResult.getDefaultInstance())
                        .setPosition(7)
                        .setSyncedPosition(synced)
                        .build();
        RpcCaller server =
                (method, _, _, _) ->
                        switch (method) {
                            case OPEN_SESSION -> Replies.of(Replies.opened(1).build());
                            case SUBMIT -> Replies.of(answer);
                            case SYNC -> {
                                calls.incrementAndGet();
                                yield Replies.of(
                                        SyncReply.newBuilder().setSyncedPosition(7).build());
                            }
                            default -> Replies.failed(RpcStatus.UNREACHABLE);
                        };
        try (var mount = new TestSession(server, new QuietListener(), 10_000)) {
            mount.session.open();
            var batch = List.of(Command.getDefaultInstance());
            assertNotNull(mount.session.submitUntilAnswered(1, batch, _ -> {}, true, 10_000));
            mount.session.sync();
        }
        assertEquals(expectedCalls, calls.get());
    }
}
