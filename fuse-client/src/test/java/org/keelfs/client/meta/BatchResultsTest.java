package org.keelfs.client.meta;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/** The server's first answer to a batch has no result. Each later answer has one. */
@Timeout(60)
class BatchResultsTest {
    private static final List<Command> BATCH = List.of(Command.getDefaultInstance());
    private static final SubmitReply COMPLETE =
            SubmitReply.newBuilder().addResults(CommandResult.getDefaultInstance()).build();

    private final AtomicInteger submits = new AtomicInteger();
    private final List<SubmitReply> arrived = new ArrayList<>();
    private final RpcCaller server =
            (method, _, _, _) ->
                    switch (method.name()) {
                        case "OPEN_SESSION" -> Replies.of(Replies.opened(1).build());
                        case "SUBMIT" ->
                                Replies.of(
                                        submits.getAndIncrement() == 0
                                                ? SubmitReply.getDefaultInstance()
                                                : COMPLETE);
                        default -> Replies.failed(RpcStatus.UNREACHABLE);
                    };

    @AutoClose
    private final TestSession mount = new TestSession(server, new QuietListener(), 10_000);

    @BeforeEach
    void open() {
        mount.session.open();
    }

    @Test
    void aCallFailsWhenAResultIsMissing() {
        var failure =
                assertThrows(
                        FsException.class,
                        () -> mount.session.submit(TestSession.batch(BATCH), arrived::add));
        assertEquals(Errno.EIO, failure.errno());
        assertEquals(List.of(), arrived);
    }

    @Test
    void aBatchOfTheQueueIsSentAgainWhenAResultIsMissing() {
        assertEquals(
                COMPLETE.getResultsList(),
                mount.session.submitUntilReplied(
                        1, TestSession.batch(BATCH), arrived::add, 10_000));
        assertEquals(List.of(COMPLETE), arrived);
    }

    @Test
    void anEmptyBatchGetsNoSequenceNumber() {
        assertThrows(
                InvariantViolation.class,
                () -> mount.session.submit(TestSession.batch(List.of()), arrived::add));
        assertEquals(0, submits.get());
    }
}
