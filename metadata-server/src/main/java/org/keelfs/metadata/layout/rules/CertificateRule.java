package org.keelfs.metadata.layout.rules;

import java.util.List;
import java.util.Objects;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;

/**
 * Prevents one node certificate from holding two replicas of a chunk, or two fragments of an
 * erasure-coded chunk (pack). The holder of a certificate can start any number of stores, and could
 * otherwise collect a majority. The rule is checked where a change is committed, so that it does
 * not depend on how the nodes were chosen.
 */
final class CertificateRule {
    private CertificateRule() {}

    /**
     * Whether each node that joins has a certificate that no other member has. A set that already
     * breaks the rule can thus be repaired one member at a time.
     */
    static boolean allows(Tables tables, List<NodeId> from, List<NodeId> to) {
        List<NodeRow> members = to.stream().map(tables::node).filter(Objects::nonNull).toList();
        return members.stream()
                .filter(member -> !from.contains(member.id()))
                .allMatch(
                        joining ->
                                members.stream()
                                                .filter(each -> each.name().equals(joining.name()))
                                                .count()
                                        == 1);
    }
}
