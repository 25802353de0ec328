package org.keelfs.client.meta;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;

/** Hosts that were suspended, and hosts that are copies of others. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
final class LeaseTimeTest {
    private static final long TIMEOUT_MS = 10_000;
    private static final long ASLEEP_NS = 3_600_000_000_000L;
    private static final InodeId FILE = new InodeId(7);
    private static final byte[] FRESH = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};

    private final SleepingHost clock = new SleepingHost();
    private final List<byte[]> asked = new ArrayList<>();
    private final CountDownLatch suspended = new CountDownLatch(1);

    @AutoClose
    private final TestSession mount =
            new TestSession(new Knowing(), new Copied(), TIMEOUT_MS, clock);

    private final MetadataSession session = mount.session;
    private final Leases leases = new Leases(session, TIMEOUT_MS);

    /** Only the time since its start goes on while it sleeps. */
    private static final class SleepingHost implements Clock {
        private volatile long asleepNs;

        @Override
        public long nanoTime() {
            return System.nanoTime();
        }

        @Override
        public long sinceBootNs() {
            return System.nanoTime() + asleepNs;
        }

        @Override
        public long wallNs() {
            return Clock.SYSTEM.wallNs();
        }
    }

    private final class Copied extends QuietListener {
        @Override
        public void onSuspended() {
            suspended.countDown();
        }

        @Override
        public byte[] onIdentityInUse(String message) {
            assertEquals("in use", message);
            return FRESH;
        }
    }

    /** A server that knows a living mount of the copied identity. */
    private final class Knowing implements RpcCaller {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (method == Rpcs.RENEW) {
                return Replies.of(RenewReply.getDefaultInstance());
            }
            byte[] id = ((OpenSessionRequest) body).getMountId().toByteArray();
            asked.add(id);
            return Replies.of(
                    id[0] == 0
                            ? OpenSessionReply.newBuilder()
                                    .setErrno(Errno.EEXIST.number())
                                    .setMessage("in use")
                                    .build()
                            : Replies.opened(1).build());
        }
    }

    @Test
    void aLeaseRunsOutWhileTheHostSleeps() throws InterruptedException {
        session.open();
        leases.onGrant(Replies.grant(FILE, MetadataProto.LeaseMode.READ, 1), () -> {});
        assertTrue(leases.covers(FILE, LeaseMode.READ));
        clock.asleepNs = ASLEEP_NS;
        assertFalse(leases.covers(FILE, LeaseMode.READ));
        assertEquals(0, leases.remainingNs());
        assertTrue(suspended.await(TIMEOUT_MS, TimeUnit.MILLISECONDS), "the kernel is told too");
    }

    @Test
    void aCopyTakesAnIdentityOfItsOwn() {
        session.open();
        assertEquals(1, session.id());
        assertEquals(2, asked.size());
        assertArrayEquals(FRESH, asked.getLast());
    }

    @Test
    void theSystemsClockCountsFromTheStart() {
        long before = Clock.SYSTEM.sinceBootNs();
        assertTrue(before >= 0 && Clock.SYSTEM.sinceBootNs() >= before);
    }
}
