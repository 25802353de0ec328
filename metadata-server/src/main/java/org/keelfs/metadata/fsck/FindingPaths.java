package org.keelfs.metadata.fsck;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditPaths;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Packs;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Finds the paths of inodes, as VOLUME:/DIRECTORY/NAME. A file does not know its directories, so
 * all names are read once. A file with several names gets one of them.
 */
final class FindingPaths {
    /** Directories above a file that a path shows at most. A loop of directories ends there. */
    private static final int DEPTH_MAX = 256;

    private final Tables tables;
    private final TableCheck.Steps steps;
    private final boolean wantsPacks;
    private final Map<InodeId, InodeName> links = new HashMap<>();

    /** The files of packs, and of chunks that were cloned or that left their first file. */
    private final Map<ChunkId, Set<InodeId>> files = new HashMap<>();

    /** One name of an inode. */
    private record InodeName(InodeId directory, String name) {}

    /** Searches the paths of these findings. */
    FindingPaths(Tables tables, Collection<Finding> findings, TableCheck.Steps steps) {
        this.tables = tables;
        this.steps = steps;
        Set<InodeId> wanted = new HashSet<>();
        for (Finding finding : findings) {
            ChunkId chunk = finding.chunk();
            if (chunk != null && !isOnlyAtItsPosition(chunk)) {
                files.put(chunk, new TreeSet<>());
            }
            if (finding.inode() != null) {
                wanted.add(finding.inode());
            }
        }
        this.wantsPacks =
                files.keySet().stream().anyMatch(id -> tables.packs().pack(id.value()) != null);
        if (!files.isEmpty()) {
            forEachInode(this::searchChunks);
            files.values().forEach(wanted::addAll);
            searchSnapshots();
        }
        if (!wanted.isEmpty()) {
            forEachInode(row -> searchNames(row, wanted));
        }
    }

    private boolean isOnlyAtItsPosition(ChunkId chunk) {
        ChunkRow row = tables.chunk(chunk);
        return row != null
                && row.references() == 1
                && chunk.equals(tables.chunkAt(row.inode(), row.index()));
    }

    private void forEachInode(Consumer<InodeRow> action) {
        var _ = TableCheck.forEachInode(tables, _ -> steps.onRows(0), action);
    }

    private void searchChunks(InodeRow file) {
        for (List<ChunkMapEntry> entries : TableCheck.chunkMap(tables, file.id())) {
            for (ChunkMapEntry entry : entries) {
                note(entry.chunk(), file);
                if (wantsPacks) {
                    note(new ChunkId(Packs.at(tables, file.id(), entry.index())), file);
                }
            }
        }
    }

    /**
     * A layer holds a chunk for its snapshot, and for older ones. The first and the last of these
     * are named.
     */
    private void searchSnapshots() {
        for (SnapshotRow layer : tables.snapshots().all()) {
            List<SnapshotRow> upToLayer =
                    tables.snapshots().of(layer.volume()).stream()
                            .filter(each -> each.number() <= layer.number())
                            .toList();
            tables.snapshots()
                    .forEachSavedChunk(
                            layer,
                            (file, entry) -> {
                                steps.onRows(0);
                                noteOld(entry.chunk(), file, entry, upToLayer);
                                if (wantsPacks) {
                                    noteOld(
                                            new ChunkId(Packs.of(tables, entry.chunk())),
                                            file,
                                            entry,
                                            upToLayer);
                                }
                            });
        }
    }

    private void noteOld(
            ChunkId id, InodeId file, ChunkMapEntry entry, List<SnapshotRow> snapshots) {
        Set<InodeId> found = files.get(id);
        if (found == null) {
            return;
        }
        for (List<SnapshotRow> order : List.of(snapshots, snapshots.reversed())) {
            order.stream()
                    .map(each -> file.inSnapshot(each.number()))
                    .filter(old -> entry.chunk().equals(tables.chunkAt(old, entry.index())))
                    .findFirst()
                    .ifPresent(found::add);
        }
    }

    private void note(ChunkId id, InodeRow file) {
        Set<InodeId> found = files.get(id);
        if (found != null) {
            found.add(file.id());
        }
    }

    private void searchNames(InodeRow directory, Set<InodeId> wanted) {
        if (directory.isDirectory()) {
            TableCheck.forEachEntry(
                    tables,
                    directory.id(),
                    entry -> {
                        if (wanted.contains(entry.inode())) {
                            links.put(
                                    entry.inode(),
                                    new InodeName(directory.id(), entry.name().toString()));
                        }
                    });
        }
    }

    /** The paths of a finding, with commas. Empty for a finding about the tables as a whole. */
    String of(Finding finding) {
        ChunkId chunk = finding.chunk();
        Set<InodeId> found = chunk == null ? null : files.get(chunk);
        if (found == null || found.isEmpty()) {
            return finding.inode() == null ? "" : of(finding.inode());
        }
        // The report cuts the beginning of a long text, so live files come last.
        return found.stream()
                .sorted(Comparator.comparing(inode -> !inode.isInSnapshot()))
                .map(this::of)
                .collect(Collectors.joining(", "));
    }

    private String of(InodeId inode) {
        if (inode.isInSnapshot() && tables.inode(inode) instanceof InodeRow old) {
            return new AuditPaths(tables, old.volume()).of(inode);
        }
        var path = new StringBuilder();
        InodeId at = inode;
        for (int depth = 0; depth < DEPTH_MAX; depth++) {
            InodeRow row = tables.inode(at);
            VolumeRow volume = row == null ? null : tables.volume(row.volume());
            if (volume != null && volume.root().equals(at)) {
                return volume.name() + ":" + (path.isEmpty() ? "/" : path);
            }
            InodeName link = links.computeIfAbsent(at, directory -> nameOf(directory, row));
            if (link == null) {
                return at + path.toString();
            }
            path.insert(0, "/" + link.name());
            at = link.directory();
        }
        return "..." + path;
    }

    /** Directories know where they are. Null for other inodes, and without a name there. */
    private @Nullable InodeName nameOf(InodeId inode, @Nullable InodeRow row) {
        if (row == null || !row.isDirectory()) {
            return null;
        }
        InodeName[] found = {null};
        TableCheck.forEachEntry(
                tables,
                row.parent(),
                entry -> {
                    if (entry.inode().equals(inode)) {
                        found[0] = new InodeName(row.parent(), entry.name().toString());
                    }
                });
        return found[0];
    }
}
