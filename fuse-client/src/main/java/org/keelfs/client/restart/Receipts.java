package org.keelfs.client.restart;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.keelfs.client.api.RequestScope;

/** Gives each request of the kernel its {@link Receipt}. Thread-safe. */
public final class Receipts implements RequestScope {
    private final MountRecord record;

    /** The receipts of earlier processes whose requests this process has not replied to. */
    private final Map<Long, Receipt> inherited = new ConcurrentHashMap<>();

    private volatile List<Retry> inheritedRetries = List.of();

    public Receipts(MountRecord record) {
        this.record = record;
    }

    @Override
    public boolean serve(long request, BooleanSupplier attempt) {
        Receipt resent = inherited.isEmpty() ? null : inherited.get(request);
        Receipt receipt = resent != null ? resent : new Receipt(record, request, false);
        receipt.isClaimed = true;
        boolean hasReplied =
                ScopedValue.where(Receipt.CURRENT, receipt).call(attempt::getAsBoolean);
        if (resent == null) {
            receipt.close();
        } else if (hasReplied) {
            onReplied(request);
        }
        return hasReplied;
    }

    private void onReplied(long request) {
        if (inherited.remove(request) instanceof Receipt receipt) {
            receipt.close();
        }
    }

    /** Takes over the receipts of the previous process. */
    public void inherit(MountRecord.Facts facts) {
        facts.of(Fact.OfRequest.class).forEach(fact -> inherited(fact.request()).add(_ -> fact));
        inheritedRetries = facts.of(Fact.Retrying.class).map(Fact.Retrying::retry).toList();
        inheritedRetries.forEach(this::keep);
    }

    @Override
    public void keep(Retry retry) {
        record.add(new Fact.Retrying(retry));
    }

    @Override
    public void forget(Retry retry) {
        record.remove(new Fact.Retrying(retry));
    }

    @Override
    public List<Retry> inheritedRetries() {
        return inheritedRetries;
    }

    /** The receipt of a request that the previous process was serving. */
    public Receipt inherited(long request) {
        return request == 0
                ? Receipt.current()
                : inherited.computeIfAbsent(request, _ -> new Receipt(record, request, true));
    }

    /** Whether a request that the previous process has left half done may still be unfinished. */
    public boolean awaitsRequests() {
        return !inherited.isEmpty();
    }

    /**
     * Forgets the inherited receipts that no request has claimed, long after the kernel has resent
     * them all. The previous process had written their replies just before it ended.
     */
    public void forgetInherited() {
        inherited.values().forEach(Receipt::closeUnlessClaimed);
        inherited.values().removeIf(Receipt::isClosed);
    }
}
