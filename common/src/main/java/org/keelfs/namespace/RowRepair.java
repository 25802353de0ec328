package org.keelfs.namespace;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackTotals;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.RemovedVolumeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeRow;

/**
 * A correction of one inconsistency that a check found in the metadata tables. The tables can
 * change between the check and the repair, so a repair does nothing unless the row is still as the
 * check found it. An inode's version changes whenever it gains or loses a link, so a count of its
 * links stays valid as long as the version is the same.
 */
public sealed interface RowRepair {
    /** The directory in the root of a volume that receives files without a directory entry. */
    Name LOST_AND_FOUND = Name.of("lost+found");

    /** Returns false, and changes nothing, when the rows have changed since the check. */
    boolean apply(Tables tables);

    /** Inodes that no mount may cache while the repair is applied. */
    default List<InodeId> touched(Tables tables) {
        return List.of();
    }

    private static @Nullable InodeRow unchanged(Tables tables, InodeId inode, long version) {
        InodeRow row = tables.inode(inode);
        return row != null && row.attributes().version() == version ? row : null;
    }

    /**
     * Sets the fields of an inode that follow from other rows.
     *
     * @param version of the inode that was checked
     * @param links number of its links
     * @param parent {@link InodeRow#parent}
     * @param size bytes
     * @param trimBound {@link InodeRow#trimBound}, unless it is greater by now: a writer raises it
     *     without a new version
     */
    record Inode(InodeId inode, long version, int links, InodeId parent, long size, long trimBound)
            implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            InodeRow row = unchanged(tables, inode, version);
            if (row == null) {
                return false;
            }
            InodeEdit edit = InodeEdit.of(row).trimBound(Math.max(row.trimBound(), trimBound));
            edit.attributes = row.attributes().withLinkCount(links);
            if (size != row.attributes().size()) {
                edit.resize(size, row.attributes().allocatedSectors());
            }
            edit.parent = parent;
            var _ = edit.put(tables);
            return true;
        }

        @Override
        public List<InodeId> touched(Tables tables) {
            return List.of(inode);
        }
    }

    /**
     * Links an inode that has no directory entry as lost+found/NUMBER. An empty file is removed
     * instead, and so is an inode whose last link was deleted.
     *
     * @param version version of the inode that was checked
     * @param timeNs nanoseconds since 1970
     */
    record Adopt(InodeId inode, long version, long timeNs) implements RowRepair {
        private static final int MODE = 0700;

        @Override
        public boolean apply(Tables tables) {
            InodeRow row = unchanged(tables, inode, version);
            if (row == null) {
                return false;
            }
            boolean ofNoVolume = tables.volume(row.volume()) == null;
            if (ofNoVolume && row.isDirectory()) {
                // The removal of the volume could not reach this directory, and continues there.
                var rest =
                        new VolumeRow(
                                row.volume(),
                                LOST_AND_FOUND.toString(),
                                1 << 20,
                                1,
                                new byte[0],
                                inode);
                tables.removedVolumes().put(RemovedVolumeRow.of(rest));
                return true;
            }
            boolean empty =
                    row.attributes().isRegular()
                            && row.attributes().size() == 0
                            && tables.chunkMapFrom(inode, 0, 1).isEmpty();
            if (empty || ofNoVolume || row.attributes().linkCount() == 0) {
                InodeEdit edit = InodeEdit.of(row);
                edit.attributes = edit.attributes.withLinkCount(0);
                // A file that an application has open is removed with its last pin.
                var _ = Orphans.removeIfUnused(tables, edit.put(tables));
                return true;
            }
            InodeRow holder = holder(tables, row);
            Name name = Name.of(Long.toUnsignedString(inode.value()));
            if (holder == null || tables.entry(holder.id(), name) != null) {
                return false;
            }
            InodeEdit directory = InodeEdit.of(holder).contentChanged(timeNs);
            InodeEdit adopted = InodeEdit.of(row).attributesChanged(timeNs);
            if (row.isDirectory()) {
                directory.addLinks(1);
                adopted.parent = holder.id();
            } else {
                adopted.attributes = adopted.attributes.withLinkCount(1);
            }
            long position = directory.nextPosition++;
            tables.putEntry(
                    holder.id(), new EntryRow(name, inode, row.attributes().type(), position));
            var _ = directory.put(tables);
            var _ = adopted.put(tables);
            return true;
        }

        /**
         * Returns the directory lost+found, creating it if it is missing. Returns null if a file
         * has that name.
         */
        private @Nullable InodeRow holder(Tables tables, InodeRow row) {
            VolumeRow volume = tables.volume(row.volume());
            InodeRow root = volume == null ? null : tables.inode(volume.root());
            if (root == null) {
                return null;
            }
            if (tables.entry(root.id(), LOST_AND_FOUND) == null) {
                int mode = FileType.DIRECTORY.modeBits() | MODE;
                var create = CreateCommand.of(root.id(), LOST_AND_FOUND, mode);
                var origin = new Origin(new SessionId(0), row.volume(), Caller.ROOT, timeNs);
                var _ = create.apply(root, tables, origin);
            }
            EntryRow entry = tables.entry(root.id(), LOST_AND_FOUND);
            InodeRow holder = entry == null ? null : tables.inode(entry.inode());
            return holder != null && holder.isDirectory() ? holder : null;
        }

        @Override
        public List<InodeId> touched(Tables tables) {
            List<InodeId> touched = new ArrayList<>(List.of(inode));
            InodeRow row = tables.inode(inode);
            VolumeRow volume = row == null ? null : tables.volume(row.volume());
            if (volume != null && !volume.root().equals(inode)) {
                touched.add(volume.root());
                EntryRow entry = tables.entry(volume.root(), LOST_AND_FOUND);
                if (entry != null && !entry.inode().equals(inode)) {
                    touched.add(entry.inode());
                }
            }
            return touched;
        }
    }

    /**
     * Sets the number of references of a chunk.
     *
     * @param found the number that was checked
     * @param count the number of positions and copies that refer to it, at least 1
     */
    record References(ChunkId chunk, int found, int count) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            ChunkRow row = tables.chunk(chunk);
            if (row == null || row.references() != found) {
                return false;
            }
            if (count > 1 && !row.isFrozen()) {
                if (!row.isFreezable()) {
                    return false; // The chunk can be frozen only in an epoch of readers.
                }
                row = row.frozen();
            }
            tables.putChunk(row.withReferences(count));
            return true;
        }
    }

    /**
     * Sets the number of copies that still need a chunk. If the number is too high, the chunk
     * cannot leave its nodes. If it is too low, the chunk leaves too early.
     *
     * @param references the chunk's reference count at the time of the check, which changes
     *     whenever a copy begins or ends
     * @param found the number of copies at the time of the check
     * @param count the number of copies that are not OPEN
     */
    record CopyCount(ChunkId chunk, int references, int found, int count) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            ChunkRow row = tables.chunk(chunk);
            if (row == null || row.references() != references || row.copies() != found) {
                return false;
            }
            tables.putChunk(row.withCopies(count));
            return true;
        }
    }

    /** Corrects a usage sum by a difference, as commands change the sum all the time. */
    record Sum(QuotaAccount account, Usage difference) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            boolean exists =
                    account.kind() != QuotaAccount.Kind.DIRECTORY
                            || tables.inode(new InodeId(account.id())) != null;
            if (exists) {
                tables.usage().correct(account, difference);
            }
            return exists;
        }
    }

    /** Corrects a counter by a difference, as commands change it all the time. */
    record Count(Counter counter, long delta) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            tables.addTo(counter, delta);
            return true;
        }
    }

    /** Sets the number of references of a packed chunk, like {@link References}. */
    record PackedReferences(ChunkId chunk, int found, int count) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            PackedChunkRow row = tables.packs().packed(chunk);
            if (row == null || row.references() != found) {
                return false;
            }
            tables.packs().putPacked(row.withReferences(count));
            return true;
        }
    }

    /**
     * Sets the number of references of a pack (a chunk's erasure-coded contents), like {@link
     * References}.
     */
    record PackReferences(long pack, int found, int count) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            PackRow row = tables.packs().pack(pack);
            if (row == null || row.references() != found) {
                return false;
            }
            tables.packs().putPack(row.withReferences(count));
            return true;
        }
    }

    /** Writes the index entries of a pack again. */
    record PackIndexes(long pack) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            PackRow row = tables.packs().pack(pack);
            if (row == null) {
                return false;
            }
            tables.packs().deletePack(pack);
            tables.packs().putPack(row);
            return true;
        }
    }

    /** Corrects the sums over all packs by a difference. */
    record PackSums(PackTotals difference) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            tables.packs().correctTotals(difference);
            return true;
        }
    }

    /** Adds or deletes an entry of the node set index, so that it matches the current row. */
    record NodeSetIndex(NodeSetEntry entry) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            tables.nodeSets().correctEntry(entry, entry.hasRow(tables));
            return true;
        }
    }

    /** Corrects the counter of a node set by a difference. */
    record NodeSetSum(NodeSet nodeSet, long difference) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            tables.nodeSets().correctCount(nodeSet, difference);
            return true;
        }
    }

    /** Makes the healer bring all chunks of a volume to the volume's number of replicas. */
    record Resize(int volume) implements RowRepair {
        @Override
        public boolean apply(Tables tables) {
            VolumeRow row = tables.volume(volume);
            if (row == null || tables.removedVolumes().get(volume) != null) {
                return false;
            }
            tables.putVolume(row.resized());
            return true;
        }
    }

    /**
     * Replaces a lost chunk with a hole, in the live file and in all snapshots. Refused if the
     * chunk overlays a pack, which may be intact.
     */
    record Hole(int volume, ChunkPosition at, ChunkId chunk) implements RowRepair {
        private static final int COUNTED_MAX = 1_024;

        @Override
        public boolean apply(Tables tables) {
            if (!(tables.chunk(chunk) instanceof ChunkRow row)
                    || row.pack() != 0
                    || Restores.isPending(tables)) {
                return false;
            }
            if (tables.mapEntryAt(at.inode(), at.index()) instanceof ChunkMapEntry entry
                    && entry.chunk().equals(chunk)) {
                Chunks.dropMapEntry(tables, at.inode(), entry);
                if (tables.inode(at.inode()) instanceof InodeRow file) {
                    InodeEdit edit = InodeEdit.of(file);
                    Attributes old = file.attributes();
                    edit.attributes =
                            old.withSize(
                                    old.size(),
                                    Math.min(old.allocatedSectors(), sectorsMax(tables, file)));
                    var _ = edit.put(tables);
                }
            }
            tables.snapshots().dropSaved(volume, at, chunk);
            return true;
        }

        /**
         * Returns an upper bound for the file's allocated sectors, because those of the lost chunk
         * are unknown. tar(1) would skip the data of a file that reports too few.
         */
        private static long sectorsMax(Tables tables, InodeRow file) {
            long positions = tables.chunkMapFrom(file.id(), 0, COUNTED_MAX).size();
            return positions == COUNTED_MAX
                    ? Long.MAX_VALUE
                    : positions * Chunks.chunkBytes(tables, file) / SectorRun.SECTOR_BYTES;
        }

        @Override
        public List<InodeId> touched(Tables tables) {
            return List.of(at.inode());
        }
    }
}
