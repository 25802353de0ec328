package org.keelfs.client.quorum;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.register.ValueRun;

/**
 * Result of a read. It holds the bytes until it is released.
 *
 * @param source the node that the bytes come from, unless they are cached
 * @param values ascending, without overlap, cut to the run. Sectors between them were never written
 * @param releaser frees the bytes
 * @param isCached whether some bytes come from the disk cache, so that no node is to blame for them
 */
public record ReadValues(
        NodeId source, List<ValueRun> values, Runnable releaser, boolean isCached) {
    /** Values of the chunk that come from the disk cache, at least in part. */
    public static ReadValues cached(OpenChunk chunk, List<ValueRun> values, Runnable releaser) {
        return new ReadValues(chunk.grant().set().nodes().getFirst(), values, releaser, true);
    }

    /** Releases the buffers that hold the bytes. Call it exactly once. */
    public void release() {
        releaser.run();
    }
}
