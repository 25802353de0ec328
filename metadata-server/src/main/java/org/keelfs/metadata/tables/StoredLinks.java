package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.proto.Rows;

/**
 * The reverse index from an inode to its directory entries (hard links). Most inodes have only one
 * link, so the first is stored in a row of its own that can be read without a scan.
 */
record StoredLinks(KeySpace keys) {
    private static final byte[] PRESENT = {};

    List<LinkRow> of(InodeId inode, int limit) {
        Rows.Link first = first(inode);
        if (first == null) {
            return List.of();
        }
        List<LinkRow> links = new ArrayList<>();
        links.add(new LinkRow(new InodeId(first.getDirectory()), first.getPosition()));
        if (first.getFurther() > 0 && limit > 1) {
            links.addAll(further(inode, limit - 1));
        }
        return links;
    }

    void add(InodeId inode, LinkRow link) {
        Rows.Link first = first(inode);
        if (first == null || first.getPosition() == 0) {
            putFirst(inode, link, 0);
        } else {
            keys.put(Family.LINK, keyOf(inode, link), PRESENT);
            put(inode, first.toBuilder().setFurther(first.getFurther() + 1));
        }
    }

    void remove(InodeId inode, LinkRow link) {
        Rows.Link first = first(inode);
        if (first == null) {
            return;
        }
        if (first.getDirectory() != link.directory().value()
                || first.getPosition() != link.position()) {
            keys.delete(Family.LINK, keyOf(inode, link));
            put(inode, first.toBuilder().setFurther(Math.max(0, first.getFurther() - 1)));
            return;
        }
        List<LinkRow> next = first.getFurther() == 0 ? List.of() : further(inode, 1);
        if (next.isEmpty()) {
            putFirst(inode, new LinkRow(link.directory(), 0), 0);
        } else {
            keys.delete(Family.LINK, keyOf(inode, next.getFirst()));
            putFirst(inode, next.getFirst(), first.getFurther() - 1);
        }
    }

    /** Removes the remaining link row when the inode is deleted. */
    void removeLast(InodeId inode) {
        keys.delete(Family.LINK, Keys.of(inode.value()));
    }

    private Rows.@Nullable Link first(InodeId inode) {
        byte[] value = keys.get(Family.LINK, Keys.of(inode.value()));
        return value == null ? null : RowMessages.parse(Rows.Link.parser(), value);
    }

    private List<LinkRow> further(InodeId inode, int limit) {
        List<LinkRow> links = new ArrayList<>();
        keys.scan(
                Family.LINK,
                Keys.of(inode.value()),
                Keys.of(inode.value(), 0),
                (key, _) -> {
                    links.add(new LinkRow(new InodeId(Keys.longAt(key, 8)), Keys.longAt(key, 16)));
                    return links.size() < limit;
                });
        return links;
    }

    private void putFirst(InodeId inode, LinkRow link, int further) {
        put(
                inode,
                Rows.Link.newBuilder()
                        .setDirectory(link.directory().value())
                        .setPosition(link.position())
                        .setFurther(further));
    }

    private void put(InodeId inode, Rows.Link.Builder first) {
        keys.put(Family.LINK, Keys.of(inode.value()), first.build().toByteArray());
    }

    private static byte[] keyOf(InodeId inode, LinkRow link) {
        return Keys.of(inode.value(), Keys.of(link.directory().value(), link.position()));
    }
}
