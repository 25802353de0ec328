package org.keelfs.metadata.lease.table;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.model.InodeId;

/** A request for leases, or a command. Owned by the lease table. */
final class LeaseRequest {
    final long token;
    final LeaseSession session;
    final List<LeaseNeed> needs;

    /**
     * The needs indexed by inode, because a directory listing needs hundreds of leases and the kind
     * is looked up for each lease that is returned.
     */
    private final Map<InodeId, LeaseNeed.Kind> kinds = new LinkedHashMap<>();

    /** Index of the need that was unmet at the last check. The next check starts here. */
    int unmet;

    /** Sort key in every queue: the arrival number, or a negative value for an urgent request. */
    long order;

    LeaseRequest(long token, LeaseSession session, List<LeaseNeed> needs, long order) {
        this.token = token;
        this.session = session;
        this.needs = needs;
        this.order = order;
        needs.forEach(need -> kinds.putIfAbsent(need.inode(), need.kind()));
    }

    /** Whether this is a command. A request without needs is a command too. */
    boolean isCommand() {
        return needs.stream().allMatch(need -> need.kind().isCommand());
    }

    boolean isCommandOn(InodeId inode) {
        return needs.stream().anyMatch(n -> n.kind().isCommand() && n.inode().equals(inode));
    }

    boolean isUrgent() {
        return order < 0;
    }

    /** Moves the request before all that are not urgent. Urgent requests keep their order. */
    void makeUrgent() {
        order = Long.MIN_VALUE + order;
    }

    LeaseNeed.Kind kindFor(InodeId inode) {
        LeaseNeed.Kind kind = kinds.get(inode);
        if (kind == null) {
            throw new IllegalArgumentException("the request does not need " + inode);
        }
        return kind;
    }
}
