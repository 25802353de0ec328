package org.keelfs.client.meta;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/**
 * Lets an unlock carry the request that returns a lease. Each waits only briefly for the other, and
 * otherwise goes to the server alone. A return may then arrive twice, like any that is retried.
 * Thread-safe.
 */
public final class CarriedReturn implements AutoCloseable {
    /** How long the unlock waits for the request, which has nothing to flush. */
    private static final long REQUEST_MS = 50;

    /** How long the return waits for its reply. A restarted server delays unlocks, not returns. */
    private static final long REPLY_MS = 500;

    private record Offer(ReturnLeaseRequest request, Consumer<ReturnLeaseReply> onArrival) {}

    private final CompletableFuture<@Nullable Offer> offer = new CompletableFuture<>();
    private final CompletableFuture<@Nullable ReturnLeaseReply> answer = new CompletableFuture<>();

    /**
     * Offers the request, and waits for its reply. Returns null if the caller has to send it.
     *
     * @param onArrival as for {@link MetadataSession#call}
     */
    public @Nullable ReturnLeaseReply send(
            ReturnLeaseRequest request, Consumer<ReturnLeaseReply> onArrival) {
        if (request.getSerializedSize() > MessageLimits.CARRIED_RETURN_BYTES) {
            close();
        }
        return offer.complete(new Offer(request, onArrival))
                ? answer.completeOnTimeout(null, REPLY_MS, TimeUnit.MILLISECONDS).join()
                : null;
    }

    /** Waits for the request to carry, and returns null if it is not ready in time. */
    public @Nullable ReturnLeaseRequest awaitRequest() {
        Offer ready = offer.completeOnTimeout(null, REQUEST_MS, TimeUnit.MILLISECONDS).join();
        return ready == null ? null : ready.request;
    }

    /** Applies the server's reply to the request. Runs on the event loop. */
    public void onReply(ReturnLeaseReply reply) {
        if (!answer.isDone() && offer.getNow(null) instanceof Offer sent) {
            sent.onArrival.accept(reply);
            answer.complete(reply);
        }
    }

    /** Ends the wait of the other side. */
    @Override
    public void close() {
        offer.complete(null);
        answer.complete(null);
    }
}
