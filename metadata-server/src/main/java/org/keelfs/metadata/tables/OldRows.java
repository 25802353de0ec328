package org.keelfs.metadata.tables;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.tables.PastRows.RowKey;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.proto.Rows;

/**
 * Presents snapshots as ordinary directory trees. It reads the rows of inodes in a snapshot, and
 * synthesizes the rows of the {@code .snapshots} directory, which is not stored. All inode numbers
 * in the keys and values that it returns include the snapshot's slot. A snapshot that is hidden or
 * being deleted has no rows.
 */
record OldRows(KeySpace keys, PastRows past) {
    /**
     * The position of {@code .snapshots} in the root directory, used to reconstruct paths. Listings
     * begin after it.
     */
    private static final long DIRECTORY_POSITION = EntryRow.FIRST_POSITION - 1;

    private static final int DIRECTORY_MODE = 0555;

    /** The entry that the link of {@code .snapshots} refers to; null at all other positions. */
    static @Nullable EntryRow hiddenEntry(InodeId root, long position) {
        return position == DIRECTORY_POSITION
                ? new EntryRow(
                        Name.SNAPSHOTS, root.snapshotDirectory(), FileType.DIRECTORY, position)
                : null;
    }

    byte @Nullable [] get(RowKey row) {
        InodeId id = row.owner();
        Rows.Inode inode = inode(id);
        if (inode == null) {
            return null;
        }
        if (id.isSnapshotDirectory()) {
            return ofDirectory(row, inode);
        }
        boolean isRoot = inode.getParent() == id.live().value();
        if (row.family() == Family.INODE) {
            long parent = isRoot ? id.snapshotDirectory().value() : beside(id, inode.getParent());
            return inode.toBuilder().setParent(parent).build().toByteArray();
        }
        if (row.family() == Family.LINK && isRoot) {
            return link(id.snapshotDirectory(), DIRECTORY_POSITION + inode.getSnapshot());
        }
        byte[] value =
                past.get(
                        new RowKey(row.family(), withOwner(row.key(), id.live())),
                        inode.getSnapshot());
        return value == null ? null : renumbered(id, row, value);
    }

    /** Visits the rows of one inode in one family. */
    void scan(RowKey from, KeySpace.Visitor visitor) {
        InodeId id = from.owner();
        Rows.Inode inode = inode(id);
        if (inode != null && id.isSnapshotDirectory()) {
            scanDirectory(from, inode, visitor);
        } else if (inode != null) {
            // Bound the scan, because the live directory may have grown by millions of entries
            // since the snapshot.
            byte[] end =
                    from.family() == Family.POSITION
                            ? Keys.of(id.live().value(), inode.getNextPosition())
                            : null;
            past.scan(
                    new RowKey(from.family(), withOwner(from.key(), id.live())),
                    end,
                    inode.getSnapshot(),
                    (liveKey, value) -> {
                        byte[] key = withOwner(liveKey, id);
                        if (from.family() == Family.LINK && key.length > Long.BYTES) {
                            ByteBuffer.wrap(key)
                                    .putLong(Long.BYTES, beside(id, Keys.longAt(key, Long.BYTES)));
                        }
                        return visitor.visit(
                                key, renumbered(id, new RowKey(from.family(), key), value));
                    });
        }
    }

    /**
     * Returns the stored inode with the number of its snapshot, or the live root for {@code
     * .snapshots}. A file without links is treated as absent.
     */
    private Rows.@Nullable Inode inode(InodeId id) {
        RowKey row = RowKey.ofInode(id.live());
        Rows.Inode live = parse(keys.get(row.family(), row.key()));
        if (id.isSnapshotDirectory()) {
            return live != null && live.getParent() == id.live().value() ? live : null;
        }
        // The meaning of a slot depends on the volume, which every version of the inode names.
        Rows.Inode any = live != null ? live : parse(past.anyValue(row));
        int snapshot = any == null ? 0 : LayerList.of(keys, any.getVolume()).visibleIn(id.slot());
        Rows.Inode inode = snapshot == 0 ? null : parse(past.get(row, snapshot));
        return inode != null && inode.getLinkCount() > 0
                ? inode.toBuilder().setSnapshot(snapshot).build()
                : null;
    }

    private static Rows.@Nullable Inode parse(byte @Nullable [] value) {
        return value == null ? null : RowMessages.parse(Rows.Inode.parser(), value);
    }

    private static byte[] withOwner(byte[] key, InodeId owner) {
        return Keys.of(owner.value(), Keys.from(key, Long.BYTES));
    }

    /** Returns the number of another inode within the same snapshot. 0 is returned unchanged. */
    private static long beside(InodeId id, long other) {
        return other == 0 ? 0 : new InodeId(other).inSnapshot(id.slot()).value();
    }

    private static byte[] renumbered(InodeId id, RowKey row, byte[] value) {
        if (row.family() == Family.ENTRY || row.family() == Family.POSITION) {
            Rows.Entry entry = RowMessages.parse(Rows.Entry.parser(), value);
            return entry.toBuilder().setInode(beside(id, entry.getInode())).build().toByteArray();
        }
        if (row.family() == Family.LINK && row.key().length == Long.BYTES) {
            Rows.Link link = RowMessages.parse(Rows.Link.parser(), value);
            return link.toBuilder()
                    .setDirectory(beside(id, link.getDirectory()))
                    .build()
                    .toByteArray();
        }
        return value;
    }

    private static byte[] link(InodeId directory, long position) {
        return Rows.Link.newBuilder()
                .setDirectory(directory.value())
                .setPosition(position)
                .build()
                .toByteArray();
    }

    // ---- .snapshots ----

    private List<EntryRow> entries(InodeId directory, Rows.Inode root) {
        return StoredSnapshots.rowsOf(keys, root.getVolume()).stream()
                .filter(SnapshotRow::isVisible)
                .map(
                        row ->
                                new EntryRow(
                                        Name.of(row.name()),
                                        directory.inSnapshot(row.number()),
                                        FileType.DIRECTORY,
                                        DIRECTORY_POSITION + row.number()))
                .toList();
    }

    private byte @Nullable [] ofDirectory(RowKey row, Rows.Inode root) {
        InodeId id = row.owner();
        byte[] rest = Keys.from(row.key(), Long.BYTES);
        return switch (row.family()) {
            case INODE -> directoryInode(id, root);
            case LINK -> link(id.live(), DIRECTORY_POSITION);
            case ENTRY ->
                    entries(id, root).stream()
                            .filter(entry -> Arrays.equals(entry.name().bytes(), rest))
                            .findAny()
                            .map(RowMessages::encodeByName)
                            .orElse(null);
            case POSITION ->
                    entries(id, root).stream()
                            .filter(entry -> entry.position() == Keys.longAt(rest, 0))
                            .findAny()
                            .map(RowMessages::encodeByPosition)
                            .orElse(null);
            default -> null;
        };
    }

    private byte[] directoryInode(InodeId id, Rows.Inode root) {
        LayerList layers = LayerList.of(keys, root.getVolume());
        long ageNs =
                layers.changedMs() == 0 ? 0 : layers.changedMs() * 1_000_000 - root.getBtimeNs();
        return Rows.Inode.newBuilder()
                .setType(root.getType())
                .setMode(DIRECTORY_MODE)
                .setUid(root.getUid())
                .setGid(root.getGid())
                .setLinkCount(2 + entries(id, root).size())
                .setSize(root.getSize())
                .setBtimeNs(root.getBtimeNs())
                .setMtimeOffsetNs(ageNs)
                .setCtimeOffsetNs(ageNs)
                .setVersion(layers.changedMs() + 1)
                .setVolume(root.getVolume())
                .setParent(id.live().value())
                .setNextPosition(EntryRow.FIRST_POSITION + layers.lastNumber())
                .build()
                .toByteArray();
    }

    private void scanDirectory(RowKey from, Rows.Inode root, KeySpace.Visitor visitor) {
        if (from.family() != Family.POSITION) {
            return;
        }
        for (EntryRow entry : entries(from.owner(), root)) {
            byte[] key = Keys.of(from.owner().value(), entry.position());
            if (Arrays.compareUnsigned(key, from.key()) >= 0
                    && !visitor.visit(key, RowMessages.encodeByPosition(entry))) {
                return;
            }
        }
    }
}
