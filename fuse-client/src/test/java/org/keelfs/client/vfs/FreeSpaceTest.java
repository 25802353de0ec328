package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;

final class FreeSpaceTest {
    private static CompletableFuture<StatfsReply> fullAfterMs(long delayMs) {
        return new CompletableFuture<StatfsReply>()
                .completeOnTimeout(
                        StatfsReply.getDefaultInstance(), delayMs, TimeUnit.MILLISECONDS);
    }

    /** A figure that is just over a second old is refreshed in the background. */
    @Test
    void aWriteOnAFullClusterWaitsForTheRefreshOfTheFigure() {
        var space = new FreeSpace(() -> false, () -> fullAfterMs(20));
        assertTrue(space.isGone(OneMount.CALL));

        var _ = fullAfterMs(1_100).join();
        assertTrue(space.isGone(OneMount.CALL));
    }

    @Test
    void anOldFigureDoesNotFailAWriteWhileTheServerRestarts() {
        var reply =
                new AtomicReference<>(
                        CompletableFuture.completedFuture(StatfsReply.getDefaultInstance()));
        var space = new FreeSpace(() -> false, reply::get);
        assertTrue(space.isGone(OneMount.CALL));

        reply.set(new CompletableFuture<>());
        assertFalse(space.isGone(OneMount.CALL));
        assertTrue(space.isShort(OneMount.CALL));
    }
}
