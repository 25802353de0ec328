package org.keelfs.register;

import java.util.BitSet;
import org.keelfs.model.SectorRun;

/**
 * Determines which sectors of a run must be read from the pack (the erasure-coded contents) that a
 * chunk overlays. These are the sectors without a timestamp at the replicas. A hole has a
 * timestamp, so it hides the pack. Confined to one thread.
 */
public class UncoveredSectors {
    private final BitSet sectors = new BitSet();

    public UncoveredSectors(SectorRun run) {
        sectors.set(run.first(), run.end());
    }

    /** Excludes sectors for which the replicas have data or a hole. */
    public void cover(StampRun written) {
        sectors.clear(written.run().first(), written.run().end());
    }

    /** Excludes the sectors of a value that was read from the replicas. */
    public final void cover(ValueRun value) {
        cover(new StampRun(value.run(), value.timestamp(), value.isHole()));
    }

    /** The sectors by their index in the chunk, in a new set. */
    public final BitSet sectors() {
        return (BitSet) sectors.clone();
    }
}
