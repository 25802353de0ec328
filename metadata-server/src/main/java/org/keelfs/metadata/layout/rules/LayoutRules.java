package org.keelfs.metadata.layout.rules;

import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.ChunkWant.Use;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionRights;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/** When an epoch goes on and when a fresh one is drawn (rules R2 and R3). Pure. */
public class LayoutRules {
    /* An epoch belongs to one writer or to the readers. A writer's epoch names its session
     * (lastWriter). The session may go on in the epoch while it knows which runs the replicas
     * missed. It knows this if it has held the lease since the epoch was drawn, or if it says so
     * (known_epoch). An epoch of readers (lastWriter 0) takes no writes. All readers share it until
     * a writer comes, also across leases and restarts.
     *
     * So a new writer draws a fresh epoch at its first layout request, unless the last writer left
     * all replicas whole. A reader draws a fresh epoch if the writer did not hand its epoch over.
     * No session goes on in the epoch of an evicted writer. */

    /* A frozen chunk is or was in several files, and is never written. Its epochs belong to the
     * readers, whatever lease a session holds. A writer gets a copy. A chunk that is about to be
     * cloned also gets an epoch of readers, before it is frozen. */

    /** For {@link #LayoutRules}: a seal takes some round trips. */
    public static final long SEAL_TIMEOUT_NS = 10_000_000_000L;

    private final long sealTimeoutNs;

    /**
     * @param sealTimeoutNs a sealer that has not finished after this is taken for lost when another
     *     session asks
     */
    public LayoutRules(long sealTimeoutNs) {
        this.sealTimeoutNs = sealTimeoutNs;
    }

    /**
     * One request for one chunk.
     *
     * @param session the session that asks
     * @param lease the session's lease on the file
     * @param before what the last writer handed over, or null
     * @param lastEviction last epoch that was drawn before the last eviction of a session
     * @param inSnapshot whether the position belongs to a snapshot, or is shared with one
     */
    public record Ask(
            SessionId session,
            LeaseState lease,
            ChunkWant want,
            @Nullable WholeChunk before,
            long lastEviction,
            boolean inSnapshot) {
        /** Whether a writer of this position needs a copy of the chunk. */
        boolean isFrozen(ChunkRow row) {
            return inSnapshot || row.isFrozen();
        }

        /** Whether only this position has the chunk. Its copy then takes no further space. */
        boolean isOnlyReference(@Nullable ChunkRow row) {
            return row != null && row.references() == 1 && !inSnapshot;
        }

        boolean changes() {
            return want.use() == Use.CHANGE || want.write();
        }

        boolean isShared() {
            return want.use() == Use.SHARED;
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
     * Decides.
     *
     * @param row the chunk, or null where there is none
     * @param sealing its seal under way, or null
     * @param sealerLives whether that sealer is open and still holds a lease on the file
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
        if (ask.lease().mode() == LeaseMode.NONE || (ask.want().write() && !ask.isWriter())) {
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
     * Whether the next writer needs a fresh epoch after this answer. The capability of a limited
     * session must read no later bytes. The commit of a pack relies on the epoch that its packer
     * has read. The reader of a snapshot keeps its layout after the deletion of the snapshot.
     */
    protected boolean endsWrites(Ask ask, SessionRights rights) {
        return rights.isLimited()
                || ask.want().use() == Use.FREEZE
                || ask.want().inode().isInSnapshot();
    }

    /** Decides for a packed chunk. It has no epochs, and is frozen for ever. */
    public LayoutDecision decidePacked(Ask ask) {
        boolean leased =
                ask.isShared()
                        || (ask.changes() ? ask.isWriter() : ask.lease().mode() != LeaseMode.NONE);
        if (!leased) {
            return LayoutDecision.NO_LEASE;
        }
        return ask.changes() ? LayoutDecision.OVERLAY : LayoutDecision.PACKED;
    }

    /**
     * R8: all hosts of a shared device join one SHARED epoch. No later epoch tells a host that an
     * absent or frozen chunk was replaced, so such an answer is good for one read only.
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
        if (ended || !row.isShared()) {
            return LayoutDecision.FRESH;
        }
        return row.opened()
                ? LayoutDecision.GO_ON
                : whileSealing(row, ask, sealing, sealerLives, nowNs);
    }

    /** Whether the contents of a chunk are decided, so that it may be copied. */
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
     * bytes, or take a snapshot, and would not notice the writes of a SHARED epoch.
     */
    public boolean needsRecall(Ask ask, LayoutDecision decision) {
        return ask.isShared() && (decision.makesChunk() || decision == LayoutDecision.FRESH);
    }

    /**
     * Whether the next writer may go on in the epoch of the last one (R2). An evicted session may
     * not know that its lease is gone. If it still reads in this epoch, only a fresh one stops it.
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
     * The timeout doubles, twice at most. Otherwise hosts would end each other's long seals for
     * ever.
     */
    final boolean isOverdue(Sealing sealing, long nowNs) {
        return nowNs - sealing.sinceNs() >= sealTimeoutNs << Math.min(2, sealing.timeouts());
    }
}
