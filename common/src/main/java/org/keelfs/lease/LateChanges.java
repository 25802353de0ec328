package org.keelfs.lease;

import java.util.Map;
import java.util.OptionalLong;
import org.keelfs.model.InodeId;

/**
 * Decides which unsent changes a mount may still send after its suspension
 * (docs/design/suspension.md). Pure.
 */
public final class LateChanges {
    private final Map<InodeId, LeaseVerdict> verdicts;
    private final OptionalLong lockLostNs;

    /**
     * @param verdicts of the server; an inode without one counts as lost
     * @param lockLostNs the last time at which a program held a file lock that another host may
     *     have got since
     */
    public LateChanges(Map<InodeId, LeaseVerdict> verdicts, OptionalLong lockLostNs) {
        this.verdicts = verdicts;
        this.lockLostNs = lockLostNs;
    }

    /**
     * Whether the changes of this inode may be sent.
     *
     * @param sinceNs time of the oldest one
     */
    public boolean keeps(InodeId inode, long sinceNs) {
        return verdicts.get(inode) != LeaseVerdict.CHANGED && keepsNamesIn(inode, sinceNs);
    }

    /**
     * The same for names in a directory. A lock may guard any file, and its next holder may have
     * read that file. So a change under a lost lock needs a lease that was never broken.
     */
    public boolean keepsNamesIn(InodeId directory, long sinceNs) {
        return switch (verdicts.getOrDefault(directory, LeaseVerdict.LOST)) {
            case KEPT -> true;
            case LOST -> false;
            case UNCHANGED, CHANGED -> lockLostNs.isEmpty() || sinceNs - lockLostNs.getAsLong() > 0;
        };
    }
}
