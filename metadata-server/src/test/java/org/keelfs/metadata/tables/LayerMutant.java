package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.keelfs.metadata.tables.PastRows.RowKey;
import org.keelfs.metadata.tables.PastRows.RowVersion;
import org.keelfs.namespace.Chunks;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SnapshotRow;

/**
 * Layers that break one rule. A variant hides old rows from the product's classes, or edits their
 * changes before the commit.
 */
enum LayerMutant {
    NONE(""),
    NO_ABSENT("view"),
    REMOVAL_NOT_SAVED("view"),
    NO_REFERENCE("references"),
    SAVING_SKIPS_LAYERS_IN_DELETION("view"),
    READING_SKIPS_LAYERS_IN_DELETION("view"),
    DELETION_SKIPS_LAYERS_IN_DELETION("view"),
    ABSENT_REMOVED_BELOW_A_VERSION("view"),
    DELETION_DROPS_ALL("view"),
    DELETION_OVERWRITES("view"),
    DELETION_KEEPS_THE_REFERENCE("references"),
    DELETED_INODE_SAVED_ONLY_FOR_THE_NEWEST("view");

    /** The promise of {@link LayerModel} that must be seen to break. */
    final String promise;

    LayerMutant(String promise) {
        this.promise = promise;
    }

    /** The rows that a reader sees. */
    KeySpace forReader(KeySpace keys) {
        return this == READING_SKIPS_LAYERS_IN_DELETION
                ? without(keys, SnapshotRow::deleting)
                : keys;
    }

    /** The rows that a command sees. */
    KeySpace forCommand(KeySpace keys) {
        return this == SAVING_SKIPS_LAYERS_IN_DELETION
                ? without(keys, SnapshotRow::deleting)
                : keys;
    }

    /** The rows that a step of this snapshot's deletion sees. */
    KeySpace forDeletion(KeySpace keys, SnapshotRow going) {
        Predicate<SnapshotRow> older =
                row -> row.volume() == going.volume() && row.number() < going.number();
        return switch (this) {
            case DELETION_SKIPS_LAYERS_IN_DELETION ->
                    without(keys, older.and(SnapshotRow::deleting));
            case DELETION_OVERWRITES -> without(keys, older);
            default -> keys;
        };
    }

    /**
     * Hides names and attributes only. So the references stay right, and a read must show the
     * fault.
     */
    private static KeySpace without(KeySpace keys, Predicate<SnapshotRow> hidden) {
        Overlay view = Overlay.uncached(keys);
        for (SnapshotRow layer : new StoredTables(keys).snapshots().all()) {
            if (hidden.test(layer)) {
                new PastRows(keys)
                        .forEachInLayer(
                                layer.volume(),
                                layer.number(),
                                new byte[0],
                                row -> {
                                    if (row.family() == Family.ENTRY
                                            || row.family() == Family.POSITION
                                            || row.family() == Family.XATTR) {
                                        new PastRows(view)
                                                .delete(layer.volume(), row, layer.number());
                                    }
                                    return true;
                                });
            }
        }
        return view;
    }

    /** Edits the changes of a command. */
    void afterCommand(KeySpace before, Overlay changes) {
        switch (this) {
            case NO_ABSENT ->
                    forEachNew(
                            before,
                            changes,
                            saved ->
                                    saved.version.value() == null
                                            && saved.row.family() != Family.MAP,
                            LayerMutant::drop);
            case REMOVAL_NOT_SAVED ->
                    forEachNew(
                            before,
                            changes,
                            saved -> saved.row.family() == Family.REMOVAL,
                            LayerMutant::drop);
            case NO_REFERENCE -> forEachNew(before, changes, _ -> true, LayerMutant::release);
            case ABSENT_REMOVED_BELOW_A_VERSION -> removeAbsent(changes);
            case DELETED_INODE_SAVED_ONLY_FOR_THE_NEWEST ->
                    forEachNew(
                            before,
                            changes,
                            saved ->
                                    new StoredTables(before).inode(saved.row.owner()) == null
                                            && saved.version.layer()
                                                    != LayerList.of(before, saved.volume)
                                                            .livingUpTo(Integer.MAX_VALUE),
                            LayerMutant::drop);
            default -> {}
        }
    }

    /** Edits the changes of a step of a deletion. */
    void afterDeletion(KeySpace before, Overlay changes) {
        if (this == DELETION_DROPS_ALL) {
            forEachNew(before, changes, _ -> true, LayerMutant::drop);
        } else if (this == DELETION_KEEPS_THE_REFERENCE) {
            List.copyOf(changes.changedKeys(Family.CHUNK))
                    .forEach(key -> changes.forget(Family.CHUNK, key));
        }
    }

    private record SavedRow(int volume, RowKey row, RowVersion version) {}

    private static void forEachNew(
            KeySpace before,
            Overlay changes,
            Predicate<SavedRow> chosen,
            BiConsumer<Overlay, SavedRow> action) {
        var past = new PastRows(changes);
        var found = new ArrayList<SavedRow>();
        for (SnapshotRow layer : new StoredTables(changes).snapshots().all()) {
            past.forEachInLayer(
                    layer.volume(),
                    layer.number(),
                    new byte[0],
                    row ->
                            new PastRows(before).in(row, layer.number()) != null
                                    || found.add(
                                            new SavedRow(
                                                    layer.volume(),
                                                    row,
                                                    past.in(row, layer.number()))));
        }
        found.stream().filter(chosen).forEach(saved -> action.accept(changes, saved));
    }

    private static void drop(Overlay changes, SavedRow saved) {
        new PastRows(changes).delete(saved.volume, saved.row, saved.version.layer());
        release(changes, saved);
    }

    private static void release(Overlay changes, SavedRow saved) {
        if (saved.row.family() == Family.MAP && saved.version.value() != null) {
            Chunks.release(
                    new StoredTables(changes),
                    RowMessages.mapEntry(0, saved.version.value()).chunk());
        }
    }

    /** A deleted name takes "absent" out of the newest living layer, whatever lies above it. */
    private static void removeAbsent(Overlay changes) {
        var past = new PastRows(changes);
        for (byte[] key : changes.changedKeys(Family.ENTRY)) {
            var row = new RowKey(Family.ENTRY, key);
            if (changes.get(Family.ENTRY, key) == null
                    && new StoredTables(changes).inode(row.owner()) instanceof InodeRow directory) {
                int layer = LayerList.of(changes, directory.volume()).livingUpTo(Integer.MAX_VALUE);
                if (past.in(row, layer) instanceof RowVersion version && version.value() == null) {
                    past.delete(directory.volume(), row, layer);
                }
            }
        }
    }
}
