package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.Recall;

/** The server knows a retry by its sequence number, so two batches must not share one. */
@Timeout(60)
class BatchNumbersTest {
    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount a;

    @BeforeEach
    void start() throws Exception {
        server = TestServer.withLongTerms(directory);
        a = server.mount("a");
    }

    /** An empty batch would share its sequence number with the next batch. */
    @Test
    void anEmptyBatchIsRefused() {
        assertEquals(RpcStatus.REFUSED, statusOf(a.submitAsync()));
        assertEquals(0, a.create(a.root, "f").getErrno());
    }

    @Test
    void otherCommandsUnderTheNumberOfAWaitingBatchAreNoRetry() throws Exception {
        var b = server.mount("b");
        a.lookup(a.root, "f");
        var waiting = b.submitAsync(TestServer.createCommand(b.root, "f"));
        Recall recall = a.recalled();
        b.sequence--;
        var other = b.submitAsync(TestServer.createCommand(b.root, "g"));
        var _ = CompletableFuture.anyOf(waiting, other).exceptionally(_ -> null).join();
        assertFalse(waiting.isDone());
        assertEquals(RpcStatus.REFUSED, statusOf(other));
        a.giveBack(recall);
        assertEquals(0, waiting.join().getResults(0).getErrno());
    }

    private static RpcStatus statusOf(CompletableFuture<?> call) {
        var failure = assertThrows(CompletionException.class, call::join);
        return assertInstanceOf(RpcException.class, failure.getCause()).status();
    }
}
