package org.keelfs.metadata.namespace;

import java.util.List;
import java.util.Objects;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.InodeEdit;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.Orphans;
import org.keelfs.namespace.Removals;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.RemovedVolumeRow;
import org.keelfs.schema.RemovedVolumeTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Deletes the rows of a removed volume in steps of limited size. The steps walk the tree depth
 * first, like {@code rm -rf}. So the work grows with the size of this volume only, and the tables
 * are consistent after each step. Confined to one step.
 */
public final class VolumeRemovals {
    /** Memory of the rows of one step. An inode may have long extended attributes. */
    private static final int STEP_BYTES = 4 << 20;

    private final Tables tables;
    private final VolumeRow volume;
    private InodeId directory;
    private long position;
    private long removedInodes;
    private int rowsLeft;

    private VolumeRemovals(Tables tables, RemovedVolumeRow row, int rowsMax) {
        this.tables = tables;
        this.volume = row.volume();
        this.directory = row.directory();
        this.position = row.position();
        this.removedInodes = row.removedInodes();
        this.rowsLeft = rowsMax;
    }

    /**
     * Continues the removal of a volume. Returns whether the removal is complete.
     *
     * @param rowsMax maximum number of directory entries and chunks that this step deletes, at
     *     least 1
     */
    public static boolean step(Tables tables, int volume, int rowsMax) {
        RemovedVolumeTables removed = tables.removedVolumes();
        RemovedVolumeRow row = removed.get(volume);
        if (row == null
                || (row.removedInodes() == 0
                        && (isHeld(tables, volume) || isInUse(tables, volume)))) {
            return row == null;
        }
        List<SnapshotRow> snapshots = tables.snapshots().of(volume);
        if (!snapshots.isEmpty()) {
            snapshots.forEach(each -> tables.snapshots().beginDeletion(each, 0));
            boolean _ =
                    tables.snapshots().deleteStep(volume, snapshots.getFirst().number(), rowsMax);
            return false;
        }
        if (tables.inode(row.volume().root()) == null) {
            removed.finish(volume, rowsMax);
            return removed.get(volume) == null;
        }
        removed.put(new VolumeRemovals(tables, row, rowsMax).walk());
        return false;
    }

    /** Whether a backup holds the volume. Its removal waits until the hold is released. */
    public static boolean isHeld(Tables tables, int volume) {
        return tables.snapshots().of(volume).stream().anyMatch(SnapshotRow::isHeld);
    }

    /** The number of open sessions in a volume. */
    public static long openSessions(Tables tables, int volume) {
        return tables.sessions().stream()
                .filter(row -> row.volume() == volume && row.state() == SessionRow.State.OPEN)
                .count();
    }

    /**
     * Whether a session is open, or has left pins. No directory entry leads to orphans and early
     * chunks, which are deleted with their pins. A session without a row may have belonged to any
     * volume.
     */
    private static boolean isInUse(Tables tables, int volume) {
        for (SessionId id = tables.sessionInUseAfter(new SessionId(0));
                id != null;
                id = tables.sessionInUseAfter(id)) {
            SessionRow row = tables.session(id);
            if (row == null || row.volume() == volume) {
                return true;
            }
        }
        return openSessions(tables, volume) > 0;
    }

    private RemovedVolumeRow walk() {
        while (rowsLeft > 0 && tables.heldBytes() < STEP_BYTES) {
            List<EntryRow> next = tables.entriesAfter(directory, position, 1);
            if (!next.isEmpty()) {
                visit(next.getFirst());
            } else if (leave()) {
                break;
            }
            rowsLeft--;
        }
        return new RemovedVolumeRow(volume, directory, position, removedInodes);
    }

    /** A wrong entry must not lead the walk into a loop, or into another volume. */
    private void visit(EntryRow entry) {
        InodeRow row = tables.inode(entry.inode());
        if (row == null || row.volume() != volume.id() || row.id().equals(volume.root())) {
            deleteEntry(entry);
        } else if (!row.isDirectory()) {
            unlink(entry, row);
        } else if (tables.links(row.id(), 1).contains(new LinkRow(directory, entry.position()))) {
            directory = row.id();
            position = 0;
        } else {
            deleteEntry(entry);
        }
    }

    /**
     * Deletes some of an inode's dependent rows, and returns whether none were left. The inode
     * keeps its last directory entry until then, so that no row outlives the removal.
     */
    private boolean isEmptied(InodeRow row) {
        int rows = Removals.empty(tables, row, rowsLeft);
        rowsLeft -= rows;
        return rows == 0;
    }

    private void unlink(EntryRow entry, InodeRow file) {
        int links = file.attributes().linkCount();
        if (links == 1 && !isEmptied(file)) {
            return;
        }
        deleteEntry(entry);
        if (tables.links(file.id(), 1).stream().anyMatch(link -> link.position() != 0)) {
            var _ = InodeEdit.of(file).addLinks(links > 1 ? -1 : 0).put(tables);
        } else {
            remove(file);
        }
    }

    /**
     * Removes the current directory, which is empty, and continues after its entry in the parent.
     * Returns whether the root was removed.
     */
    private boolean leave() {
        InodeRow empty = NamespaceReads.inode(tables, volume.id(), directory);
        if (!isEmptied(empty)) {
            return false;
        }
        if (directory.equals(volume.root())) {
            remove(empty);
            return true;
        }
        LinkRow link = tables.links(directory, 1).getFirst();
        directory = link.directory();
        deleteEntry(Objects.requireNonNull(tables.entryAt(directory, link.position())));
        var _ =
                InodeEdit.of(NamespaceReads.inode(tables, volume.id(), directory))
                        .addLinks(-1)
                        .put(tables);
        remove(empty);
        return false;
    }

    private void deleteEntry(EntryRow entry) {
        tables.deleteEntry(directory, entry);
        position = entry.position();
    }

    private void remove(InodeRow row) {
        var _ =
                Orphans.removeIfUnused(
                        tables,
                        InodeEdit.of(row).addLinks(-row.attributes().linkCount()).put(tables));
        removedInodes++;
    }
}
