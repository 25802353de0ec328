package org.keelfs.metadata.nodes;

import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeRow;

/**
 * Formats the names of storage nodes for messages and logs.
 *
 * @param rows the rows of all stores, including removed ones
 */
public record NodeNames(List<NodeRow> rows) {
    /** Takes the names from a table. Must be called on that table's executor. */
    public static NodeNames in(NodeTable table) {
        return new NodeNames(table.all().stream().map(NodeTable.Node::row).toList());
    }

    /**
     * See {@link NodeId#label}. Commands do not find a removed store, so its name is free again.
     */
    public String of(NodeId id) {
        return rows.stream()
                .filter(row -> row.id().equals(id))
                .findFirst()
                .map(row -> id.label(row.name(), isShared(row)))
                .orElseGet(() -> id.label("an unknown node", true));
    }

    /** The names, with commas between them. */
    public String of(Collection<NodeId> ids) {
        return ids.stream().sorted().map(this::of).collect(Collectors.joining(", "));
    }

    private boolean isShared(NodeRow row) {
        return rows.stream()
                .anyMatch(
                        other ->
                                !other.gone()
                                        && !other.id().equals(row.id())
                                        && other.name().equals(row.name()));
    }
}
