package org.keelfs.metadata.layout.rules;

import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.RequestedChunk.Use;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/**
 * Decides whether a session that requests a chunk may continue in the chunk's current epoch or
 * needs a new one (rules R2 and R3). A new epoch costs a seal, so the current one is kept whenever
 * that is safe. The methods are pure; {@link LayoutTable} carries out their decisions.
 */
public class LayoutRules {
    /*
     * An epoch belongs either to one writer or to the readers. A writer's epoch names its session
     * (lastWriter). That session may continue in the epoch as long as it knows which runs the
     * replicas missed. It knows this if it has held the lease since the epoch was allocated, or if
     * it says so (known_epoch). A readers' epoch (lastWriter 0) accepts no writes. All readers
     * share it until a writer arrives, even across leases and restarts.
     *
     * A new writer therefore gets a new epoch at its first layout request, unless the previous
     * writer left all replicas complete. A reader gets a new epoch if the writer did not hand its
     * epoch over. No session continues in the epoch of an evicted writer.
     */

    /* A frozen chunk is or was in several files, and is never written. Its epochs belong to the
     * readers, whatever lease a session holds. A writer gets a copy. A chunk that is about to be
     * cloned also gets an epoch of readers, before it is frozen. */

    /** Seal timeout to pass to {@link #LayoutRules}. A seal takes several round trips. */
    public static final long SEAL_TIMEOUT_NS = 10_000_000_000L;

    private final long sealTimeoutNs;

    /**
     * @param sealTimeoutNs time after which an unfinished sealer is presumed lost when another
     *     session requests the chunk
     */
    public LayoutRules(long sealTimeoutNs) {
        this.sealTimeoutNs = sealTimeoutNs;
    }

    /**
     * One request for one chunk.
     *
     * @param session the requesting session
     * @param lease the session's lease on the file
     * @param before what the last writer handed over, or null
     * @param lastEviction last epoch that was allocated before the most recent eviction of a
     *     session
     * @param inSnapshot whether the position belongs to a snapshot, or is shared with one
     */
    public record Ask(
            SessionId session,
            LeaseState lease,
            RequestedChunk want,
            @Nullable WholeChunk before,
            long lastEviction,
            boolean inSnapshot) {
        /** Whether a writer of this position needs a copy of the chunk. */
        boolean isFrozen(ChunkRow row) {
            return inSnapshot || row.isFrozen();
        }

        /**
         * Whether only this position refers to the chunk, in which case a copy takes no additional
         * space.
         */
        boolean isOnlyReference(@Nullable ChunkRow row) {
            return row != null && row.references() == 1 && !inSnapshot;
        }

        boolean changes() {
            return want.use() == Use.CHANGE || want.write();
        }

        boolean isShared() {
            return want.use() == Use.SHARED;
        }

        boolean isDirect() {
            return lease.mode() == LeaseMode.DIRECT;
        }

        boolean isReader() {
            return lease.mode().covers(LeaseMode.READ);
        }

        boolean isWriter() {
            return lease.mode() == LeaseMode.WRITE;
        }
    }

    /** Whether the session gets a read-only layout, even if it holds WRITE. */
    static boolean asReader(ChunkRow row, Ask ask) {
        return (ask.isFrozen(row) && !(ask.changes() && ask.isWriter()))
                || ask.want().use() == Use.FREEZE
                || ask.want().use() == Use.READ_ONLY;
    }

    /**
     * Decides how to handle a request for a chunk.
     *
     * @param row the chunk, or null if there is none
     * @param sealing the chunk's seal in progress, or null
     * @param sealerLives whether the sealer's session is open and still holds a lease on the file
     */
    public LayoutDecision decide(
            @Nullable ChunkRow row,
            Ask ask,
            @Nullable Sealing sealing,
            boolean sealerLives,
            long nowNs) {
        if (ask.isShared()) {
            return decideShared(row, ask, sealing, sealerLives, nowNs);
        }
        if (!ask.isReader() || (ask.want().write() && !ask.isWriter())) {
            return LayoutDecision.NO_LEASE;
        }
        if (row == null) {
            return ask.want().write() ? LayoutDecision.CREATE : LayoutDecision.ABSENT;
        }
        if (ask.isFrozen(row) && ask.changes() && ask.isWriter()) {
            return isSettled(row)
                    ? LayoutDecision.COPY
                    : settle(row, ask, sealing, sealerLives, nowNs);
        }
        boolean current = ask.want().knownEpoch() == row.epoch();
        if (ask.want().newEpoch() && (current || ask.want().knownEpoch() == 0)) {
            return LayoutDecision.FRESH;
        }
        boolean reads = asReader(row, ask);
        boolean own = row.lastWriter() == ask.session().value();
        boolean readers = row.lastWriter() == 0;
        boolean fits = reads ? readers : own || (readers && !ask.isWriter());
        if (row.isShared()
                && !row.opened()
                && isSealedByAnother(row, ask, sealing, sealerLives, nowNs)) {
            // Otherwise a busy reader could end each SHARED epoch before it is OPEN.
            return LayoutDecision.WAIT;
        }
        if (row.opened() && row.exposed()) {
            // The last writer could use its capability to change what this session reads or clones.
            return LayoutDecision.FRESH;
        }
        if (!fits) {
            boolean goesOn = readers && !reads && mayTakeOver(row, ask);
            return goesOn ? LayoutDecision.TAKE_OVER : LayoutDecision.FRESH;
        }
        if (row.opened()) {
            boolean remembers = current || row.epoch() - ask.lease().since() > 0;
            return readers || remembers ? LayoutDecision.GO_ON : LayoutDecision.FRESH;
        }
        return whileSealing(row, ask, sealing, sealerLives, nowNs);
    }

    /**
     * Whether the next writer needs a new epoch after this reply. There are three cases: the
     * capability of an unprivileged session must not read bytes written later, the commit of a pack
     * relies on the epoch that its packer has read, and the reader of a snapshot keeps its layout
     * after the snapshot is deleted.
     */
    protected boolean endsWrites(Ask ask, SessionPrivileges privileges) {
        return privileges.isUnprivileged()
                || ask.want().use() == Use.FREEZE
                || ask.want().inode().isInSnapshot();
    }

    /**
     * Decides for an erasure-coded (packed) chunk, which has no epochs and is permanently frozen.
     */
    public LayoutDecision decidePacked(Ask ask) {
        boolean leased = ask.isShared() || (ask.changes() ? ask.isWriter() : ask.isReader());
        if (!leased) {
            return LayoutDecision.NO_LEASE;
        }
        return ask.changes() ? LayoutDecision.OVERLAY : LayoutDecision.PACKED;
    }

    /**
     * Decides for a shared device or a DIRECT lease, where all hosts join one SHARED epoch (R8). No
     * later epoch tells a host that an absent or frozen chunk was replaced, so a reply about such a
     * chunk is valid for one read only.
     */
    private LayoutDecision decideShared(
            @Nullable ChunkRow row,
            Ask ask,
            @Nullable Sealing sealing,
            boolean sealerLives,
            long nowNs) {
        if (row == null) {
            return ask.want().write() ? LayoutDecision.CREATE : LayoutDecision.ABSENT;
        }
        boolean ended = ask.want().newEpoch() && ask.want().knownEpoch() == row.epoch();
        if (ask.isFrozen(row) && !isSettled(row)) {
            return settle(row, ask, sealing, sealerLives, nowNs);
        }
        if (ask.isFrozen(row)) {
            return ask.changes() || ended || !row.opened()
                    ? LayoutDecision.COPY
                    : LayoutDecision.GO_ON;
        }
        // A session that has lost a DIRECT lease may still write in the epochs of that lease.
        boolean isOfEarlierLease = ask.isDirect() && row.epoch() - ask.lease().since() <= 0;
        if (ended || !row.isShared() || isOfEarlierLease) {
            return LayoutDecision.FRESH;
        }
        return row.opened()
                ? LayoutDecision.GO_ON
                : whileSealing(row, ask, sealing, sealerLives, nowNs);
    }

    /** Whether the contents of a chunk are final, so that it may be copied. */
    protected boolean isSettled(ChunkRow row) {
        return row.isFrozen() || (row.isFreezable() && !row.exposed());
    }

    private LayoutDecision settle(
            ChunkRow row, Ask ask, @Nullable Sealing sealing, boolean sealerLives, long nowNs) {
        boolean waits =
                !row.opened()
                        && row.lastWriter() == 0
                        && isSealedByAnother(row, ask, sealing, sealerLives, nowNs);
        return waits ? LayoutDecision.WAIT : LayoutDecision.SETTLE;
    }

    private boolean isSealedByAnother(
            ChunkRow row, Ask ask, @Nullable Sealing sealing, boolean sealerLives, long nowNs) {
        return whileSealing(row, ask, sealing, sealerLives, nowNs) == LayoutDecision.WAIT;
    }

    /**
     * Whether all leases of other sessions on the file must be recalled first. Their holders cache
     * data, or are taking a snapshot, and would not notice the writes of a SHARED epoch. A DIRECT
     * lease excludes such holders already.
     */
    public boolean needsRecall(Ask ask, LayoutDecision decision) {
        return ask.isShared()
                && !ask.isDirect()
                && (decision.makesChunk() || decision == LayoutDecision.FRESH);
    }

    /**
     * Whether the next writer may continue in the epoch of the previous one (R2). An evicted
     * session may not know that it has lost its lease. If it still reads in this epoch, only a new
     * epoch stops it.
     */
    protected boolean mayTakeOver(ChunkRow row, Ask ask) {
        WholeChunk before = ask.before();
        return before != null
                && before.epoch() == row.epoch()
                && row.isFreezable()
                && row.epoch() - ask.lastEviction() > 0
                && !row.exposed();
    }

    protected LayoutDecision whileSealing(
            ChunkRow row, Ask ask, @Nullable Sealing sealing, boolean sealerLives, long nowNs) {
        if (sealing == null || sealing.epoch() != row.epoch()) {
            return LayoutDecision.FRESH;
        }
        if (sealing.sealer().equals(ask.session())) {
            // A sealer that lost its state would seal the same epoch with other contents (R3).
            boolean goesOn = ask.want().knownEpoch() == row.epoch();
            return goesOn ? LayoutDecision.CONTINUE_SEAL : LayoutDecision.FRESH;
        }
        boolean lost = !sealerLives || isOverdue(sealing, nowNs);
        return lost ? LayoutDecision.FRESH : LayoutDecision.WAIT;
    }

    /**
     * Whether a seal has timed out. The timeout doubles after each timed-out seal, at most twice,
     * because hosts would otherwise abort each other's slow seals indefinitely.
     */
    final boolean isOverdue(Sealing sealing, long nowNs) {
        return nowNs - sealing.sinceNs() >= sealTimeoutNs << Math.min(2, sealing.timeouts());
    }
}
