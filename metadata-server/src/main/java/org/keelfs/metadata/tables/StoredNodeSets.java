package org.keelfs.metadata.tables;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetCount;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.NodeSetTables;

/**
 * Implements {@link NodeSetTables} in the column family NODE_SET, which indexes chunks by the set
 * of nodes that store them. Creating or deleting a chunk changes two keys: an entry and a counter.
 */
final class StoredNodeSets implements NodeSetTables {
    private static final byte COUNT = 1;
    private static final byte ENTRY = 2;
    private static final byte[] PRESENT = {};

    /**
     * Size of the key's header: the kind, the number of data fragments (k), and the number of
     * nodes.
     */
    private static final int HEAD_BYTES = 3;

    private final KeySpace keys;

    StoredNodeSets(KeySpace keys) {
        this.keys = keys;
    }

    /** Updates the index after a row has changed. Null stands for an absent row. */
    void follow(@Nullable NodeSetEntry before, @Nullable NodeSetEntry after) {
        if (Objects.equals(before, after)) {
            return;
        }
        if (before != null) {
            correctEntry(before, false);
            correctCount(before.nodeSet(), -1);
        }
        if (after != null) {
            correctEntry(after, true);
            correctCount(after.nodeSet(), 1);
        }
    }

    @Override
    public void forEachCount(Consumer<NodeSetCount> action) {
        byte[] prefix = {COUNT};
        keys.scan(
                Family.NODE_SET,
                prefix,
                prefix,
                (key, value) -> {
                    action.accept(new NodeSetCount(nodeSetOf(key), Keys.longAt(value, 0)));
                    return true;
                });
    }

    @Override
    public void forEachAfter(NodeSetEntry last, Predicate<NodeSetEntry> visitor) {
        NodeSet nodeSet = last.nodeSet();
        byte[] from = keyOf(new NodeSetEntry(nodeSet, last.since(), last.id() + 1));
        keys.scan(
                Family.NODE_SET,
                keyOf(ENTRY, nodeSet, 0).array(),
                from,
                (key, _) -> visitor.test(entryOf(nodeSet, key)));
    }

    @Override
    public void forEachEntry(Consumer<NodeSetEntry> action) {
        byte[] prefix = {ENTRY};
        keys.scan(
                Family.NODE_SET,
                prefix,
                prefix,
                (key, _) -> {
                    action.accept(entryOf(nodeSetOf(key), key));
                    return true;
                });
    }

    @Override
    public boolean contains(NodeSetEntry entry) {
        return keys.get(Family.NODE_SET, keyOf(entry)) != null;
    }

    @Override
    public void correctEntry(NodeSetEntry entry, boolean present) {
        keys.change(Family.NODE_SET, keyOf(entry), present ? PRESENT : null);
    }

    @Override
    public void correctCount(NodeSet nodeSet, long difference) {
        byte[] key = keyOf(COUNT, nodeSet, 0).array();
        byte[] value = keys.get(Family.NODE_SET, key);
        long count = (value == null ? 0 : Keys.longAt(value, 0)) + difference;
        keys.change(Family.NODE_SET, key, count == 0 ? null : Keys.of(count));
    }

    private static byte[] keyOf(NodeSetEntry entry) {
        return keyOf(ENTRY, entry.nodeSet(), 2 * Long.BYTES)
                .putLong(entry.since())
                .putLong(entry.id())
                .array();
    }

    private static ByteBuffer keyOf(byte kind, NodeSet nodeSet, int moreBytes) {
        List<NodeId> nodes = nodeSet.nodes();
        var key = ByteBuffer.allocate(HEAD_BYTES + nodes.size() * Integer.BYTES + moreBytes);
        key.put(kind).put((byte) nodeSet.dataFragments()).put((byte) nodes.size());
        nodes.forEach(node -> key.putInt(node.value()));
        return key;
    }

    private static NodeSet nodeSetOf(byte[] key) {
        var nodes = new NodeId[Byte.toUnsignedInt(key[2])];
        Arrays.setAll(nodes, i -> new NodeId(Keys.intAt(key, HEAD_BYTES + i * Integer.BYTES)));
        return new NodeSet(key[1], List.of(nodes));
    }

    private static NodeSetEntry entryOf(NodeSet nodeSet, byte[] key) {
        return new NodeSetEntry(
                nodeSet,
                Keys.longAt(key, key.length - 2 * Long.BYTES),
                Keys.longAt(key, key.length - Long.BYTES));
    }
}
