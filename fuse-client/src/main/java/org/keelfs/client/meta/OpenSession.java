package org.keelfs.client.meta;

import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.PrivilegesCodec;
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
    final SessionPrivileges privileges;
    final long leaseTermMs;
    final long renewMs;
    public final CommandNumbers commands = new CommandNumbers();

    /** Only one task at a time reclaims from a restarted server. */
    final AtomicBoolean recovering = new AtomicBoolean();

    /** The highest server incarnation that has replied. */
    private volatile long incarnation;

    /** The incarnation from which all leases and locks are reclaimed. */
    private volatile long reclaimedIncarnation;

    /** The inode numbers from the latest reply. */
    volatile InodePool pool;

    /** Whether the server has suspended the session. No call is sent while it is suspended. */
    private volatile boolean suspended;

    /**
     * Whether commands from before a suspension are awaiting replies. Only those commands are sent
     * during that time.
     */
    volatile boolean replaying;

    public OpenSession(OpenSessionReply reply) {
        id = reply.getSession();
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

    /** Describes the session for a successor, as if the server had just opened it. */
    OpenSessionReply describe(InodePool unused) {
        return OpenSessionReply.newBuilder()
                .setSession(id)
                .setVolume(volume)
                .setRights(PrivilegesCodec.encode(privileges))
                .setLeaseTermMs((int) leaseTermMs)
                .setRenewMs((int) renewMs)
                .setServerIncarnation(incarnation)
                .setInodePool(
                        InodePoolValue.newBuilder()
                                .setNext(unused.next())
                                .setEnd(unused.end())
                                .setSpare(unused.spare())
                                .setSpareEnd(unused.spareEnd()))
                .build();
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
        return request.build();
    }
}
