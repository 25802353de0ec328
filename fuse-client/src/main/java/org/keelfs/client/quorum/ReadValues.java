package org.keelfs.client.quorum;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.register.ValueRun;

/**
 * Result of a read. It holds the bytes until it is released.
 *
 * @param source the node that the bytes come from
 * @param values ascending, without overlap, cut to the run. Sectors between them were never written
 * @param rounds hold the bytes
 */
public record ReadValues(NodeId source, List<ValueRun> values, List<RoundDriver<?>> rounds) {
    /** Releases the buffers that hold the bytes. Call it exactly once. */
    public void release() {
        rounds.forEach(RoundDriver::release);
    }
}
