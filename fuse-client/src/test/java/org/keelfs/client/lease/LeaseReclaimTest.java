package org.keelfs.client.lease;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.meta.TestSession;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/** A metadata server that restarts, and what becomes of the leases of a mount. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class LeaseReclaimTest {
    /** Far shorter than the server is silent. */
    private static final long TIMEOUT_MS = 200;

    private static final long FILES = 3 * MessageLimits.RECLAIMS_MAX;
    private static final InodeId REFUSED = new InodeId(7);
    private static final InodeId REMOVED = new InodeId(9);

    private final Restarting server = new Restarting();
    private final Set<InodeId> lost = ConcurrentHashMap.newKeySet();
    private final CountDownLatch returned = new CountDownLatch(1);

    @AutoClose
    private final TestSession mount = new TestSession(server, new Reclaiming(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;
    private final Leases leases = new Leases(session, TIMEOUT_MS);
    private final LeaseReturns returns =
            new LeaseReturns(session, leases, KernelCache.NONE, new Losing());

    private final class Reclaiming extends QuietListener {
        @Override
        public void onServerRestarted(RestartedServer process) {
            returns.reclaimAll(process);
        }

        @Override
        public void onSessionLost() {
            throw new AssertionError("nobody evicts");
        }
    }

    /** Each process after the first answers so many reclaims, then nothing but renewals. */
    private static final class Restarting implements RpcCaller {
        private final AtomicLong incarnation = new AtomicLong(1);
        private volatile long reclaimed = 1;
        private volatile Runnable beforeAnswer = () -> {};
        private final Queue<Long> returnedGenerations = new ConcurrentLinkedQueue<>();
        private final AtomicInteger answers = new AtomicInteger();
        private final AtomicInteger unanswered = new AtomicInteger();

        /** Not null: returns get no answer, and count this down. */
        private volatile @Nullable CountDownLatch returning;

        private final CompletableFuture<RpcReply> acquired = new CompletableFuture<>();
        private final CountDownLatch asked = new CountDownLatch(1);

        private CompletableFuture<RpcReply> ask() {
            asked.countDown();
            return acquired;
        }

        void restart(int reclaims) {
            answers.set(reclaims);
            var _ = incarnation.incrementAndGet();
        }

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            return switch (method.name()) {
                case "OPEN_SESSION" ->
                        Replies.of(
                                Replies.opened(1)
                                        .setRenewMs(1)
                                        .setServerIncarnation(incarnation.get())
                                        .build());
                case "RENEW" -> {
                    reclaimed = ((RenewRequest) body).getReclaimedIncarnation();
                    yield Replies.of(
                            RenewReply.newBuilder()
                                    .setServerIncarnation(incarnation.get())
                                    .build());
                }
                case "RECLAIM_LEASES" -> reclaim((ReclaimLeasesRequest) body);
                case "ACQUIRE_LEASE" ->
                        acquired.isDone() ? Replies.failed(RpcStatus.REFUSED) : ask();
                default -> takeBack(body);
            };
        }

        private CompletableFuture<RpcReply> takeBack(MessageLite body) {
            if (body instanceof ReturnLeaseRequest request) {
                returnedGenerations.add(request.getGeneration());
            }
            CountDownLatch unresponsive = returning;
            if (unresponsive == null) {
                return Replies.of(ReturnLeaseReply.getDefaultInstance());
            }
            unresponsive.countDown();
            return Replies.failed(RpcStatus.UNREACHABLE);
        }

        private CompletableFuture<RpcReply> reclaim(ReclaimLeasesRequest request) {
            if (request.getServerIncarnation() != incarnation.get()) {
                return Replies.failed(RpcStatus.BUSY);
            }
            if (answers.getAndDecrement() <= 0) {
                unanswered.incrementAndGet();
                return Replies.failed(RpcStatus.UNREACHABLE);
            }
            beforeAnswer.run();
            var reply = ReclaimLeasesReply.newBuilder();
            for (var lease : request.getLeasesList()) {
                boolean refused = lease.getInode() == REFUSED.value();
                reply.addGenerations(refused ? 0 : 1_000 * incarnation.get() + lease.getInode());
            }
            return Replies.of(reply.build());
        }
    }

    private static LeaseGrant grant(long inode, long generation) {
        return Replies.grant(new InodeId(inode), MetadataProto.LeaseMode.WRITE, generation);
    }

    private final class Losing extends NothingKept {
        /** Commands wait for the end of the reclaim. */
        @Override
        public void beforeReturn(
                InodeId inode, LeaseMode held, LeaseMode keep, ReturnLeaseRequest.Builder request) {
            await().until(() -> server.reclaimed == server.incarnation.get());
            assertEquals(LeaseMode.NONE, held);
            returned.countDown();
        }

        @Override
        public void onLost(InodeId inode) {
            lost.add(inode);
        }
    }

    @BeforeEach
    void open() {
        session.open();
    }

    /** The server goes down while leases are reclaimed, for longer than an operation waits. */
    @Test
    void silenceIsNoRefusal() {
        LongStream.rangeClosed(101, 100 + FILES)
                .forEach(i -> leases.onGrant(grant(i, i), () -> {}));
        server.restart(1);
        await().until(() -> server.unanswered.get() > 0);
        await().pollDelay(5 * TIMEOUT_MS, TimeUnit.MILLISECONDS).until(() -> true);
        assertEquals(Set.of(), lost);
        server.restart(Integer.MAX_VALUE);
        await().until(() -> server.reclaimed == server.incarnation.get());
        assertEquals(Set.of(), lost);
        LongStream.rangeClosed(101, 100 + FILES)
                .forEach(i -> assertTrue(leases.holds(new InodeId(i), LeaseMode.WRITE), "of " + i));
    }

    @Test
    void whatGoesBackMeanwhileHoldsUpNothing() throws InterruptedException {
        leases.onGrant(grant(REMOVED.value(), 1), () -> {});
        server.beforeAnswer = () -> leases.drop(REMOVED);
        server.restart(Integer.MAX_VALUE);
        assertTrue(returned.await(10, TimeUnit.SECONDS), "the server is told that it is not held");
    }

    /** The earlier server may have granted the lease to another mount, which must get it again. */
    @Test
    void aLeaseWhoseReturnIsUnansweredIsNotReclaimed() throws InterruptedException {
        var sent = new CountDownLatch(1);
        server.returning = sent;
        leases.onGrant(grant(8, 1), () -> {});
        var recall = MetadataProto.Recall.newBuilder().setInode(8).setGeneration(1).build();
        new LeaseReturns(session, leases, KernelCache.NONE, new NothingKept() {})
                .onRecalls(List.of(recall));
        sent.await();
        server.restart(1);
        await().until(() -> server.reclaimed == server.incarnation.get());
        server.returning = null;
        assertEquals(1, server.answers.get(), "no reclaim was asked for");
    }

    /**
     * A return overtakes the reclaim, and a program gets the reclaimed lease before the mount has
     * handled the reclaim's answer. The server must keep this lease until the mount has flushed it.
     */
    @Test
    void aLeaseThatIsReturnedAndAcquiredAgainDuringItsReclaimStays() {
        var file = new InodeId(8);
        long reclaimed = 2_008;
        leases.onGrant(grant(file.value(), 1), () -> {});
        server.beforeAnswer =
                () -> {
                    recallAndAwaitReturn(file, 1);
                    leases.onGrant(grant(file.value(), reclaimed), () -> {});
                };
        server.restart(1);
        await().until(() -> server.reclaimed == server.incarnation.get());
        // Lets any return end that the reclaim has started.
        mount.threads.close();
        assertTrue(leases.holds(file, LeaseMode.WRITE));
        assertEquals(List.of(1L), List.copyOf(server.returnedGenerations));
    }

    private void recallAndAwaitReturn(InodeId file, long generation) {
        new LeaseReturns(session, leases, KernelCache.NONE, new NothingKept())
                .onRecalls(Replies.recall(file, generation));
        await().until(() -> leases.entries.get(file) == null);
    }

    @Test
    void oneCallReclaimsThousandsOfLeases() {
        LongStream.rangeClosed(101, 100 + FILES)
                .forEach(i -> leases.onGrant(grant(i, i), () -> {}));
        server.restart(3);
        await().until(() -> server.reclaimed == server.incarnation.get());
        assertEquals(0, server.answers.get());
    }

    /** The new server does not know this lease, and may give it to another mount. */
    @Test
    void aLateGrantOfTheEarlierServerIsNotTaken() throws Exception {
        var file = new InodeId(8);
        var using =
                mount.threads.submit(
                        () ->
                                leases.use(
                                        file,
                                        () -> LeaseMode.WRITE,
                                        () -> false,
                                        LeaseOptions.NONE,
                                        _ -> {}));
        server.asked.await();
        server.restart(1);
        session.onServerChanged();
        await().until(() -> server.reclaimed == server.incarnation.get());
        var late = AcquireLeaseReply.newBuilder().setLease(grant(file.value(), 1)).build();
        server.acquired.complete(Replies.of(late).join());
        assertThrows(ExecutionException.class, using::get);
        assertFalse(leases.holds(file, LeaseMode.READ));
    }

    @Test
    void whatIsRefusedIsLostAlone() {
        leases.onGrant(grant(REFUSED.value(), 1), () -> {});
        leases.onGrant(grant(8, 2), () -> {});
        server.restart(Integer.MAX_VALUE);
        await().until(() -> server.reclaimed == server.incarnation.get());
        assertEquals(Set.of(REFUSED), lost);
        assertFalse(leases.holds(REFUSED, LeaseMode.READ));
        assertTrue(leases.holds(new InodeId(8), LeaseMode.WRITE));
    }

    /** Each failover refuses the leases in all snapshots that were deleted before it. */
    @Test
    void aRefusedLeaseLeavesNoEntryAfterItsLastUse() {
        leases.onGrant(grant(REFUSED.value(), 1), () -> {});
        leases.onGrant(grant(8, 2), () -> {});
        try (LeaseUse _ =
                leases.use(
                        REFUSED, () -> LeaseMode.READ, () -> false, LeaseOptions.NONE, _ -> {})) {
            server.restart(Integer.MAX_VALUE);
            await().until(() -> server.reclaimed == server.incarnation.get());
            leases.sweep();
            assertTrue(leases.isInUse(REFUSED));
        }
        assertEquals(Set.of(REFUSED, new InodeId(8)), leases.entries.all().keySet());
        leases.sweep();
        assertEquals(Set.of(new InodeId(8)), leases.entries.all().keySet());
    }
}
