package org.keelfs.client.lease;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTimeout;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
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
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/** A lease that goes back while the server does not respond, or that is lost meanwhile. */
@Timeout(60)
class LeaseReturnsTest {
    private static final long TIMEOUT_MS = 100;
    private static final InodeId FILE = new InodeId(7);

    private final Silent server = new Silent();

    @AutoClose
    private final TestSession mount = new TestSession(server, new QuietListener(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;
    private final Leases leases = new Leases(session, TIMEOUT_MS);
    private final LeaseReturns returns =
            new LeaseReturns(session, leases, KernelCache.NONE, new Forgetful());

    private static final class Silent implements RpcCaller {
        private final Queue<Boolean> toldDoubts = new ConcurrentLinkedQueue<>();
        private final Queue<Long> returnedGenerations = new ConcurrentLinkedQueue<>();
        private volatile boolean answers;

        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (method == Rpcs.OPEN_SESSION) {
                return Replies.of(Replies.opened(1).build());
            }
            if (body instanceof ReturnLeaseRequest request) {
                toldDoubts.add(request.getInDoubt());
                returnedGenerations.add(request.getGeneration());
            }
            return answers
                    ? Replies.of(ReturnLeaseReply.getDefaultInstance())
                    : Replies.failed(RpcStatus.UNREACHABLE);
        }
    }

    /** A mount that forgets its doubts with the file. */
    private static final class Forgetful extends NothingKept {
        private volatile boolean inDoubt = true;

        @Override
        public void beforeReturn(
                InodeId inode, LeaseMode held, LeaseMode keep, ReturnLeaseRequest.Builder request) {
            request.setInDoubt(inDoubt);
            inDoubt = false;
        }
    }

    /** Stops the first return task that reaches it, until the test resumes the task. */
    private static final class Pause {
        private final Semaphore first = new Semaphore(1);
        private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();

        void reach() {
            if (first.tryAcquire()) {
                var _ = resumed.completeOnTimeout(true, 20, TimeUnit.SECONDS).join();
            }
        }

        void awaitReached() {
            await().until(() -> first.availablePermits() == 0);
        }

        void resume() {
            resumed.complete(true);
        }
    }

    private void grant(MetadataProto.LeaseMode mode, long generation) {
        leases.onGrant(Replies.grant(FILE, mode, generation), () -> {});
    }

    /** Recalls generation 1, and loses the lease while its task is paused in the flush. */
    private Pause loseDuringFlush(Runnable restOfFlush) {
        var flush = new Pause();
        var target =
                new NothingKept() {
                    @Override
                    public void beforeReturn(
                            InodeId inode,
                            LeaseMode held,
                            LeaseMode keep,
                            ReturnLeaseRequest.Builder request) {
                        flush.reach();
                        restOfFlush.run();
                    }
                };
        server.answers = true;
        session.open();
        grant(MetadataProto.LeaseMode.WRITE, 1);
        new LeaseReturns(session, leases, KernelCache.NONE, target)
                .onRecalls(Replies.recall(FILE, 1));
        flush.awaitReached();
        var _ = leases.onSessionLost();
        return flush;
    }

    @Test
    void theNextLeaseBeginsOnlyAfterTheFlushOfALostOne() {
        Pause flush = loseDuringFlush(() -> {});
        grant(MetadataProto.LeaseMode.WRITE, 2);
        boolean heldDuringFlush = leases.holds(FILE, LeaseMode.READ);
        flush.resume();
        mount.threads.close();
        assertEquals(List.of(), List.copyOf(server.returnedGenerations));
        assertFalse(heldDuringFlush, "the task would empty the caches of this lease");
        grant(MetadataProto.LeaseMode.WRITE, 2);
        assertTrue(leases.covers(FILE, LeaseMode.WRITE));
    }

    @Test
    void theFailedFlushOfALostLeaseIsNotRepeated() {
        loseDuringFlush(
                        () -> {
                            throw new FsException(Errno.EIO, "no layout without a lease");
                        })
                .resume();
        mount.threads.close();
        grant(MetadataProto.LeaseMode.WRITE, 2);
        assertTrue(leases.covers(FILE, LeaseMode.WRITE));
    }

    /** A lookup can bring a grant that the mount ignores. The server still waits for its return. */
    @Test
    void aRecallDuringTheFlushOfALostLeaseIsAnswered() {
        Pause flush = loseDuringFlush(() -> {});
        grant(MetadataProto.LeaseMode.READ, 2);
        returns.onRecalls(Replies.recall(FILE, 2));
        flush.resume();
        await().until(() -> leases.entries.get(FILE) == null);
        assertEquals(List.of(2L), List.copyOf(server.returnedGenerations));
    }

    /**
     * Before it closes the lease, a task may wait for kernel I/O that needs the next lease. So that
     * lease begins at once, and the old task, which has no flush to do for READ, must not return
     * it.
     */
    @Test
    void aTaskThatLosesItsLeaseBeforeTheFlushLeavesTheNextReturnAlone() {
        var oldTask = new Pause();
        var nextTask = new Pause();
        var oldThread = new CompletableFuture<Thread>();
        var target =
                new NothingKept() {
                    @Override
                    public boolean mayFillPages(InodeId inode) {
                        (oldThread.complete(Thread.currentThread()) ? oldTask : nextTask).reach();
                        return false;
                    }
                };
        var paused = new LeaseReturns(session, leases, KernelCache.NONE, target);
        server.answers = true;
        session.open();
        grant(MetadataProto.LeaseMode.READ, 1);
        paused.onRecalls(Replies.recall(FILE, 1));
        oldTask.awaitReached();
        var _ = leases.onSessionLost();
        grant(MetadataProto.LeaseMode.WRITE, 2);
        assertTrue(leases.covers(FILE, LeaseMode.WRITE));
        paused.onRecalls(Replies.recall(FILE, 2));
        nextTask.awaitReached();

        oldTask.resume();
        await().until(() -> !oldThread.join().isAlive());
        List<Long> returnedByOldTask = List.copyOf(server.returnedGenerations);
        nextTask.resume();
        mount.threads.close();
        assertEquals(List.of(), returnedByOldTask);
        assertEquals(List.of(2L), List.copyOf(server.returnedGenerations));
    }

    /** Otherwise the next writer's seal would trust a digest that nobody can vouch for (R4). */
    @Test
    void aReturnThatIsSentAgainStillTellsWhatIsInDoubt() {
        session.open();
        leases.onGrant(Replies.grant(FILE, MetadataProto.LeaseMode.WRITE, 1), () -> {});
        returns.onRecalls(Replies.recall(FILE, 1));

        // One call gives up after its deadline, and the next one is made after a pause.
        await().pollDelay(3 * TIMEOUT_MS, TimeUnit.MILLISECONDS).until(() -> true);
        server.answers = true;
        await().until(() -> !leases.holds(FILE, LeaseMode.READ));
        assertEquals(Set.of(true), Set.copyOf(server.toldDoubts));
    }

    /** The server is dead. One file after the other would have a minute each. */
    @Test
    void aMountThatEndsWaitsOnceForASilentServer() {
        long longMs = 30_000;
        try (var ending = new TestSession(server, new QuietListener(), longMs)) {
            ending.session.open();
            var held = new Leases(ending.session, longMs);
            for (int i = 1; i <= 3; i++) {
                var file = new InodeId(i);
                held.onGrant(Replies.grant(file, MetadataProto.LeaseMode.WRITE, i), () -> {});
            }
            var last = new LeaseReturns(ending.session, held, KernelCache.NONE, new Forgetful());
            assertTimeout(Duration.ofMillis(longMs / 2), last::giveBackAll);
            ending.session.close(); // As the mount does. No thread may wait after that.
        }
    }
}
