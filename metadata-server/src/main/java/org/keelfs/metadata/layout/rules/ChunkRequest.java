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
import org.keelfs.model.SessionRights;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/**
 * A session's request for some chunks, and the answers so far. The layout table owns the request. A
 * driver adds the caller that gets the answers.
 */
public class ChunkRequest {
    final SessionId session;
    final int volume;
    final SessionRights rights;
    final List<ChunkWant> wants;
    final @Nullable ChunkAnswer[] answers;

    /** Changes to be recorded, by the want that needs them. */
    final TreeMap<Integer, Pending> pending = new TreeMap<>();

    int attempts;

    /** Chunks in a fresh epoch of readers, which the server seals before they are copied. */
    final List<ChunkAnswer> unsettled = new ArrayList<>();

    /** Files that need a recall before a SHARED epoch is drawn. */
    final Set<InodeId> toRecall = new LinkedHashSet<>();

    /** Files on which no other session has a lease, or gets one before the answer. */
    final Set<InodeId> recalled = new LinkedHashSet<>();

    /**
     * A change that comes before the answer.
     *
     * @param hint for the seal of a fresh epoch
     * @param before for a writer that takes an epoch over
     * @param settles the change draws an epoch that the server seals, and is no answer yet
     */
    record Pending(
            ChunkChange change, @Nullable Hint hint, @Nullable WholeChunk before, boolean settles) {
        Pending(ChunkChange change, @Nullable Hint hint, @Nullable WholeChunk before) {
            this(change, hint, before, false);
        }
    }

    /** A request of a session with the role root. */
    public ChunkRequest(SessionId session, int volume, List<ChunkWant> wants) {
        this(session, volume, SessionRights.ROOT, wants);
    }

    /**
     * @param volume that the session mounts
     */
    public ChunkRequest(
            SessionId session, int volume, SessionRights rights, List<ChunkWant> wants) {
        this.rights = rights;
        this.session = session;
        this.volume = volume;
        this.wants = wants;
        this.answers = new ChunkAnswer[wants.size()];
    }

    public final SessionId session() {
        return session;
    }

    /**
     * Whether the session may seal the chunk itself. A sealer decides the contents, so the server
     * seals for the others.
     */
    public final boolean maySeal(ChunkRow row) {
        return !rights.isLimited() || row.lastWriter() == session.value();
    }

    /** The changes that the driver must record now. */
    public final List<ChunkChange> changes() {
        return pending.values().stream().map(Pending::change).toList();
    }

    /** What the driver must ask of the lease table now. */
    public final List<LeaseNeed> needs() {
        return toRecall.stream().map(LeaseNeed::clear).toList();
    }

    /** The {@link #needs} are met. The driver keeps them so until it has answered. */
    public final void onRecalled() {
        recalled.addAll(toRecall);
        toRecall.clear();
    }

    /** One for each want, in their order. */
    public final List<ChunkAnswer> answers() {
        var all = new ArrayList<ChunkAnswer>(answers.length);
        for (ChunkAnswer answer : answers) {
            Invariant.check(answer != null, "a request of %s has all its answers", session);
            all.add(answer);
        }
        return all;
    }

    /** The chunks that the driver must seal now, and record OPEN. */
    public final List<ChunkAnswer> unsettled() {
        return List.copyOf(unsettled);
    }

    /** The seals of {@link #unsettled} have ended. After a failure the session has to ask again. */
    public final void onSettled(boolean succeeded) {
        unsettled.clear();
        attempts = succeeded ? attempts : LayoutTable.ATTEMPTS_MAX;
    }
}
