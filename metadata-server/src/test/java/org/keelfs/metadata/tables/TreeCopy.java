package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.proto.Rows;

/**
 * A full copy of a tree, as all readers of {@link Tables} show it. It has live inode numbers, so a
 * snapshot's copy equals the one that was taken when the snapshot was made.
 */
final class TreeCopy {
    /** The answers about each inode. */
    final Map<InodeId, List<Object>> inodes = new TreeMap<>();

    final Set<ChunkId> chunks = new HashSet<>();
    private final Tables tables;
    private final InodeId root;
    private final int page;

    /**
     * @param page rows that one call lists
     */
    TreeCopy(Tables tables, InodeId root, int page) {
        this.tables = tables;
        this.root = root;
        this.page = page;
        visit(root);
    }

    /** A number that does not belong to the tree's snapshot spoils the copy. */
    private long plain(InodeId id) {
        return id.slot() == root.slot() || id.value() == 0 ? id.live().value() : -id.value();
    }

    private List<Object> plain(EntryRow entry) {
        return entry == null
                ? List.of()
                : List.of(entry.name(), plain(entry.inode()), entry.type(), entry.position());
    }

    private void visit(InodeId id) {
        var answers = new ArrayList<Object>();
        InodeRow row = tables.inode(id);
        if (inodes.putIfAbsent(id.live(), answers) != null || row == null) {
            return;
        }
        answers.add(
                RowMessages.parse(Rows.Inode.parser(), RowMessages.encode(row)).toBuilder()
                        .clearParent()
                        .clearSnapshot()
                        .build());
        if (!id.equals(root)) {
            answers.add(plain(row.parent()));
            tables.links(id, Integer.MAX_VALUE)
                    .forEach(
                            link -> answers.add(List.of(plain(link.directory()), link.position())));
        }
        tables.xattrs(id)
                .forEach(
                        xattr ->
                                answers.add(List.of(xattr.name(), Arrays.toString(xattr.value()))));
        RandomChanges.XATTRS.forEach(name -> answers.add(Arrays.toString(tables.xattr(id, name))));
        if (row.isDirectory()) {
            list(id, answers);
        } else {
            for (ChunkMapEntry position : tables.chunksFrom(id, 0, Integer.MAX_VALUE)) {
                answers.add(position);
                chunks.add(position.chunk());
            }
            LongStream.range(0, RandomChanges.POSITIONS)
                    .forEach(index -> answers.add(tables.chunkAt(id, index)));
        }
    }

    private void list(InodeId directory, List<Object> answers) {
        RandomChanges.NAMES.forEach(name -> answers.add(plain(tables.entry(directory, name))));
        List<EntryRow> entries = tables.entriesAfter(directory, 0, page);
        for (;
                !entries.isEmpty();
                entries = tables.entriesAfter(directory, entries.getLast().position(), page)) {
            for (EntryRow entry : entries) {
                answers.add(
                        List.of(
                                plain(entry),
                                plain(tables.entry(directory, entry.name())),
                                plain(tables.entryAt(directory, entry.position()))));
                visit(entry.inode());
            }
        }
    }
}
