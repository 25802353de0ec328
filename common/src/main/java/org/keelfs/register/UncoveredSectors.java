package org.keelfs.register;

import java.util.BitSet;
import org.keelfs.model.SectorRun;

/**
 * The sectors of a run that come from the pack below a chunk: those without a timestamp at the
 * replicas. A hole has a timestamp, so it hides the pack. Confined to one thread.
 */
public class UncoveredSectors {
    private final BitSet sectors = new BitSet();

    public UncoveredSectors(SectorRun run) {
        sectors.set(run.first(), run.end());
    }

    /** The replicas have bytes or a hole here. */
    public void cover(StampRun written) {
        sectors.clear(written.run().first(), written.run().end());
    }

    /** The same for a value that was read. */
    public final void cover(ValueRun value) {
        cover(new StampRun(value.run(), value.timestamp(), value.isHole()));
    }

    /** The sectors by their index in the chunk, in a new set. */
    public final BitSet sectors() {
        return (BitSet) sectors.clone();
    }
}
