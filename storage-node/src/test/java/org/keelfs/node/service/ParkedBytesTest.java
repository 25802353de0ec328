package org.keelfs.node.service;

import com.google.protobuf.ByteString;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;

final class ParkedBytesTest {
    @Test
    void bytesWithoutAWriteAreFreed() {
        try (var pool = new BufferPool("pushed", 1 << 20)) {
            var parked = new ParkedBytes(50);
            PayloadBuffer bytes = pool.allocate(128 << 10);
            for (int i = 0; i < 2; i++) {
                parked.park(ByteString.copyFromUtf8("client"), bytes, Runnable::run).join();
            }
            bytes.release();
            Awaitility.await().until(() -> parked.bytes() == 0 && pool.bytesInUse() == 0);
        }
    }
}
