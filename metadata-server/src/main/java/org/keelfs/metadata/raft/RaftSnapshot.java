package org.keelfs.metadata.raft;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FileTrees;

/**
 * A RocksDB checkpoint in Ratis' directory for snapshots. Its name is TERM_INDEX_POSITION.
 *
 * @param last the last entry in the checkpoint
 * @param position of the last record in the checkpoint
 */
record RaftSnapshot(TermIndex last, long position, List<Path> files) implements SnapshotInfo {
    private static final Pattern NAME =
            Pattern.compile("([0-9]{1,18})_([0-9]{1,18})_([0-9]{1,18})");

    /**
     * @param storage Ratis' directory of the group
     */
    static Path directory(Path storage) {
        return storage.resolve("sm");
    }

    /** The latest snapshot, or null. */
    static @Nullable RaftSnapshot latest(Path storage) throws IOException {
        RaftSnapshot latest = null;
        for (Path each : children(directory(storage))) {
            Matcher name = NAME.matcher(String.valueOf(each.getFileName()));
            if (name.matches()
                    && (latest == null || Long.parseLong(name.group(2)) > latest.getIndex())) {
                var last =
                        TermIndex.valueOf(
                                Long.parseLong(name.group(1)), Long.parseLong(name.group(2)));
                // Ratis stores a digest beside each file that it has received.
                List<Path> files =
                        children(each).stream()
                                .filter(file -> !file.toString().endsWith(".md5"))
                                .toList();
                latest = new RaftSnapshot(last, Long.parseLong(name.group(3)), files);
            }
        }
        return latest;
    }

    /** Takes a snapshot, and deletes the older ones. No entry is applied during this call. */
    static void take(Path storage, CommittedStore store, TermIndex last) throws IOException {
        Path partial = directory(storage).resolve("partial");
        Path whole =
                partial.resolveSibling(
                        last.getTerm() + "_" + last.getIndex() + "_" + store.position());
        FileTrees.delete(partial);
        store.checkpoint(partial);
        Files.move(partial, whole, StandardCopyOption.ATOMIC_MOVE);
        AtomicFile.fsync(directory(storage));
        // The log is purged next. Ratis has not synced the name of its file with the members.
        AtomicFile.fsync(storage.resolve("current"));
        for (Path each : children(directory(storage))) {
            if (!each.equals(whole)) {
                FileTrees.delete(each);
            }
        }
    }

    /** The content of a directory, sorted. Empty without the directory. */
    static List<Path> children(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> all = Files.list(directory)) {
            return all.sorted().toList();
        }
    }

    /** Deletes the snapshots that did not arrive whole. */
    static void deleteIncomplete(Path storage) throws IOException {
        FileTrees.delete(storage.resolve("tmp"));
    }

    @Override
    public TermIndex getTermIndex() {
        return last;
    }

    @Override
    public List<FileInfo> getFiles() {
        return files.stream().map(file -> new FileInfo(file, null)).toList();
    }
}
