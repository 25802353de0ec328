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
 * Limits the share of the metadata server that the valid requests of one certificate can consume,
 * so that one client cannot starve the others (docs/design/permissions.md, "Budgets"). Token
 * buckets meter executor time, inode number ranges and fresh epochs for each holder, which is the
 * name in a certificate. A holder that is out of time has its tasks delayed, and one that exceeds
 * another budget gets BUSY. A new leader term begins with full budgets. Confined to the service's
 * executor.
 */
public final class CallBudgets {
    /** At this rate, one holder would need two years to use up all inode numbers. */
    private static final long INODE_RANGE_NS = 250_000_000;

    private static final int INODE_RANGES_BURST = 1_024;

    /** How long the status lists a throttled holder. */
    private static final long NAMED_NS = 60_000_000_000L;

    private final Clock clock;
    private final TokenBuckets time = TokenBuckets.ofHalfAThread();
    private final TokenBuckets inodeRanges = new TokenBuckets(INODE_RANGE_NS, INODE_RANGES_BURST);

    /** Budget of renewals that may overtake delayed requests, sized for a hundred mounts. */
    private final TokenBuckets renewals = new TokenBuckets(20_000_000, 100);

    /**
     * Budget of fresh epochs per holder and chunk. It leaves other readers two seconds in each
     * epoch.
     */
    private final TokenBuckets epochs = new TokenBuckets(2_000_000_000, 8);

    /**
     * Queued tasks of the holders that are out of time, in order. The transport limits the heap
     * that their requests use.
     */
    private final Map<String, Queue<Runnable>> delayed = new LinkedHashMap<>();

    private final Map<ThrottledHolder, Long> throttledNs =
            BoundedMap.lru(MessageLimits.THROTTLED_MAX);

    /**
     * The sum of all charges. It is used to subtract nested charges, because a task may run another
     * holder's task and must not pay for it.
     */
    private long chargedNs;

    public CallBudgets(Clock clock) {
        this.clock = clock;
    }

    /**
     * Runs a task and charges its time to the holder. If the holder is out of time, the task is
     * delayed until the budget has refilled. The task must not throw.
     */
    public void run(String holder, Runnable task) {
        if (!delayed.containsKey(holder) && hasTime(holder)) {
            runNow(holder, task);
        } else {
            delayed.computeIfAbsent(holder, _ -> new ArrayDeque<>()).add(task);
        }
    }

    /**
     * Runs a session renewal ahead of the holder's delayed tasks, within a budget of its own. A
     * mount must not lose its leases because another mount on its host is busy.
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

    /** Runs the delayed tasks of the holders whose budget has refilled. */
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

    /** Throws BUSY if the holder has allocated ranges of inode numbers too fast. */
    public void requireInodeRanges(String holder) {
        if (!inodeRanges.hasTokens(holder, clock.nanoTime())) {
            throw busy(holder, "inode numbers");
        }
    }

    /** Charges the holder for ranges of inode numbers that one of its sessions has allocated. */
    public void onInodeRanges(String holder, int count) {
        inodeRanges.take(holder, count, clock.nanoTime());
    }

    /**
     * Charges a reader for a fresh epoch, which interrupts all other readers of the chunk. Throws
     * BUSY if it asks too often.
     */
    public void takeEpoch(String holder, long inode, long chunkIndex) {
        String key = holder + " " + inode + " " + chunkIndex;
        if (!epochs.hasTokens(key, clock.nanoTime())) {
            throw busy(holder, "fresh epochs");
        }
        epochs.take(key, 1, clock.nanoTime());
    }

    /**
     * Notes a node's report that it has throttled a holder. The node may lie, so only one entry per
     * node is kept.
     */
    public void onThrottledByNode(String holder, String node) {
        String resource = "time of " + node + ", as that node reports";
        throttledNs.keySet().removeIf(each -> each.getResource().equals(resource));
        onThrottled(holder, resource);
    }

    /** Calls {@link #onThrottled}, and returns the BUSY exception for the request. */
    public RpcException busy(String holder, String resource) {
        onThrottled(holder, resource);
        return new RpcException(RpcStatus.BUSY, holder + " is above its budget for " + resource);
    }

    /** Notes that a holder was delayed or refused for exceeding its budget for a resource. */
    public void onThrottled(String holder, String resource) {
        throttledNs.put(
                ThrottledHolder.newBuilder().setHolder(holder).setResource(resource).build(),
                clock.nanoTime());
    }

    /** Returns the holders passed to {@link #onThrottled} during the last minute. */
    public List<ThrottledHolder> throttled() {
        throttledNs.values().removeIf(atNs -> clock.nanoTime() - atNs >= NAMED_NS);
        return List.copyOf(throttledNs.keySet());
    }
}
