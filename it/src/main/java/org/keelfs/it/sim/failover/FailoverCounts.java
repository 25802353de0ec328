package org.keelfs.it.sim.failover;

/** What has happened in one run or in many. The counts show that the faults had an effect. */
public final class FailoverCounts {
    /** Terms whose services have started, without the first one of a group. */
    public long failovers;

    /** Failovers after which two servers had a term, and took themselves for the leader. */
    public long twoLeaders;

    /** Calls that a leader took after another one was elected. */
    public long deposedCalls;

    /** Entries that a leader has sent in vain. */
    public long lostEntries;

    /** Entries that only a later leader could commit. */
    public long lateEntries;

    public long commands;
    public long drops;
    public long snapshots;
    public long lostSessions;
    public long resumptions;

    /** Writes that a mount has kept although their lease was broken. */
    public long lateWrites;

    /** Writes that a mount has dropped when it resumed. */
    public long conflicts;

    /** Adds the counts of another run. */
    public void add(FailoverCounts other) {
        failovers += other.failovers;
        twoLeaders += other.twoLeaders;
        deposedCalls += other.deposedCalls;
        lostEntries += other.lostEntries;
        lateEntries += other.lateEntries;
        commands += other.commands;
        drops += other.drops;
        snapshots += other.snapshots;
        lostSessions += other.lostSessions;
        resumptions += other.resumptions;
        lateWrites += other.lateWrites;
        conflicts += other.conflicts;
    }

    @Override
    public String toString() {
        return ("%d failovers, %d with two leaders, %d calls taken by a deposed leader, %d entries lost,"
                        + " %d left to the next leader, %d commands, %d dropped replicas, %d lost sessions,"
                        + " %d resumptions, %d late writes, %d conflicts, %d snapshots")
                .formatted(
                        failovers,
                        twoLeaders,
                        deposedCalls,
                        lostEntries,
                        lateEntries,
                        commands,
                        drops,
                        lostSessions,
                        resumptions,
                        lateWrites,
                        conflicts,
                        snapshots);
    }
}
