package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;

final class FreeSpaceTest {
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
