package org.keelfs.metadata.fsck;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.TimeUnit;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.ChunkRow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings nodes up to date that may have missed writes: compares all of their replicas with the
 * others, and repairs those that differ. An interrupt ends it. Confined to the check's thread.
 */
final class NodeCatchUp implements Runnable, TableCheck.Steps {
    private static final Logger LOG = LoggerFactory.getLogger(NodeCatchUp.class);

    /** Opens nothing without a majority: only an administrator may give up the last writes. */
    private static final ReplicaRepair REPAIR = new ReplicaRepair(true, false);

    private final Fsck.Parts parts;
    private final Set<NodeId> nodes;
    private final ReplicaCheck check;
    private long stepNs;
    private long repaired;
    private long left;

    NodeCatchUp(Fsck.Parts parts, Set<NodeId> nodes) {
        this.parts = parts;
        this.nodes = nodes;
        this.check = new ReplicaCheck(parts.log(), parts.executor(), parts.query(), this);
    }

    @Override
    public void run() {
        long beganNs = parts.clock().nanoTime();
        stepNs = beganNs;
        try {
            check.run(this::concerns, this::mend);
        } catch (CancellationException | InterruptedException _) {
            return; // The nodes will be compared later.
        } catch (RuntimeException e) {
            LOG.warn("Comparing the replicas of {} has failed. The next try is in a day", nodes, e);
        }
        parts.executor().execute(() -> parts.nodes().onCompared(nodes, beganNs));
        if (repaired + left > 0) {
            LOG.info("{} had missed writes: {} chunks repaired, {} left", nodes, repaired, left);
        }
    }

    private boolean concerns(ChunkRow row) {
        return !Collections.disjoint(row.replicas().nodes(), nodes);
    }

    private void mend(List<Verdict> found) throws InterruptedException {
        List<Verdict> behind =
                found.stream().filter(v -> REPAIR.isPossible(v) && !v.isMoving()).toList();
        int bad = new ReplicaMender(parts, check, REPAIR, this).mend(behind).size();
        repaired += behind.size() - bad;
        left += bad;
    }

    /** Leaves half of the time to others. */
    @Override
    public void onRows(int count) {
        try {
            TimeUnit.NANOSECONDS.sleep(parts.clock().nanoTime() - stepNs);
        } catch (InterruptedException e) {
            var cancelled = new CancellationException();
            cancelled.initCause(e);
            throw cancelled;
        }
        stepNs = parts.clock().nanoTime();
    }
}
