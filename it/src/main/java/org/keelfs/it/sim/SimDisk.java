package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.register.ReplicaRecord;

/**
 * The simulated log of a storage node. Records are durable only after a sync, and a crash may lose
 * all others. A record is never partly written. Positions count records from 1.
 */
final class SimDisk {
    private final List<ReplicaRecord> log = new ArrayList<>();
    private int durable;
    private long slowNs;
    private long slowUntilNs;

    long append(ReplicaRecord record) {
        log.add(record);
        return log.size();
    }

    long appended() {
        return log.size();
    }

    long durable() {
        return durable;
    }

    /** Each sync takes so much longer, until this time. */
    void slowDown(long eachNs, long untilNs) {
        slowNs = eachNs;
        slowUntilNs = untilNs;
    }

    /** The delay of a sync that begins now. */
    long delayNs(long nowNs) {
        return Math.clamp(slowUntilNs - nowNs, 0, slowNs);
    }

    /** A sync that began at this position has succeeded. */
    void synced(long position) {
        durable = Math.max(durable, (int) Math.min(position, log.size()));
    }

    /** Power cut: a prefix of the unsynced records may survive. */
    void crash(SimScheduler scheduler) {
        int survive = durable + scheduler.below(log.size() - durable + 1);
        log.subList(survive, log.size()).clear();
        durable = log.size();
    }

    /** Cuts the last record off, as if it were torn. */
    void cutLast() {
        if (!log.isEmpty()) {
            log.removeLast();
            durable = log.size();
        }
    }

    /** The records that recovery reads. */
    List<ReplicaRecord> records() {
        return List.copyOf(log);
    }
}
