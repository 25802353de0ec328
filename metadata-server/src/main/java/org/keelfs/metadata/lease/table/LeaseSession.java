package org.keelfs.metadata.lease.table;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/** Leases and deadlines of one session. Owned by the lease table. */
final class LeaseSession {
    final SessionId id;
    final Suspension suspension = new Suspension();

    /** The session's own term, and the margin. After this silence its mount uses no lease. */
    final long silenceNs;

    /** The lease that the session used longest ago is first: each look at a lease moves it back. */
    final Map<Leasable, HeldLease> leases = new LinkedHashMap<>(16, 0.75f, true);

    /** Recalled leases, the oldest recall first. */
    final Map<Leasable, HeldLease> recalled = new LinkedHashMap<>();

    final FlushProgress progress = new FlushProgress();

    long heardNs;
    long recallsSentNs;
    boolean reclaiming;

    /** Since when other sessions need file locks of this one; null: they need none. */
    @Nullable Long wantedNs;

    /**
     * Every call is refused. The suspension or eviction follows when the last renewal has run out.
     */
    boolean condemned;

    /** The end of the session is being recorded. */
    boolean evicting;

    /** Progress in answering recalls, which postpones the session's suspension. */
    static final class FlushProgress {
        /** The counter in the session's last renewal. */
        long reported;

        /** When the session last made progress. */
        long atNs;

        /**
         * Whether the session is below the role root, so that its progress counts only for a while.
         */
        boolean isDistrusted;
    }

    LeaseSession(SessionId id, long silenceNs, long nowNs) {
        this.id = id;
        this.silenceNs = silenceNs;
        heardNs = nowNs;
        progress.atNs = nowNs;
    }

    /** Number of leases that are not recalled. */
    int kept() {
        return leases.size() - recalled.size();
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

    /** Whether a record about the session is on its way. No deadline counts meanwhile. */
    boolean isRecording() {
        return evicting || suspension.stage == Suspension.Stage.RECORDING;
    }

    /**
     * A command shows that the session uses these leases. Without this, a mount that fills a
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

    long silenceDeadlineNs(LeaseTableConfig config) {
        if (suspension.stage == Suspension.Stage.SUSPENDED) {
            return Math.max(suspension.expiresNs, heardNs + config.abandonNs());
        }
        if (condemned) {
            return heardNs + silenceNs;
        }
        Long sinceNs = recalled.isEmpty() ? wantedNs : Long.valueOf(oldestRecallNs());
        if (sinceNs == null) {
            return heardNs + Math.max(config.abandonNs(), silenceNs);
        }
        // A session that was silent for long may just have woken up: it gets the time of one
        // recall.
        return Math.max(heardNs + silenceNs, sinceNs + config.recallRepeatNs());
    }

    long stallDeadlineNs(LeaseTableConfig config) {
        // A session without a renewal since the recall is silent, not stuck.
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
