package org.keelfs.metadata.audit;

import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditContext;
import org.keelfs.audit.AuditTexts;
import org.keelfs.audit.CommandTrail;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.metadata.audit.AuditTransaction.Pending;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.wire.proto.AuditProto.AuditEvent;

/**
 * Writes the audit events that are not part of a namespace command. Events are queued and written
 * in batches about once a second, without a sync of their own. Thread-safe.
 */
public final class AuditLog implements AutoCloseable {
    /**
     * The holder to which failed logins and similar events are charged. Their names may be forged,
     * so they all share one allowance.
     */
    private static final String STRANGERS = "(strangers)";

    private static final long INTERVAL_NS = 1_000_000_000L;

    /**
     * Maximum events written in one tick, which occupies the executor for some ten milliseconds.
     */
    private static final int TICK_EVENTS = 4_096;

    /**
     * Maximum events written by a flush, for which a reader of the log or the end of a term waits.
     */
    private static final int FLUSH_EVENTS = 65_536;

    private final MetadataLog log;
    private final Clock clock;
    private final BooleanSupplier diskFull;
    private final AuditQueue queue = new AuditQueue();
    private volatile long dueNs;
    private volatile boolean onlyCounts;

    /**
     * Takes the log over for a term.
     *
     * @param diskFull whether only the reserve of the server's disk is left. Events of sessions are
     *     then only counted
     */
    public AuditLog(MetadataLog log, Clock clock, long limitBytes, BooleanSupplier diskFull) {
        this.log = log;
        this.clock = clock;
        this.diskFull = diskFull;
        this.dueNs = clock.nanoTime() + INTERVAL_NS;
        var _ = log.submit(new AuditTransaction.Begin(limitBytes, nowMs())).join();
    }

    long nowMs() {
        return clock.wallNs() / 1_000_000;
    }

    /**
     * Records that the server denied a session's call for lack of permission. Never blocks.
     *
     * @param action what the session requested, for example "lookup" or "write"
     */
    public void onRefused(Session session, String action, InodeId inode, Errno errno) {
        RpcPeer peer = session.peer();
        var event =
                AuditEvent.newBuilder()
                        .setAction(action)
                        .setInode(inode.value())
                        .setErrno(errno.number());
        add(peer == null ? STRANGERS : peer.commonName(), session, event, null);
    }

    /**
     * Records a login, or another event that is not part of an authenticated call. Never blocks.
     *
     * @param who name of the user or host; the caller may have forged it
     * @param errno the error, or null on success
     */
    public void onEvent(String who, String action, String detail, @Nullable Errno errno) {
        var event =
                AuditEvent.newBuilder()
                        .setWho(AuditTexts.text(who))
                        .setAction(action)
                        .setDetail(AuditTexts.text(detail))
                        .setErrno(errno == null ? 0 : errno.number());
        add(errno == null ? who : STRANGERS, event);
    }

    /** Queues an event of a session. A user's session has only one uid. */
    void add(String holder, Session session, AuditEvent.Builder event, @Nullable Name name) {
        if (session.privileges().isLoggedInUser()) {
            CommandTrail.setUser(event, session.privileges(), 0);
        }
        event.setSession(session.id().value()).setTimeMs(nowMs());
        queue.add(holder, new Pending(event.build(), session.volume(), name), !onlyCounts);
    }

    /** Queues an event without a path. */
    void add(String holder, AuditEvent.Builder event) {
        queue.add(
                holder,
                new Pending(event.setTimeMs(nowMs()).build(), 0, null),
                !onlyCounts || event.getErrno() == 0);
    }

    /** Writes an event without a path at once. */
    void write(String holder, AuditEvent.Builder event) {
        write(holder, List.of(new Pending(event.build(), 0, null)));
    }

    private void write(String holder, List<Pending> events) {
        // The log reports its own failures, and each of them ends the term.
        var _ = log.submit(new AuditTransaction.Append(AuditContext.now(holder, clock), events));
    }

    /** Writes the waiting events when they are due. */
    public void tick() {
        if (clock.nanoTime() - dueNs >= 0 && writeSome(TICK_EVENTS)) {
            dueNs = clock.nanoTime() + INTERVAL_NS;
            onlyCounts = diskFull.getAsBoolean();
        }
    }

    /** Writes the waiting events now. */
    void flush() {
        boolean _ = writeSome(FLUSH_EVENTS);
    }

    /** Returns whether no event is left. */
    private boolean writeSome(int eventsMax) {
        int written = 0;
        while (written < eventsMax) {
            AuditQueue.Batch batch = queue.take();
            if (batch == null) {
                return true;
            }
            write(batch.holder(), batch.events());
            written += batch.events().size();
        }
        return false;
    }

    @Override
    public void close() {
        flush();
    }
}
