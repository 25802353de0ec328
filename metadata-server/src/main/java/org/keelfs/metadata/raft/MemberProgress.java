package org.keelfs.metadata.raft;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer;
import org.keelfs.base.AtomicFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects a member that runs on an older copy of its directory. Such a member has forgotten entries
 * that it confirmed, and could help elect a leader that lacks them. Each member therefore remembers
 * how far the others have committed, and tells them with each message. Thread-safe.
 */
final class MemberProgress {
    private static final Logger LOG = LoggerFactory.getLogger(MemberProgress.class);

    private static final Pattern LINE = Pattern.compile("(?m)^(\\S+) ([0-9]{1,18})$");

    private final RaftMember.Setup setup;
    private final RaftServer.Division division;

    /** What earlier starts of this server knew, by Raft id. */
    private final Map<String, Long> stored;

    private final long indexAtStart;

    /** Must be created before the member handles any message. */
    MemberProgress(RaftMember.Setup setup, RaftServer.Division division) throws IOException {
        this.setup = setup;
        this.division = division;
        this.indexAtStart = Math.max(0, division.getRaftLog().getNextIndex() - 1);
        String text =
                Files.exists(file()) ? Files.readString(file(), StandardCharsets.ISO_8859_1) : "";
        this.stored =
                LINE.matcher(text)
                        .results()
                        .collect(
                                Collectors.toMap(
                                        line -> line.group(1),
                                        line -> Long.parseLong(line.group(2)),
                                        Math::min));
    }

    private Path file() {
        return MemberFile.directory(setup.dataDir()).resolve("progress");
    }

    private static Path marker(RaftMember.Setup setup) {
        return MemberFile.directory(setup.dataDir()).resolve("older-copy");
    }

    /** Refuses a directory that was once found to be an older copy. */
    static void requireNotRefused(RaftMember.Setup setup) throws IOException {
        if (Files.exists(marker(setup))) {
            throw olderCopy(setup);
        }
    }

    private static IOException olderCopy(RaftMember.Setup setup) {
        return RaftLogCheck.damaged(
                setup, "it is an older copy, and lacks entries that this server has confirmed");
    }

    /** The highest index that a member is known to have committed, and so to have on its disk. */
    long of(String id) {
        long index = stored.getOrDefault(id, 0L);
        for (CommitInfoProto info : division.getCommitInfos()) {
            if (info.getServer().getId().toStringUtf8().equals(id)) {
                index = Math.max(index, info.getCommitIndex());
            }
        }
        return index;
    }

    /** Ends this server if another member knows of an entry that its log lacks. */
    void requireOwn(long knownIndex) throws IOException {
        if (knownIndex > Math.max(indexAtStart, division.getRaftLog().getLastCommittedIndex())) {
            write(marker(setup), "");
            IOException refusal = olderCopy(setup);
            setup.onFatal().accept(refusal);
            throw refusal;
        }
    }

    /** Keeps what is known for the next start. */
    void store() {
        var text = new StringBuilder();
        for (RaftPeer peer : division.getRaftConf().getAllPeers()) {
            text.append(peer.getId()).append(' ').append(of(peer.getId().toString())).append('\n');
        }
        write(file(), text.toString());
    }

    private synchronized void write(Path file, String text) {
        try {
            AtomicFile.write(file, text.getBytes(StandardCharsets.UTF_8), "rw-------");
        } catch (IOException e) {
            LOG.info("{} is not written: {}", file, e.toString());
        }
    }
}
