package org.keelfs.metadata.lease.table;

/**
 * Timeouts and limits of the server's lease table. Durations are in nanoseconds.
 *
 * @param termNs a new session stops using its leases this long after its last renewal, by its own
 *     clock
 * @param marginNs the server waits this much longer, because clocks run at slightly different
 *     speeds
 * @param stallNs a session that renews is evicted when it neither returns a recalled lease nor
 *     makes progress for this long
 * @param abandonNs an unresponsive session is evicted after this time, even when no other session
 *     needs its leases
 * @param recallRepeatNs a recall that gets no response is sent again after this time
 * @param leasesPerSessionMax beyond this number the oldest leases of a session are recalled
 * @param leasesMax beyond this total for all sessions, the oldest leases of the session with the
 *     most are recalled
 * @param evictAfterNs a session is evicted when it has been suspended for this long
 */
public record LeaseTableConfig(
        long termNs,
        long marginNs,
        long stallNs,
        long abandonNs,
        long recallRepeatNs,
        int leasesPerSessionMax,
        long leasesMax,
        long evictAfterNs) {
    public LeaseTableConfig {
        if (termNs <= 0
                || marginNs < 0
                || stallNs <= 0
                || abandonNs < termNs + marginNs
                || recallRepeatNs <= 0
                || leasesPerSessionMax <= 0
                || leasesMax <= 0
                || evictAfterNs <= 0) {
            throw new IllegalArgumentException("bad lease settings");
        }
    }
}
