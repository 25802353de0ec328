package org.keelfs.metadata.lease;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.EntryRow;

/**
 * Predicts which leases a mount will need next, so that they can be recalled in one batch. A mount
 * that waits for the leases of two files in one directory will most likely continue with the other
 * files there. Recalled together, these leases cost about as much as one. Confined to the service's
 * executor.
 */
public final class Neighbours {
    /** Files whose leases are recalled together. */
    private static final int FILES = 256;

    /** Waits for two files within this time are taken as the start of a directory walk. */
    private static final long TOGETHER_NS = 2_000_000_000L;

    /** Files and directories remembered; about 150 bytes each. */
    private static final int REMEMBERED_MAX = 10_000;

    private record DirectoryPosition(InodeId directory, long position) {}

    private record DirectoryWalk(SessionId session, InodeId directory, LeaseNeed.Kind kind) {}

    /**
     * The last wait of a walk.
     *
     * @param end position up to which the leases were recalled
     */
    private record Step(long position, long end, long atNs) {
        boolean isRecent(long nowNs) {
            return nowNs - atNs <= TOGETHER_NS;
        }
    }

    private final MetadataLog log;
    private final Map<InodeId, DirectoryPosition> positions = new Latest<>();
    private final Map<DirectoryWalk, Step> steps = new Latest<>();
    private final Map<SessionId, Step> walkers = new Latest<>();

    private static final class Latest<K, V> extends LinkedHashMap<K, V> {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
            return size() > REMEMBERED_MAX;
        }
    }

    public Neighbours(MetadataLog log) {
        this.log = log;
    }

    /** Notes that a mount has looked up or listed this directory entry. */
    public void onShown(InodeId directory, @Nullable EntryRow entry) {
        if (entry != null) {
            positions.put(entry.inode(), new DirectoryPosition(directory, entry.position()));
        }
    }

    /**
     * The directory in which a mount last saw this inode, or null if that is no longer remembered.
     */
    public @Nullable InodeId directoryOf(InodeId inode) {
        DirectoryPosition at = positions.get(inode);
        return at == null ? null : at.directory();
    }

    /** A mount waits for another mount's lease. Returns the leases that it will need next. */
    List<LeaseNeed> onWait(SessionId session, LeaseNeed need, long nowNs) {
        DirectoryPosition at = positions.get(need.inode());
        if (at == null) {
            return List.of();
        }
        long position = at.position();
        var walk = new DirectoryWalk(session, at.directory(), need.kind());
        Step before = steps.get(walk);
        if (before != null && !before.isRecent(nowNs)) {
            before = null;
        }
        // Repeated waits for the same file are no walk through the directory.
        boolean goesOn = before != null && position > Math.max(before.position(), before.end());
        List<EntryRow> next =
                goesOn ? log.read(t -> t.entriesAfter(at.directory(), position, FILES)) : List.of();
        long known = before == null ? 0 : before.end();
        long end = next.isEmpty() ? known : next.getLast().position();
        var step = new Step(position, end, nowNs);
        steps.put(walk, step);
        if (goesOn) {
            walkers.put(session, step);
        }
        LeaseNeed.Kind kind = before == null ? need.kind() : lastUse(walk, before);
        return next.stream().map(entry -> new LeaseNeed(entry.inode(), kind)).toList();
    }

    /**
     * Predicts the kind of need for the next files. A mount looks each file up before it changes or
     * removes it. If it changed or removed the previous file, it probably will do so with the next
     * ones.
     */
    private LeaseNeed.Kind lastUse(DirectoryWalk walk, Step lookedUp) {
        for (LeaseNeed.Kind kind : List.of(LeaseNeed.Kind.RECALL_OTHERS, LeaseNeed.Kind.WRITE)) {
            Step change = steps.get(new DirectoryWalk(walk.session(), walk.directory(), kind));
            if (change != null && change.position() == lookedUp.position()) {
                return kind;
            }
        }
        return walk.kind();
    }

    /** Whether the mount has recently been walking through files that another mount writes. */
    public boolean isWalking(SessionId session, long nowNs) {
        Step last = walkers.get(session);
        return last != null && last.isRecent(nowNs);
    }
}
