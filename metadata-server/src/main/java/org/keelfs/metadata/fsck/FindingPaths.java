package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditPaths;
import org.keelfs.metadata.namespace.ChunkWalk;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Packs;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Resolves the inodes of findings to paths of the form VOLUME:/DIRECTORY/NAME. A file does not
 * record its directories, so all directory entries are scanned once. For lost data, every hard link
 * of the affected files is listed, together with their snapshots.
 */
final class FindingPaths {
    /** Maximum number of ancestors shown in a path. This also terminates a cycle of directories. */
    private static final int DEPTH_MAX = 256;

    /** If more snapshots than this contain a chunk, only the first and the last are named. */
    private static final int SNAPSHOTS_MAX = 8;

    private final Tables tables;
    private final TableCheck.Steps steps;
    private final Map<InodeId, List<InodeName>> links = new HashMap<>();
    private final Map<Integer, List<SnapshotRow>> snapshots = new HashMap<>();

    /** The positions of chunks and packs. */
    private final Map<ChunkId, Set<Reference>> references = new HashMap<>();

    /**
     * @param chunk in the chunk map; for a pack, the chunk that uses it
     */
    private record Reference(int volume, ChunkPosition at, ChunkId chunk) {}

    /** One directory entry of an inode. */
    private record InodeName(InodeId directory, String name) {}

    /** Searches the paths of these findings. */
    FindingPaths(Tables tables, Collection<Finding> findings, TableCheck.Steps steps) {
        this.tables = tables;
        this.steps = steps;
        Set<InodeId> wanted = new HashSet<>();
        for (Finding finding : findings) {
            ChunkId chunk = finding.chunk();
            if (chunk != null && (finding.isLoss() || !isOnlyAtItsPosition(chunk))) {
                references.put(chunk, new LinkedHashSet<>());
            }
            if (finding.inode() != null) {
                wanted.add(finding.inode());
            }
        }
        if (!references.isEmpty()) {
            searchReferences();
            references
                    .values()
                    .forEach(found -> found.forEach(each -> wanted.add(each.at.inode())));
        }
        if (!wanted.isEmpty()) {
            var _ =
                    TableCheck.forEachInode(
                            tables, _ -> steps.onRows(0), row -> searchNames(row, wanted));
        }
    }

    private boolean isOnlyAtItsPosition(ChunkId chunk) {
        ChunkRow row = tables.chunk(chunk);
        return row != null
                && row.references() == 1
                && chunk.equals(tables.chunkAt(row.inode(), row.index()));
    }

    private void searchReferences() {
        boolean wantsPacks =
                references.keySet().stream()
                        .anyMatch(id -> tables.packs().pack(id.value()) != null);
        ChunkWalk.forEach(
                tables,
                _ -> true,
                () -> steps.onRows(0),
                (volume, at, chunk) -> {
                    for (ChunkId id :
                            wantsPacks
                                    ? List.of(chunk, new ChunkId(Packs.of(tables, chunk)))
                                    : List.of(chunk)) {
                        if (references.get(id) instanceof Set<Reference> found) {
                            found.add(new Reference(volume, at, chunk));
                        }
                    }
                });
    }

    private void searchNames(InodeRow directory, Set<InodeId> wanted) {
        if (directory.isDirectory()) {
            TableCheck.forEachEntry(
                    tables,
                    directory.id(),
                    entry -> {
                        if (wanted.contains(entry.inode())) {
                            links.computeIfAbsent(entry.inode(), _ -> new ArrayList<>())
                                    .add(new InodeName(directory.id(), entry.name().toString()));
                        }
                    });
        }
    }

    /**
     * The paths of a finding, those in snapshots first. Empty for a finding about the tables as a
     * whole.
     */
    List<String> of(Finding finding) {
        steps.onRows(0);
        Set<Reference> found = references.getOrDefault(finding.chunk(), Set.of());
        if (found.isEmpty()) {
            return finding.inode() instanceof InodeId inode ? List.of(pathOf(inode)) : List.of();
        }
        Set<String> paths = new LinkedHashSet<>();
        found.forEach(each -> paths.addAll(inSnapshots(each)));
        for (Reference each : found) {
            InodeId file = each.at.inode();
            if (each.chunk.equals(tables.chunkAt(file, each.at.index()))) {
                paths.add(pathOf(file));
                for (InodeName link :
                        finding.isLoss()
                                ? links.getOrDefault(file, List.of())
                                : List.<InodeName>of()) {
                    paths.add(pathOf(link.directory(), "/" + link.name()));
                }
            }
        }
        return paths.isEmpty()
                ? List.of("(deleted, and held by a backup or about to go)")
                : List.copyOf(paths);
    }

    private List<String> inSnapshots(Reference reference) {
        List<InodeId> old =
                snapshots.computeIfAbsent(reference.volume, tables.snapshots()::of).stream()
                        .map(row -> reference.at.inode().inSnapshot(row.number()))
                        .filter(
                                file ->
                                        reference.chunk.equals(
                                                tables.chunkAt(file, reference.at.index())))
                        .toList();
        var paths = new AuditPaths(tables, reference.volume);
        return old.size() <= SNAPSHOTS_MAX
                ? old.stream().map(paths::of).toList()
                : List.of(
                        "%s to %s (%d snapshots)"
                                .formatted(
                                        paths.of(old.getFirst()),
                                        paths.of(old.getLast()),
                                        old.size()));
    }

    private String pathOf(InodeId inode) {
        return inode.isInSnapshot() && tables.inode(inode) instanceof InodeRow old
                ? new AuditPaths(tables, old.volume()).of(inode)
                : pathOf(inode, "");
    }

    private String pathOf(InodeId inode, String below) {
        var path = new StringBuilder(below);
        InodeId at = inode;
        for (int depth = 0; depth < DEPTH_MAX; depth++) {
            InodeRow row = tables.inode(at);
            VolumeRow volume = row == null ? null : tables.volume(row.volume());
            if (volume != null && volume.root().equals(at)) {
                return volume.name() + ":" + (path.isEmpty() ? "/" : path);
            }
            List<InodeName> names =
                    links.computeIfAbsent(
                            at, directory -> Stream.ofNullable(nameOf(directory, row)).toList());
            if (names.isEmpty()) {
                return at + path.toString();
            }
            path.insert(0, "/" + names.getLast().name());
            at = names.getLast().directory();
        }
        return "..." + path;
    }

    /**
     * Finds a directory's entry through its parent pointer. Returns null for other inodes, or if
     * the parent has no such entry.
     */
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
