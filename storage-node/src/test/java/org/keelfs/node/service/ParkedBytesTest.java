package org.keelfs.node.service;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.ByteString;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;

final class ParkedBytesTest {
    @Test
    void bytesWithoutAWriteAreFreed() {
        try (var pool = new BufferPool("pushed", 1 << 20)) {
            var parked = new ParkedBytes(50);
            PayloadBuffer bytes = pool.allocate(128 << 10);
            for (int i = 0; i < 2; i++) {
                parked.park(
                        ByteString.copyFromUtf8("client"), ByteString.copyFromUtf8("id"), bytes);
            }
            bytes.release();
            Awaitility.await().until(() -> parked.bytes() == 0 && pool.bytesInUse() == 0);
        }
    }

    /** Their frames are tiny, so the limits of a connection do not see these bytes. */
    @Test
    void theUnansweredWritesOfAClientHoldLimitedMemory() {
        try (var pool = new BufferPool("pushed", 2 << 20)) {
            var parked = new ParkedBytes();
            var client = ByteString.copyFromUtf8("client");
            PayloadBuffer bytes = pool.allocate(1 << 20);
            var id = ByteString.copyFromUtf8("id");
            Runnable write =
                    () -> {
                        parked.park(client, id, bytes);
                        assertNotNull(parked.take(client, id));
                    };
            for (int i = 0; i < 63; i++) {
                write.run();
            }
            parked.onAnswered(client, bytes);
            write.run();
            write.run();
            assertEquals(RpcStatus.BUSY, assertThrows(RpcException.class, write::run).status());
            for (int i = 0; i < 64; i++) {
                parked.onAnswered(client, bytes);
            }
            bytes.release();
            assertEquals(0, parked.bytes());
            assertEquals(0, pool.bytesInUse());
        }
    }
}
