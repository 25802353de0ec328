package org.keelfs.client.meta;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.CallerValue;
import org.keelfs.wire.proto.MetadataProto.InodePoolValue;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;

/**
 * The state of one session with the metadata server: the parameters that the server returned when
 * it opened the session, the numbering of its commands, and the progress of recovery after a server
 * restart or a suspension. An incarnation is one start of a single server, or one term of a leader.
 */
final class OpenSession {
    final long id;
    final VolumeInfo volume;

    final long leaseTermMs;
    final long renewMs;
    public final CommandNumbers commands;

    private final OpenSessionReply opened;
    private final Cell recorded;
    private final Cell recordedReclaim;

    /** The incarnation to which RESUME may have been sent, or 0. */
    private volatile long resumingIncarnation;

    /** Only one task at a time reclaims from a restarted server. */
    final AtomicBoolean recovering = new AtomicBoolean();

    /** The highest server incarnation that has replied. */
    private volatile long incarnation;

    /** The incarnation from which all leases and locks are reclaimed. */
    private volatile long reclaimedIncarnation;

    /** The permissions, which renewals can narrow. */
    volatile SessionPrivileges privileges;

    private volatile boolean narrowed;

    /** The inode numbers from the latest reply. */
    volatile InodePool pool;

    /** Whether the server has suspended the session. No call is sent while it is suspended. */
    private volatile boolean suspended;

    /**
     * Whether commands from before a suspension are awaiting replies. Only those commands are sent
     * during that time.
     */
    volatile boolean replaying;

    public OpenSession(OpenSessionReply reply, MountRecord record) {
        id = reply.getSession();
        opened = reply.toBuilder().clearKeys().clearRevokedNodes().build();
        commands = new CommandNumbers(id, record);
        recorded = record.cell();
        recordedReclaim = record.cell();
        volume = reply.getVolume();
        privileges =
                reply.hasRights()
                        ? PrivilegesCodec.decode(reply.getRights())
                        : SessionPrivileges.ROOT;
        leaseTermMs = reply.getLeaseTermMs();
        renewMs = reply.getRenewMs();
        incarnation = reply.getServerIncarnation();
        reclaimedIncarnation = incarnation;
        pool = decode(reply.getInodePool());
    }

    /** Returns the session that the previous process has recorded. */
    static OpenSession inherited(Facts facts, MountRecord record) {
        var s =
                new OpenSession(
                        facts.of(Fact.Session.class).findFirst().orElseThrow().opened(), record);
        facts.of(Fact.Reclaimed.class)
                .filter(fact -> fact.session() == s.id)
                .forEach(
                        fact -> {
                            s.incarnation = fact.incarnation();
                            s.onResuming(fact.resuming());
                            s.onReclaimed(fact.incarnation());
                        });
        facts.of(Fact.UnusedInodes.class)
                .filter(fact -> fact.session() == s.id)
                .forEach(fact -> s.pool = fact.pool());
        facts.of(Fact.NextCommand.class)
                .filter(fact -> fact.session() == s.id)
                .forEach(fact -> s.commands.continueAt(fact.sequence()));
        facts.of(Fact.QueueSent.class).forEach(sent -> s.commands.inherit(sent.firstSequence()));
        facts.of(Fact.BatchSent.class)
                .filter(sent -> sent.batch().getSession() == s.id)
                .forEach(sent -> s.commands.inherit(sent.batch().getFirstSequence()));
        return s;
    }

    /** Makes this the session that a successor continues, in place of the previous one. */
    void replaceInRecord(@Nullable OpenSession previous) {
        recorded.set(new Fact.Session(opened));
        recordedReclaim.set(new Fact.Reclaimed(id, reclaimedIncarnation, resumingIncarnation));
        if (previous != null) {
            previous.recorded.clear();
            previous.recordedReclaim.clear();
            previous.commands.forget();
        }
    }

    /** All leases and locks are judged, and RESUME is about to be sent to this incarnation. */
    synchronized void onResuming(long at) {
        resumingIncarnation = at;
        recordedReclaim.set(new Fact.Reclaimed(id, reclaimedIncarnation, at));
    }

    boolean isResuming(long at) {
        return resumingIncarnation == at;
    }

    /**
     * Returns whether a restarted server is still waiting for this session to reclaim its leases
     * and locks.
     */
    boolean isBehind() {
        return reclaimedIncarnation != incarnation;
    }

    public long incarnation() {
        return incarnation;
    }

    /**
     * Applies the reply to a renewal. Returns whether it reveals a later server incarnation or a
     * new suspension.
     */
    public synchronized boolean learn(RenewReply reply) {
        if (reply.hasRights()) {
            SessionPrivileges left =
                    privileges.intersect(PrivilegesCodec.decode(reply.getRights()));
            if (!left.equals(privileges)) {
                privileges = left;
                narrowed = true;
            }
        }
        boolean later = reply.getServerIncarnation() > incarnation;
        if (later) {
            suspended = reply.getSuspended();
            incarnation = reply.getServerIncarnation();
        }
        return later;
    }

    public boolean isSuspended() {
        return suspended;
    }

    /**
     * The leases and locks are reclaimed from this incarnation, and the session has resumed there.
     */
    public synchronized void onReclaimed(long from) {
        reclaimedIncarnation = from;
        recordedReclaim.set(new Fact.Reclaimed(id, from, resumingIncarnation));
        suspended &= from != incarnation;
    }

    /**
     * Runs a short task unless a later server incarnation is known, so that the mount accepts a
     * grant either before its reclaim begins or not at all. Returns whether the task ran.
     */
    public synchronized boolean runAt(long expected, Runnable task) {
        if (incarnation != expected) {
            return false;
        }
        task.run();
        return true;
    }

    /**
     * Builds a renewal request. A restarted server waits until a renewal names its own incarnation
     * as reclaimed.
     */
    public RenewRequest.Builder renewal(long progress) {
        return RenewRequest.newBuilder()
                .setSession(id)
                .setProgress(progress)
                .setReclaimedIncarnation(reclaimedIncarnation);
    }

    /** Whether a renewal extends the leases. Only a server that knows them can promise that. */
    public boolean isExtendedBy(RenewRequest request, RenewReply reply) {
        return reply.getServerIncarnation() == request.getReclaimedIncarnation()
                && reply.getServerIncarnation() == incarnation;
    }

    void learnPool(SubmitReply reply) {
        if (reply.hasInodePool()) {
            pool = decode(reply.getInodePool());
        }
    }

    private static InodePool decode(InodePoolValue value) {
        return new InodePool(
                value.getNext(), value.getEnd(), value.getSpare(), value.getSpareEnd());
    }

    /** A batch without its commands, numbered from {@code first}. */
    public SubmitRequest.Builder request(long first) {
        return SubmitRequest.newBuilder()
                .setSession(id)
                .setFirstSequence(first)
                .setAcknowledgedSequence(commands.acknowledged())
                .setServerIncarnation(incarnation);
    }

    SubmitRequest request(long first, BatchSource batch) {
        SubmitRequest.Builder request = request(first);
        batch.addTo(request);
        if (narrowed) {
            request.getCommandsBuilderList().forEach(command -> narrow(command.getCallerBuilder()));
        }
        return request.build();
    }

    /**
     * Drops the groups and capabilities that the session has lost since it accepted a command. The
     * server would refuse the command even if its user may make the change without them.
     */
    private void narrow(CallerValue.Builder caller) {
        SessionPrivileges left = privileges;
        if (left.hasUid(caller.getUid())) {
            List<Integer> groups = caller.getGroupsList().stream().filter(left::hasGid).toList();
            caller.clearCapabilities().clearMapped().clearGroups().addAllGroups(groups);
            if (!left.hasGid(caller.getGid())) {
                caller.setGid(SessionPrivileges.NOBODY);
            }
        }
    }
}
