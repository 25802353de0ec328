package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;

final class QuicBacklogTest {
    @Test
    void onlyUndeliveredBytesCountAndNoCreditIsSaved() {
        var backlog = new QuicBacklog();
        var stream = new EmbeddedChannel(backlog);
        for (long mib = 1; mib <= 1_000; mib++) {
            stream.writeInbound(Unpooled.wrappedBuffer(new byte[1 << 20]));
            stream.releaseInbound();
            assertFalse(backlog.isExceeded(mib << 20, 0));
        }
        assertFalse(backlog.isExceeded(1_016L << 20, 0));
        assertTrue(backlog.isExceeded(1_025L << 20, 0));
    }
}
