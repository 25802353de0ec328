package org.keelfs.client.lease;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.FsException;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;

/**
 * Batches the requests that return leases, because a directory listing on another mount can recall
 * hundreds of leases at once. While a few calls are in flight, further returns are queued and then
 * sent together. Thread-safe.
 */
final class ReturnQueue {
    /** Number of calls in flight above which returns are queued. */
    private static final int CALLS = 2;

    /**
     * How long a call waits for the other leases of the same recall. Those of a small directory
     * need less time.
     */
    private static final long GATHER_MS = 2;

    private final MetadataSession session;
    private final ArrayDeque<Return> waiting = new ArrayDeque<>();
    private int calls;

    /** A lease that is waiting to be returned. */
    private record Return(
            ReturnLeaseRequest request,
            Consumer<ReturnLeaseReply> onArrival,
            CompletableFuture<ReturnLeaseReply> answer) {}

    ReturnQueue(MetadataSession session) {
        this.session = session;
    }

    /**
     * Returns a lease and waits for the reply. Throws if the server does not respond.
     *
     * @param recalled counts the leases of the same recall that have not been queued yet
     * @param onArrival as for {@link MetadataSession#call}
     */
    ReturnLeaseReply send(
            ReturnLeaseRequest request,
            CountDownLatch recalled,
            Consumer<ReturnLeaseReply> onArrival) {
        var mine = new Return(request, onArrival, new CompletableFuture<>());
        boolean begins;
        synchronized (waiting) {
            waiting.add(mine);
            begins = calls < CALLS;
            if (begins) {
                calls++;
            }
        }
        recalled.countDown();
        if (begins) {
            gather(recalled);
            sendFirst();
        }
        try {
            return mine.answer.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof FsException fs ? fs : e;
        }
    }

    private static void gather(CountDownLatch recalled) {
        try {
            boolean _ = recalled.await(GATHER_MS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Sends one call. Another thread sends the next one, because this thread already has its reply.
     */
    private void sendFirst() {
        if (sendNext() && !session.execute(this::sendRest)) {
            sendRest(); // After unmount, each call fails at once and wakes its waiters.
        }
    }

    private void sendRest() {
        boolean more;
        do {
            more = sendNext();
        } while (more);
    }

    /** Sends one call, and tells whether more leases wait. */
    private boolean sendNext() {
        List<Return> next = next();
        try {
            List<ReturnLeaseReply> replies = call(next);
            for (int i = 0; i < next.size(); i++) {
                next.get(i).answer.complete(replies.get(i));
            }
        } catch (RuntimeException e) {
            next.forEach(each -> each.answer.completeExceptionally(e));
        }
        synchronized (waiting) {
            if (waiting.isEmpty()) {
                calls--;
                return false;
            }
        }
        return true;
    }

    private List<Return> next() {
        var next = new ArrayList<Return>();
        int bytes = 0;
        synchronized (waiting) {
            while (!waiting.isEmpty()
                    && next.size() < MessageLimits.RETURNS_MAX
                    && bytes < MessageLimits.RETURNS_BYTES) {
                Return one = waiting.remove();
                next.add(one);
                bytes += one.request.getSerializedSize();
            }
        }
        return next;
    }

    private List<ReturnLeaseReply> call(List<Return> leases) {
        if (leases.isEmpty()) {
            return List.of(); // Another call has taken them along.
        }
        if (leases.size() == 1) {
            Return one = leases.getFirst();
            return List.of(
                    session.call(
                            Rpcs.RETURN_LEASE,
                            id -> one.request.toBuilder().setSession(id).build(),
                            one.onArrival));
        }
        var request = ReturnLeasesRequest.newBuilder();
        leases.forEach(each -> request.addReturns(each.request));
        return session.call(
                        Rpcs.RETURN_LEASES,
                        id -> request.setSession(id).build(),
                        reply -> {
                            for (int i = 0; i < leases.size(); i++) {
                                leases.get(i).onArrival.accept(reply.getReturns(i));
                            }
                        })
                .getReturnsList();
    }
}
