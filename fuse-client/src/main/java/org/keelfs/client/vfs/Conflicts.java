package org.keelfs.client.vfs;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.Function;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.ConflictsValue;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;

/**
 * Records the files for which this mount has recently lost pending changes or locks, so that {@code
 * keelfs status} can show them. Thread-safe.
 */
public final class Conflicts {
    /** Conflicts are reported for this long after the last one. */
    private static final long REPORTED_MS = 86_400_000;

    private static final int INODES_MAX = 50_000;

    /** The limits of ConflictsValue. */
    private static final int PATHS_MAX = 3;

    private static final String PATH_FORMAT = "%.250s";

    private final SequencedSet<InodeId> inodes = new LinkedHashSet<>();
    private long lastMs;

    /** A file has lost changes or locks. */
    public synchronized void add(InodeId inode) {
        inodes.addFirst(inode);
        if (inodes.size() > INODES_MAX) {
            inodes.removeLast();
        }
        lastMs = System.currentTimeMillis();
    }

    public synchronized List<InodeId> all() {
        return List.copyOf(inodes);
    }

    /** Adds the conflicts to what a successor gets. */
    public synchronized void describe(ReleasedSession.Builder session) {
        inodes.forEach(inode -> session.addConflicts(inode.value()));
        session.setLastConflictMs(lastMs);
    }

    synchronized void inherit(ReleasedSession session) {
        session.getConflictsList().forEach(inode -> inodes.add(new InodeId(inode)));
        lastMs = session.getLastConflictMs();
    }

    /**
     * @param paths returns the name of an inode for the report to the metadata server
     */
    public synchronized ConflictsValue report(Function<InodeId, String> paths) {
        if (System.currentTimeMillis() - lastMs > REPORTED_MS) {
            inodes.clear();
        }
        return ConflictsValue.newBuilder()
                .setCount(inodes.size())
                .setLastMs(lastMs)
                .addAllPaths(
                        inodes.stream()
                                .limit(PATHS_MAX)
                                .map(paths)
                                .map(PATH_FORMAT::formatted)
                                .toList())
                .build();
    }
}
