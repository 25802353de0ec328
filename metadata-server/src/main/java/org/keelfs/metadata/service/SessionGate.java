package org.keelfs.metadata.service;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.access.CommandGate;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.access.Reachability;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.metadata.audit.AuditLog;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.session.BusyDirectories;
import org.keelfs.metadata.session.CallBudgets;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimedLease;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Checks the requests of a session against its permissions (DESIGN, "Permissions"), and reports
 * denials to the audit log. The server cannot trust an unprivileged mount to enforce permissions
 * itself, so it verifies that the session can reach each inode and may use it in the requested way.
 * Confined to the service's executor.
 */
public final class SessionGate {
    private final MetadataLog log;
    private final LeaseDriver leases;
    private final AuditLog audit;
    private final CallBudgets budgets;
    private final SessionRowLimits rows;

    /** Receives the calls that a directory under construction has made fail. */
    final BusyDirectories busyDirectories;

    public SessionGate(MetadataLog log, LeaseDriver leases, AuditLog audit, Sessions sessions) {
        this.budgets = sessions.budgets();
        this.rows = new SessionRowLimits(sessions);
        this.log = log;
        this.busyDirectories = new BusyDirectories(log, sessions);
        this.leases = leases;
        this.audit = audit;
    }

    private Reachability reach(Tables tables, Session session) {
        return new Reachability(
                tables,
                session.id(),
                session.privileges(),
                id -> leases.held(session.id(), id).mode() != LeaseMode.NONE);
    }

    /**
     * Returns the errno with which the session is denied this use of the inode, or null if it is
     * allowed. ESTALE means that the volume has no such inode.
     */
    public @Nullable Errno refusal(Session session, InodeId id, Use use) {
        Errno errno = log.read(tables -> refusal(tables, session, reach(tables, session), id, use));
        if (errno != null) {
            onRefused(session, id, use, errno);
        }
        return errno;
    }

    /**
     * Like {@link #refusal}, but also admits a file whose creation is still queued in the session's
     * mount.
     */
    @Nullable Errno refusalOrEarly(Session session, InodeId id, Use use) {
        Errno errno = refusal(session, id, use);
        boolean early =
                errno == Errno.ESTALE
                        && session.privileges().role() != VolumeRole.READER
                        && log.read(tables -> EarlyChunks.areAllowed(tables, session.id(), id));
        return early ? null : errno;
    }

    /**
     * Returns those of the inodes that the session may use. A mount requests many inodes
     * speculatively, so the others are not audited as denials.
     */
    public Set<InodeId> allowed(Session session, List<InodeId> inodes, Use use) {
        return log.read(
                tables -> {
                    Reachability reach = reach(tables, session);
                    var allowed = new LinkedHashSet<>(inodes);
                    allowed.removeIf(id -> refusal(tables, session, reach, id, use) != null);
                    return allowed;
                });
    }

    private static @Nullable Errno refusal(
            Tables tables, Session session, Reachability reach, InodeId id, Use use) {
        InodeRow row = tables.inode(id);
        if (row == null || row.volume() != session.volume()) {
            return Errno.ESTALE;
        }
        if (!reach.includes(row)) {
            return Errno.EACCES;
        }
        return SessionPermissions.allows(tables, session.privileges(), row, use)
                ? null
                : SessionPermissions.refusal(session.privileges(), use);
    }

    /** Records a denial in the audit log if it was caused by a missing permission. */
    void onRefused(Session session, InodeId id, Use use, Errno errno) {
        if (errno == Errno.EACCES || errno == Errno.EROFS) {
            audit.onRefused(session, use.name().toLowerCase(Locale.ROOT), id, errno);
        }
    }

    /**
     * Marks the commands of a batch that must be refused regardless of the commands that precede
     * them.
     */
    void screen(Session session, List<IssuedCommand> commands) {
        if (session.privileges().isUnprivileged()) {
            var _ =
                    log.read(
                            tables -> {
                                SessionRow row = tables.session(session.id());
                                Reachability reach = reach(tables, session);
                                commands.replaceAll(
                                        issued ->
                                                issued.withRefusal(
                                                        row == null
                                                                ? Errno.ESTALE
                                                                : CommandGate.refusal(
                                                                        tables, row, reach,
                                                                        issued)));
                                return commands;
                            });
        }
        var _ =
                log.read(
                        tables -> {
                            QuotaBound.screen(tables, session.volume(), commands);
                            return commands;
                        });
    }

    CallBudgets budgets() {
        return budgets;
    }

    /** Throws BUSY if the reply that a claim records would exceed the limit of its session. */
    void admitClaim(String holder, Session session, long sequence) {
        if (session.privileges().isUnprivileged()
                && log.read(tables -> tables.session(session.id())) instanceof SessionRow row) {
            rows.admitReplies(row, holder, sequence, row.acknowledgedSequence());
        }
    }

    /**
     * Checks the budgets for the batch of an unprivileged session, just before it is applied.
     * Throws BUSY if one is exceeded.
     */
    void admit(String holder, SubmitRequest request, List<IssuedCommand> commands) {
        var _ =
                log.read(
                        tables -> {
                            if (tables.session(new SessionId(request.getSession()))
                                    instanceof SessionRow row) {
                                rows.admit(tables, row, holder, request, commands);
                                // Check the quotas again, because many batches may have been
                                // waiting since their first check.
                                QuotaBound.screen(tables, row.volume(), commands);
                                QuotaBound.screenGrowth(tables, row.volume(), commands);
                                if (request.getCommandsList().stream()
                                        .anyMatch(
                                                c ->
                                                        c.getCreate().getInode()
                                                                >= row.pool().end())) {
                                    budgets.requireInodeRanges(holder);
                                    budgets.onInodeRanges(holder, 1);
                                }
                            }
                            return commands;
                        });
    }

    /** Tells which leases of a request the session gets back after a restart of the server. */
    Predicate<ReclaimedLease> reclaimable(Session session, ReclaimLeasesRequest request) {
        return session.privileges().isUnprivileged()
                ? allowedLeases(session, request)
                : ownInodes(session);
    }

    /** Evicts a session that has reclaimed a lock which another session held. */
    void evictForFalseLock(SessionId session) {
        leases.evictNow(session, "it has reclaimed the lock of another session");
    }

    /** Whether the session is unprivileged, so that the server checks its permissions. */
    boolean isUnprivileged(SessionId id) {
        return log.read(
                tables ->
                        tables.session(id) instanceof SessionRow row
                                && row.privileges().isUnprivileged());
    }

    /**
     * Accepts only inodes of the session's volume, because a session must never get a lease in
     * another volume. In a cluster with a single volume every allocated inode number belongs to
     * that volume, which avoids reading inodes while all mounts are waiting.
     */
    private Predicate<ReclaimedLease> ownInodes(Session session) {
        if (log.read(tables -> tables.volumes().size()) > 1) {
            return held -> refusal(session, new InodeId(held.getInode()), Use.STAT) == null;
        }
        long last = log.read(tables -> tables.counter(Counter.INODE));
        return held -> Long.compareUnsigned(new InodeId(held.getInode()).live().value(), last) <= 0;
    }

    /**
     * Accepts the leases that the session could acquire anew, because the server cannot know what
     * it held before the restart.
     */
    private Predicate<ReclaimedLease> allowedLeases(Session session, ReclaimLeasesRequest request) {
        Map<Boolean, List<InodeId>> asked =
                request.getLeasesList().stream()
                        .collect(
                                Collectors.partitioningBy(
                                        ReclaimedLease::getWrite,
                                        Collectors.mapping(
                                                held -> new InodeId(held.getInode()),
                                                Collectors.toList())));
        Set<InodeId> read = allowed(session, asked.getOrDefault(false, List.of()), Use.STAT);
        Set<InodeId> written = allowed(session, asked.getOrDefault(true, List.of()), Use.WRITE);
        return held -> (held.getWrite() ? written : read).contains(new InodeId(held.getInode()));
    }
}
