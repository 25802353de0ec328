package org.keelfs.metadata.tables;

import java.util.ArrayList;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.tables.PastRows.RowKey;
import org.keelfs.metadata.tables.PastRows.RowVersion;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Chunks;
import org.keelfs.schema.Counter;
import org.keelfs.schema.proto.Rows;

/**
 * Adds copy-on-write snapshots to a key space. Before a row changes, its old version is saved in a
 * snapshot's layer, and reads of an inode in a snapshot are served from those layers. As
 * thread-safe as its base.
 *
 * <p>A row is saved for the newest snapshot that contains its inode. A new file therefore costs one
 * saved version of its inode and of its directory entry, and none for its chunks or attributes.
 */
final class LayeredKeys implements KeySpace {
    private static final byte[] SNAPSHOTS = Keys.counter(Counter.SNAPSHOTS.ordinal());

    private final KeySpace base;
    private final PastRows past;
    private final OldRows old;

    /** The snapshot in whose layer a row is saved. */
    private record SavingLayer(LayerList layers, int number) {}

    LayeredKeys(KeySpace base) {
        this.base = base;
        this.past = new PastRows(base);
        this.old = new OldRows(base, past);
    }

    KeySpace base() {
        return base;
    }

    private static boolean isOld(Family family, byte[] key) {
        return family.isSaved()
                && key.length >= Long.BYTES
                && new InodeId(Keys.longAt(key, 0)).isInSnapshot();
    }

    @Override
    public byte @Nullable [] get(Family family, byte[] key) {
        return isOld(family, key) ? old.get(new RowKey(family, key)) : base.get(family, key);
    }

    @Override
    public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
        if (isOld(family, prefix)) {
            old.scan(new RowKey(family, from), visitor);
        } else {
            base.scan(family, prefix, from, visitor);
        }
    }

    @Override
    public void put(Family family, byte[] key, byte[] value) {
        beforeChange(family, key, value);
        base.put(family, key, value);
    }

    @Override
    public void delete(Family family, byte[] key) {
        beforeChange(family, key, null);
        base.delete(family, key);
    }

    /** Whether a change of this row would save it. */
    boolean wouldSave(RowKey row) {
        return hasSnapshots()
                && savingLayer(row, null) instanceof SavingLayer to
                && past.firstFrom(row, to.number, to.layers) == null;
    }

    private boolean hasSnapshots() {
        return base.get(Family.CLUSTER, SNAPSHOTS) instanceof byte[] count
                && Keys.longAt(count, 0) != 0;
    }

    private void beforeChange(Family family, byte[] key, byte @Nullable [] value) {
        FsException.require(!isOld(family, key), Errno.EROFS, "a snapshot is read-only");
        if (family.isSaved() && hasSnapshots()) {
            save(new RowKey(family, key), value);
        }
    }

    private void save(RowKey row, byte @Nullable [] next) {
        SavingLayer to = savingLayer(row, next);
        if (to == null) {
            return;
        }
        RowVersion saved = past.firstFrom(row, to.number, to.layers);
        if (saved != null) {
            if (next == null
                    && saved.value() == null
                    && past.firstFrom(row, saved.layer() + 1, to.layers) == null) {
                // The row is absent again, so drop the saved version. A temporary file thus leaves
                // nothing behind.
                past.delete(to.layers.volume(), row, saved.layer());
            }
            return;
        }
        byte[] before = base.get(row.family(), row.key());
        if (before != null || next != null) {
            past.put(to.layers.volume(), row, new RowVersion(to.number, before));
        }
        if (before != null && row.family() == Family.MAP) {
            Chunks.retainSaved(new StoredTables(base), RowMessages.mapEntry(0, before).chunk());
        }
    }

    private @Nullable SavingLayer savingLayer(RowKey row, byte @Nullable [] next) {
        InodeId owner = row.owner();
        boolean isInode = row.family() == Family.INODE;
        byte[] inode = base.get(Family.INODE, Keys.of(owner.value()));
        int lastLayer = Integer.MAX_VALUE;
        if (inode == null && isInode) {
            inode = next;
        } else if (inode == null && lastVersion(owner) instanceof RowVersion last) {
            // The removal of a file's rows continues after its inode is deleted, even across later
            // snapshots.
            inode = last.value();
            lastLayer = last.layer();
        }
        if (inode == null) {
            return null;
        }
        LayerList layers =
                LayerList.of(base, RowMessages.parse(Rows.Inode.parser(), inode).getVolume());
        int number = layers.livingUpTo(lastLayer);
        return number != 0 && (isInode || past.has(owner, number, layers))
                ? new SavingLayer(layers, number)
                : null;
    }

    /** The newest version in which a deleted inode exists, or null. */
    private @Nullable RowVersion lastVersion(InodeId inode) {
        var versions = new ArrayList<RowVersion>();
        past.forEachFrom(
                RowKey.ofInode(inode),
                0,
                version -> version.value() == null || versions.add(version));
        return versions.isEmpty() ? null : versions.getLast();
    }
}
