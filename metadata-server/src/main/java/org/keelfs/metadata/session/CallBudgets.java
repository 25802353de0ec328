package org.keelfs.metadata.session;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Clock;
import org.keelfs.base.TokenBuckets;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.ThrottledHolder;

/**
 * Bounds what the valid calls of one certificate take of the metadata server
 * (docs/design/rights.md, "Budgets"). Holders are the names in certificates. A new term begins with
 * full budgets. Confined to the service's executor.
 */
public final class CallBudgets {
    /** So one holder needs two years for all inode numbers. */
    private static final long INODE_RANGE_NS = 250_000_000;

    private static final int INODE_RANGES_BURST = 1_024;

    /** The status names a holder for this long. */
    private static final long NAMED_NS = 60_000_000_000L;

    private final Clock clock;
    private final TokenBuckets time = TokenBuckets.ofHalfAThread();
    private final TokenBuckets inodeRanges = new TokenBuckets(INODE_RANGE_NS, INODE_RANGES_BURST);

    /** Renewals that may pass the delayed calls: those of a hundred mounts. */
    private final TokenBuckets renewals = new TokenBuckets(20_000_000, 100);

    /** By holder and chunk. Other readers get two seconds in each epoch. */
    private final TokenBuckets epochs = new TokenBuckets(2_000_000_000, 8);

    /** Tasks of holders without time, in order. The transport bounds the heap of their calls. */
    private final Map<String, Queue<Runnable>> delayed = new LinkedHashMap<>();

    private final Map<ThrottledHolder, Long> throttledNs =
            BoundedMap.lru(MessageLimits.THROTTLED_MAX);

    /** The sum of all charges. A task may run one of another holder, and must not pay for it. */
    private long chargedNs;

    public CallBudgets(Clock clock) {
        this.clock = clock;
    }

    /**
     * Runs a task at the holder's cost: now, or when the holder has time again. The task must not
     * throw.
     */
    public void run(String holder, Runnable task) {
        if (!delayed.containsKey(holder) && hasTime(holder)) {
            runNow(holder, task);
        } else {
            delayed.computeIfAbsent(holder, _ -> new ArrayDeque<>()).add(task);
        }
    }

    /**
     * The same for a renewal. A mount must not lose its leases because another one of its host is
     * busy.
     */
    public void runRenewal(String holder, Runnable task) {
        if (renewals.hasTokens(holder, clock.nanoTime())) {
            renewals.take(holder, 1, clock.nanoTime());
            runNow(holder, task);
        } else {
            run(holder, task);
        }
    }

    /** Whether the holder is within its share of the executor's time. */
    public boolean hasTime(String holder) {
        return time.hasTokens(holder, clock.nanoTime());
    }

    /** Runs a task that cannot wait, at the holder's cost. */
    public void runNow(String holder, Runnable task) {
        long beganNs = clock.nanoTime();
        long chargedBeforeNs = chargedNs;
        try {
            task.run();
        } finally {
            long ownNs = clock.nanoTime() - beganNs - (chargedNs - chargedBeforeNs);
            chargedNs += ownNs;
            time.take(holder, ownNs, beganNs);
        }
    }

    /** Runs the delayed tasks for which there is time now. */
    public void tick() {
        long nowNs = clock.nanoTime();
        for (String holder : List.copyOf(delayed.keySet())) {
            onThrottled(holder, "time of the metadata server");
            Queue<Runnable> tasks = Objects.requireNonNull(delayed.get(holder));
            while (!tasks.isEmpty() && time.hasTokens(holder, nowNs)) {
                runNow(holder, tasks.remove());
            }
            if (tasks.isEmpty()) {
                delayed.remove(holder);
            }
        }
    }

    /** Throws BUSY if the holder has drawn ranges of inode numbers too fast. */
    public void requireInodeRanges(String holder) {
        if (!inodeRanges.hasTokens(holder, clock.nanoTime())) {
            throw busy(holder, "inode numbers");
        }
    }

    /** A session of the holder has drawn ranges of inode numbers. */
    public void onInodeRanges(String holder, int count) {
        inodeRanges.take(holder, count, clock.nanoTime());
    }

    /**
     * A reader asks for a fresh epoch, which ends the reads of all others. Throws BUSY if it does
     * so too often.
     */
    public void takeEpoch(String holder, long inode, long chunkIndex) {
        String key = holder + " " + inode + " " + chunkIndex;
        if (!epochs.hasTokens(key, clock.nanoTime())) {
            throw busy(holder, "fresh epochs");
        }
        epochs.take(key, 1, clock.nanoTime());
    }

    /** A node says that it has throttled a holder. It may lie, so it gets one line. */
    public void onThrottledByNode(String holder, String node) {
        String resource = "time of " + node + ", as that node reports";
        throttledNs.keySet().removeIf(each -> each.getResource().equals(resource));
        onThrottled(holder, resource);
    }

    /** {@link #onThrottled}, with the answer for the call. */
    public RpcException busy(String holder, String resource) {
        onThrottled(holder, resource);
        return new RpcException(RpcStatus.BUSY, holder + " is above its budget for " + resource);
    }

    /** A holder waits or fails for lack of a resource. */
    public void onThrottled(String holder, String resource) {
        throttledNs.put(
                ThrottledHolder.newBuilder().setHolder(holder).setResource(resource).build(),
                clock.nanoTime());
    }

    /** The holders of the last minute's {@link #onThrottled}. */
    public List<ThrottledHolder> throttled() {
        throttledNs.values().removeIf(atNs -> clock.nanoTime() - atNs >= NAMED_NS);
        return List.copyOf(throttledNs.keySet());
    }
}
