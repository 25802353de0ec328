package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;
import org.keelfs.base.FairBudget;

final class QuicBacklogTest {
    private final FairBudget budget = QuicBacklog.newBudget();

    @Test
    void onlyUndeliveredBytesCountAndNoCreditIsSaved() {
        var backlog = new QuicBacklog();
        var stream = new EmbeddedChannel(backlog);
        for (long mib = 1; mib <= 1_000; mib++) {
            stream.writeInbound(Unpooled.wrappedBuffer(new byte[1 << 20]));
            stream.releaseInbound();
            assertFalse(backlog.isExceeded(budget, "a", mib << 20, 0));
        }
        assertFalse(backlog.isExceeded(budget, "a", 1_016L << 20, 0));
        assertTrue(backlog.isExceeded(budget, "a", 1_025L << 20, 0));
    }

    @Test
    void theConnectionsOfACertificateShareOneBound() {
        for (int i = 0; i < 4; i++) {
            assertFalse(new QuicBacklog().isExceeded(budget, "a", 20 << 20, 0));
        }
        assertTrue(new QuicBacklog().isExceeded(budget, "a", 20 << 20, 0));
        assertFalse(new QuicBacklog().isExceeded(budget, "b", 20 << 20, 0));
    }
}
