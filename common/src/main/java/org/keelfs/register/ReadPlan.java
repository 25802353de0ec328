package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;

/** The next step to read a run of an OPEN chunk. */
public sealed interface ReadPlan {
    /** One {@link ReadRound} for each part, usually one: together they cover the run. */
    record Ask(List<RunPart> parts) implements ReadPlan {}

    /** The run was never written. It reads as zeros, without a request. */
    record Zeros() implements ReadPlan {}

    /** First send these writes again until they are stored, or fail the read (R5). */
    record Settle(List<StampRun> unsettled) implements ReadPlan {}

    /**
     * No replica is known to have all of this part. Let one catch up first. If {@link
     * ChunkSession#needsFreshEpoch}, ask for a fresh epoch instead.
     */
    record NoSource(SectorRun part) implements ReadPlan {}

    /**
     * A part of the run and the replicas that have it in full, ascending; at least one.
     *
     * @param sources to be ordered by the caller, nearest first, for {@link ReadRound}
     */
    record RunPart(SectorRun run, List<NodeId> sources) {}
}
