package org.keelfs.metadata.raft;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.keelfs.base.AtomicFile;

/** Makes sure that the Raft log on disk is durable and complete, before Ratis starts on it. */
final class RaftLogCheck {
    private RaftLogCheck() {}

    /**
     * After a kill, the last entries may be only in the page cache. Ratis reads them from there,
     * and confirms them to the leader without a sync. If a sync has failed, Linux even regards
     * their pages as written, so the open segment is written again. A segment is closed only after
     * a successful sync.
     */
    static void sync(Path storage) throws IOException {
        for (Path file : RaftSnapshot.children(storage.resolve("current"))) {
            if (LogSegmentPath.matchLogSegment(file) != null) {
                if (file.getFileName().toString().startsWith("log_inprogress_")) {
                    // In place: a crash in between changes no byte.
                    Files.write(file, Files.readAllBytes(file), StandardOpenOption.WRITE);
                }
                AtomicFile.fsync(file);
            }
        }
    }

    /**
     * Refuses to start with an incomplete log, because a member that has lost confirmed entries
     * could elect a leader that lacks them too.
     */
    static void requireWhole(RaftMember.Setup setup, MemberFile file, Path storage, long position)
            throws IOException {
        if (file.stage() == MemberFile.Stage.FOUNDING) {
            return;
        }
        RaftSnapshot snapshot = RaftSnapshot.latest(storage);
        if (snapshot == null && file.stage() == MemberFile.Stage.MEMBER) {
            throw damaged(setup, "its snapshot is missing");
        }
        long last = RaftSalvage.lastPosition(storage, snapshot);
        if (last < position) {
            throw damaged(
                    setup,
                    "it ends at record %d, but the database has %d".formatted(last, position));
        }
    }

    static IOException damaged(RaftMember.Setup setup, String how) {
        return new IOException(
                "the Raft log in %s is damaged (%s). If the other metadata servers run: `keelfs metadata remove %s`, move %s away, and start this server again"
                        .formatted(
                                MemberFile.directory(setup.dataDir()),
                                how,
                                setup.self().getName(),
                                setup.dataDir()));
    }
}
