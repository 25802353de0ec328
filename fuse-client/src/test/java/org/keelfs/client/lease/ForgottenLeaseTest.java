package org.keelfs.client.lease;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.meta.TestSession;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;

/** A lease that comes and goes while the one before it is just being forgotten. */
@Timeout(60)
class ForgottenLeaseTest {
    private static final long TIMEOUT_MS = 10_000;
    private static final InodeId FILE = new InodeId(7);
    private static final int ROUNDS = 10_000;

    @AutoClose
    private final TestSession mount =
            new TestSession(new Answering(), new QuietListener(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;
    private final Leases leases = new Leases(session, TIMEOUT_MS);
    private final LeaseReturns returns =
            new LeaseReturns(session, leases, KernelCache.NONE, new NothingKept());

    /** A server that takes every lease back at once, and then is ready to grant the next. */
    private static final class Answering implements RpcCaller {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            return Replies.of(
                    method == Rpcs.OPEN_SESSION
                            ? Replies.opened(1).build()
                            : ReturnLeaseReply.getDefaultInstance());
        }
    }

    private void grant(long generation) {
        leases.onGrant(Replies.grant(FILE, MetadataProto.LeaseMode.READ, generation), () -> {});
    }

    private void recall(long generation) {
        returns.onRecalls(Replies.recall(FILE, generation));
    }

    @Test
    void aLeaseThatComesWhileItsPredecessorIsForgottenIsHeld() {
        session.open();
        for (long round = 1; round <= ROUNDS; round++) {
            grant(round);
            assertTrue(leases.holds(FILE, LeaseMode.READ), "in round " + round);
            recall(round);
            while (leases.holds(FILE, LeaseMode.READ)) {
                Thread.onSpinWait();
            }
        }
    }

    /**
     * Another mount may have written between two leases. A thread that asks for the next one keeps
     * the entry.
     */
    @Test
    void aLaterLeaseIsNotTakenForTheWatchedOne() {
        session.open();
        try (LeaseEntry entry = leases.entries.locked(FILE)) {
            entry.acquiring = true;
        }
        BooleanSupplier early = leases.watch(FILE);
        grant(1);
        BooleanSupplier first = leases.watch(FILE);
        assertFalse(early.getAsBoolean());
        leases.onGrant(Replies.grant(FILE, MetadataProto.LeaseMode.WRITE, 2), () -> {});
        assertTrue(first.getAsBoolean());
        recall(2);
        assertFalse(first.getAsBoolean());
        while (leases.holds(FILE, LeaseMode.READ)) {
            Thread.onSpinWait();
        }
        grant(3);
        assertTrue(leases.watch(FILE).getAsBoolean());
        assertFalse(first.getAsBoolean());
    }
}
