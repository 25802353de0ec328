package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;

/**
 * The deadline passed without a majority. The outcome of a write is unknown.
 *
 * @param unresponsive the nodes that were still waited for, ascending
 */
public record QuorumLost(List<NodeId> unresponsive)
        implements WriteOutcome, ReadOutcome, SealOutcome, FenceOutcome {}
