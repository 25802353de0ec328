package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;

/** How a read ended. */
public sealed interface ReadOutcome
        permits ReadOutcome.Answered,
                ReadOutcome.Written,
                ReadOutcome.InDoubt,
                ReadOutcome.NoSource,
                StaleEpoch,
                QuorumLost {
    /**
     * The values may be returned to the reader.
     *
     * @param values ascending, not overlapping; sectors left out read as zeros
     * @param source the replica that sent them
     * @param damaged replicas that cannot read this run and need a repair
     */
    record Answered(List<ValueRun> values, NodeId source, List<NodeId> damaged)
            implements ReadOutcome {}

    /** Timestamps of the sectors that were written, ascending. */
    record Written(List<StampRun> stamps) implements ReadOutcome {}

    /**
     * A write of these sectors is in flight or in doubt. Resend it until it is stored, then read
     * again (R5).
     */
    record InDoubt(List<StampRun> unsettled) implements ReadOutcome {}

    /**
     * No source has the run after all: make a new plan.
     *
     * @param damaged replicas whose bytes of this run are unreadable
     */
    record NoSource(List<NodeId> damaged) implements ReadOutcome {}
}
