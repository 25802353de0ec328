package org.keelfs.metadata.layout.rules;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/**
 * A session's request for several chunks, together with the replies determined so far. A request
 * can need recalls, recorded changes and seals before it is complete, and this class carries its
 * state between those steps. The layout table owns the request; a driver adds the caller that
 * receives the replies.
 */
public class ChunkRequest {
    final SessionId session;
    final int volume;
    final SessionPrivileges privileges;
    final List<RequestedChunk> wants;
    final @Nullable ChunkResult[] answers;

    /** Changes to be recorded, keyed by the index of the {@link RequestedChunk} that needs them. */
    final TreeMap<Integer, Pending> pending = new TreeMap<>();

    int attempts;

    /** Chunks in a new readers' epoch, which the server seals before they are copied. */
    final List<ChunkResult> unsettled = new ArrayList<>();

    /** Files whose leases must be recalled before a SHARED epoch is allocated. */
    final Set<InodeId> toRecall = new LinkedHashSet<>();

    /** Files on which no other session has a lease, or will get one before the reply is sent. */
    final Set<InodeId> recalled = new LinkedHashSet<>();

    /**
     * A change that must be recorded before the reply is sent.
     *
     * @param hint used to seal a new epoch
     * @param before the previous writer's state, for a writer that takes over its epoch
     * @param settles whether the change allocates an epoch that the server must seal, so that its
     *     result is not yet the reply
     */
    record Pending(
            ChunkChange change, @Nullable Hint hint, @Nullable WholeChunk before, boolean settles) {
        Pending(ChunkChange change, @Nullable Hint hint, @Nullable WholeChunk before) {
            this(change, hint, before, false);
        }
    }

    /** A request of a session with the role root. */
    public ChunkRequest(SessionId session, int volume, List<RequestedChunk> wants) {
        this(session, volume, SessionPrivileges.ROOT, wants);
    }

    /**
     * @param volume the volume that the session has mounted
     */
    public ChunkRequest(
            SessionId session,
            int volume,
            SessionPrivileges privileges,
            List<RequestedChunk> wants) {
        this.privileges = privileges;
        this.session = session;
        this.volume = volume;
        this.wants = wants;
        this.answers = new ChunkResult[wants.size()];
    }

    public final SessionId session() {
        return session;
    }

    /**
     * Whether the session may seal the chunk itself. The sealer decides the chunk's contents, so
     * the server seals on behalf of an unprivileged session that is not the last writer.
     */
    public final boolean maySeal(ChunkRow row) {
        return !privileges.isUnprivileged() || row.lastWriter() == session.value();
    }

    /** The changes that the driver must record now. */
    public final List<ChunkChange> changes() {
        return pending.values().stream().map(Pending::change).toList();
    }

    /** What the driver must ask of the lease table now. */
    public final List<LeaseNeed> needs() {
        return toRecall.stream().map(LeaseNeed::clear).toList();
    }

    /** Signals that the {@link #needs} are met. The driver keeps them met until it has replied. */
    public final void onRecalled() {
        recalled.addAll(toRecall);
        toRecall.clear();
    }

    /** Returns one reply for each requested chunk, in request order. */
    public final List<ChunkResult> answers() {
        var all = new ArrayList<ChunkResult>(answers.length);
        for (ChunkResult answer : answers) {
            Invariant.check(answer != null, "a request of %s has all its answers", session);
            all.add(answer);
        }
        return all;
    }

    /** The chunks that the driver must seal now, and record OPEN. */
    public final List<ChunkResult> unsettled() {
        return List.copyOf(unsettled);
    }

    /**
     * Signals that the seals of {@link #unsettled} have finished. After a failure the session has
     * to repeat its request.
     */
    public final void onSettled(boolean succeeded) {
        unsettled.clear();
        attempts = succeeded ? attempts : LayoutTable.ATTEMPTS_MAX;
    }
}
