package org.keelfs.metadata.lease.table;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/** Leases and deadlines of one session. Owned by the lease table. */
final class LeaseSession {
    final SessionId id;
    final Suspension suspension = new Suspension();

    /**
     * The session's lease term plus the margin. After this long without a renewal, its mount no
     * longer uses any lease.
     */
    final long livenessTimeoutNs;

    /** The session's leases in least-recently-used order. Every lookup moves a lease to the end. */
    final Map<Leasable, HeldLease> leases = new LinkedHashMap<>(16, 0.75f, true);

    /** Recalled leases, the oldest recall first. */
    final Map<Leasable, HeldLease> recalled = new LinkedHashMap<>();

    /** The files on which the session holds DIRECT. */
    final Set<Leasable> direct = new LinkedHashSet<>();

    final FlushProgress progress = new FlushProgress();

    long heardNs;
    long recallsSentNs;
    boolean reclaiming;

    /**
     * Since when other sessions have needed file locks of this session, or null if they need none.
     */
    @Nullable Long wantedNs;

    /**
     * Whether every call of the session is refused. Its suspension or eviction follows when the
     * last renewal has expired.
     */
    boolean condemned;

    /** The end of the session is being recorded. */
    boolean evicting;

    /** Progress in responding to recalls, which postpones the session's suspension. */
    static final class FlushProgress {
        /** The counter in the session's last renewal. */
        long reported;

        /** When the session last made progress. */
        long atNs;

        /**
         * Whether the session is below the role root. Its progress, whether with recalls or with
         * reclaiming its leases, is then accepted only for a limited time.
         */
        boolean isUnprivileged;
    }

    LeaseSession(SessionId id, long livenessTimeoutNs, long nowNs) {
        this.id = id;
        this.livenessTimeoutNs = livenessTimeoutNs;
        heardNs = nowNs;
        progress.atNs = nowNs;
    }

    /** Number of leases that are not recalled. */
    int kept() {
        return leases.size() - recalled.size();
    }

    /** Whether the session holds a lease under which it may change an inode. */
    boolean mayWrite() {
        return leases.values().stream()
                .anyMatch(
                        lease ->
                                lease.object instanceof InodeId
                                        && (lease.mode == LeaseMode.WRITE
                                                || lease.mode == LeaseMode.DIRECT));
    }

    boolean isOver() {
        return evicting || (condemned && !suspension.allowed);
    }

    /** Whether the session gets leases. */
    boolean isActive() {
        return isAt(Suspension.Stage.NONE);
    }

    boolean isAt(Suspension.Stage stage) {
        return !condemned && !evicting && suspension.stage == stage;
    }

    /**
     * Whether a change of the session's state is being written to the log. No deadline applies
     * during that time.
     */
    boolean isRecording() {
        return evicting || suspension.stage == Suspension.Stage.RECORDING;
    }

    /**
     * Marks the leases that a request names as recently used. Without this, a mount that fills a
     * directory would lose the directory's lease first of all.
     */
    void onUse(List<LeaseNeed> needs) {
        for (LeaseNeed need : needs) {
            var _ = leases.get(need.inode());
        }
    }

    /** Whether a command has this need on an inode whose WRITE lease the session must return. */
    boolean makesUrgent(LeaseNeed need) {
        HeldLease own = leases.get(need.inode());
        return need.kind().isCommand()
                && own != null
                && own.mode == LeaseMode.WRITE
                && own.recallKeep != null;
    }

    long livenessDeadlineNs(LeaseTableConfig config) {
        if (suspension.stage == Suspension.Stage.SUSPENDED) {
            return Math.max(suspension.expiresNs, heardNs + config.abandonNs());
        }
        if (condemned) {
            return heardNs + livenessTimeoutNs;
        }
        Long sinceNs = recalled.isEmpty() ? wantedNs : Long.valueOf(oldestRecallNs());
        if (sinceNs == null) {
            return heardNs + Math.max(config.abandonNs(), livenessTimeoutNs);
        }
        // A long-unresponsive session may just have woken up, so it gets one recall interval to
        // respond.
        return Math.max(heardNs + livenessTimeoutNs, sinceNs + config.recallRepeatNs());
    }

    long stallDeadlineNs(LeaseTableConfig config) {
        // A session that has not renewed since the recall is unresponsive, not stalled.
        return recalled.isEmpty() || condemned || heardNs < oldestRecallNs()
                ? Long.MAX_VALUE
                : Math.max(oldestRecallNs(), progress.atNs) + config.stallNs();
    }

    long repeatDeadlineNs(LeaseTableConfig config) {
        return recalled.isEmpty() || condemned
                ? Long.MAX_VALUE
                : recallsSentNs + config.recallRepeatNs();
    }

    long oldestRecallNs() {
        return recalled.values().iterator().next().recalledNs;
    }
}
