package org.keelfs.metadata.lease.table;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/**
 * Holders, waiting requests and running commands of one inode, or the holder of its file locks.
 * Owned by the lease table.
 */
final class LeasedInode {
    private static final NavigableMap<Long, LeaseRequest> NOBODY = Collections.emptyNavigableMap();

    final Leasable id;
    final List<HeldLease> holders = new ArrayList<>(1);

    /** The commands on this inode that are not durable yet. */
    final List<LeaseRequest> applying = new ArrayList<>(0);

    /** Waiting requests by {@link LeaseRequest#order}. Other classes must not modify it. */
    NavigableMap<Long, LeaseRequest> queue = NOBODY;

    LeasedInode(Leasable id) {
        this.id = id;
    }

    void enqueue(LeaseRequest request) {
        if (queue.isEmpty()) {
            queue = new TreeMap<>();
        }
        queue.put(request.order, request);
    }

    void dequeue(LeaseRequest request) {
        if (!queue.isEmpty()) {
            queue.remove(request.order);
            queue = queue.isEmpty() ? NOBODY : queue;
        }
    }

    boolean isIdle() {
        return holders.isEmpty() && queue.isEmpty() && applying.isEmpty();
    }

    /** Whether the session's own lease is enough, so that the request need not wait. */
    boolean ownLeaseSuffices(LeaseSession session, LeaseNeed.Kind kind) {
        HeldLease own = of(session);
        if (own == null) {
            return false;
        }
        return switch (kind) {
            // During a recall the mount cannot keep a new grant, but can use the reply once. A
            // session may see its own command early only under WRITE, because then no other
            // session can see the older state, even if a failover loses the command until it is
            // resent.
            case READ ->
                    own.mode == LeaseMode.WRITE
                            || (own.mode == LeaseMode.READ && applying.isEmpty());
            case PERMISSIONS ->
                    own.mode == LeaseMode.PERMISSIONS
                            || ownLeaseSuffices(session, LeaseNeed.Kind.READ);
            case RECALL_WRITER -> true;
            case WRITE, DIRECT -> own.mode == kind.mode() && own.recallKeep == null;
            case RECALL_CACHES -> own.mode == LeaseMode.WRITE || own.mode == LeaseMode.DIRECT;
            case RECALL_OTHERS -> own.mode == LeaseMode.WRITE;
        };
    }

    @Nullable HeldLease of(LeaseSession session) {
        for (HeldLease lease : holders) {
            if (lease.session.id.equals(session.id)) {
                return lease;
            }
        }
        return null;
    }

    boolean hasConflict(LeaseSession session, LeaseNeed.Kind kind) {
        for (HeldLease lease : holders) {
            if (lease.conflicts(session, kind)) {
                return true;
            }
        }
        if (kind.isCommand() || applying.isEmpty()) {
            return false;
        }
        // A shared mode must not wait for the changes that it does not cover, because in a busy
        // directory there is always one in progress.
        boolean staysShared =
                kind.mode().isShared()
                        && !(of(session) instanceof HeldLease own && !own.mode.isShared());
        return !staysShared
                || applying.stream()
                        .anyMatch(c -> c.kindFor(id.inode()) == LeaseNeed.Kind.RECALL_OTHERS);
    }

    /** The leases in the mode DIRECT, which are either all leases or none. */
    List<HeldLease> directHolders() {
        boolean isDirect = !holders.isEmpty() && holders.getFirst().mode == LeaseMode.DIRECT;
        return isDirect ? List.copyOf(holders) : List.of();
    }

    /** The other sessions for which a waiting request waits here. */
    Set<SessionId> blockers(LeaseRequest waiting, LeaseNeed.Kind kind) {
        var blockers = new LinkedHashSet<SessionId>();
        for (HeldLease lease : holders) {
            if (lease.conflicts(waiting.session, kind)) {
                blockers.add(lease.session.id);
            }
        }
        if (blockers.isEmpty()) {
            queue.headMap(waiting.order).values().forEach(first -> blockers.add(first.session.id));
            applying.forEach(command -> blockers.add(command.session.id));
        }
        blockers.remove(waiting.session.id);
        return blockers;
    }

    void invariants() {
        for (HeldLease lease : holders) {
            HeldLease first = holders.getFirst();
            Invariant.check(
                    lease.equals(first) || lease.mode.isCompatible(first.mode),
                    "%s on %s beside another lease",
                    lease.mode,
                    id);
            Invariant.check(lease.session.leases.containsKey(id), "a lease without a session");
            Invariant.check(
                    (lease.recallKeep != null) == lease.session.recalled.containsKey(id),
                    "recalls and leases differ on %s",
                    id);
        }
    }
}
