package org.keelfs.client.meta;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.base.FsException;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/** A mount queues no commands until it has settled a batch whose caller no longer waits. */
@Timeout(60)
class GivenUpBatchTest {
    private static final class RepeatedBatch implements BatchSource {
        final CountDownLatch settled = new CountDownLatch(1);

        @Override
        public int count() {
            return 1;
        }

        @Override
        public void addTo(SubmitRequest.Builder request) {
            request.addCommands(Command.getDefaultInstance());
        }

        @Override
        public boolean onGivenUp() {
            return true;
        }

        @Override
        public boolean isGivenUp() {
            return true;
        }

        @Override
        public void onSettled() {
            settled.countDown();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"REFUSED", "FAILED"})
    void aFinalRefusalEndsTheRepetitions(RpcStatus refusal) throws InterruptedException {
        RpcCaller server =
                (method, _, _, _) ->
                        switch (method.name()) {
                            case "OPEN_SESSION" -> Replies.of(Replies.opened(1).build());
                            case "SUBMIT" -> Replies.failed(refusal);
                            default -> Replies.failed(RpcStatus.UNREACHABLE);
                        };
        try (var mount = new TestSession(server, new QuietListener(), 10_000)) {
            mount.session.open();
            var batch = new RepeatedBatch();
            assertThrows(FsException.class, () -> mount.session.submit(batch, _ -> {}));
            assertTrue(batch.settled.await(5, TimeUnit.SECONDS));
        }
    }
}
