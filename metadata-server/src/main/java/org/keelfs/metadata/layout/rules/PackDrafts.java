package org.keelfs.metadata.layout.rules;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SessionId;

/**
 * Tracks the erasure-coded chunks (packs) that are being written. Their fragments have no rows yet,
 * and a node's report must not cause them to be deleted. Only a pack with a draft here can be
 * committed. Drafts do not survive a server restart. Confined to its driver.
 */
public class PackDrafts {
    /** Maximum number of drafts per session. One more draft discards the oldest. */
    private static final int SESSION_MAX = 16;

    private final Map<SessionId, Map<ChunkPosition, PackDraft>> open = new LinkedHashMap<>();
    private final Set<ChunkId> fragments = new LinkedHashSet<>();

    /** Adds a draft. Returns the drafts that it displaces, whose fragments are now garbage. */
    public List<PackDraft> add(PackDraft draft) {
        Map<ChunkPosition, PackDraft> own =
                open.computeIfAbsent(draft.session(), _ -> new LinkedHashMap<>());
        PackDraft ended = own.remove(draft.at());
        if (ended == null && own.size() >= SESSION_MAX) {
            ended = own.remove(own.keySet().iterator().next());
        }
        own.put(draft.at(), draft);
        draft.newFragments().forEach(fragment -> fragments.add(fragment.id()));
        List<PackDraft> all = ended == null ? List.of() : List.of(ended);
        all.forEach(this::onEnded);
        return all;
    }

    /** The open draft of this pack, or null. */
    public @Nullable PackDraft find(SessionId session, ChunkPosition at, long pack) {
        Map<ChunkPosition, PackDraft> own = open.get(session);
        return own != null && own.get(at) instanceof PackDraft draft && draft.pack().id() == pack
                ? draft
                : null;
    }

    /**
     * Signals that the commit of an open draft is being logged. Nothing else can discard the draft
     * now, and its fragments stay protected until {@link #onEnded}.
     */
    public void onCommitting(PackDraft draft) {
        Objects.requireNonNull(open.get(draft.session())).remove(draft.at());
    }

    /** Stops protecting the draft's fragments, once the tables contain them or never will. */
    public void onEnded(PackDraft draft) {
        draft.newFragments().forEach(fragment -> fragments.remove(fragment.id()));
    }

    /** Discards the drafts of sessions that are no longer open, and returns them. */
    public List<PackDraft> endWithout(Predicate<SessionId> isOpen) {
        var ended = new ArrayList<PackDraft>();
        for (SessionId session : List.copyOf(open.keySet())) {
            if (!isOpen.test(session)) {
                ended.addAll(Objects.requireNonNull(open.remove(session)).values());
            }
        }
        ended.forEach(this::onEnded);
        return ended;
    }

    /** Whether this is a fragment that may still get a row. */
    public boolean isPending(ChunkId id) {
        return fragments.contains(id);
    }
}
