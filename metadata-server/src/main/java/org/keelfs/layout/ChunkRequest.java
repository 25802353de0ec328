package org.keelfs.layout;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.SessionId;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;

/**
 * A session's request for some chunks, and the answers so far. The layout table owns the request. A
 * driver adds the caller that gets the answers.
 */
public class ChunkRequest {
    final SessionId session;
    final int volume;
    final List<ChunkWant> wants;
    final @Nullable ChunkAnswer[] answers;

    /** Changes to be recorded, by the want that needs them. */
    final TreeMap<Integer, Pending> pending = new TreeMap<>();

    int attempts;

    /**
     * A change that comes before the answer.
     *
     * @param hint for the seal of a fresh epoch
     * @param before for a writer that takes an epoch over
     */
    record Pending(ChunkChange change, @Nullable Hint hint, @Nullable WholeChunk before) {}

    /**
     * @param volume that the session mounts
     */
    public ChunkRequest(SessionId session, int volume, List<ChunkWant> wants) {
        this.session = session;
        this.volume = volume;
        this.wants = wants;
        this.answers = new ChunkAnswer[wants.size()];
    }

    public final SessionId session() {
        return session;
    }

    /** The changes that the driver must record now. */
    public final List<ChunkChange> changes() {
        return pending.values().stream().map(Pending::change).toList();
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
}
