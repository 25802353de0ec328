package org.keelfs.client.meta;

import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.model.SessionRights;
import org.keelfs.schema.InodePool;
import org.keelfs.wire.RightsCodec;
import org.keelfs.wire.proto.MetadataProto.InodePoolValue;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;

/** One session as the server opened it, and what it has sent. */
public final class OpenSession {
    final long id;
    final VolumeInfo volume;
    final SessionRights rights;
    final long leaseTermMs;
    final long renewMs;
    public final CommandNumbers commands = new CommandNumbers();

    /** Only one task at a time reclaims from a restarted server. */
    final AtomicBoolean recovering = new AtomicBoolean();

    /** The highest incarnation of the server that has answered. */
    private volatile long incarnation;

    /** The incarnation from which all leases and locks are reclaimed. */
    private volatile long reclaimedIncarnation;

    /** From the newest answer. */
    volatile InodePool pool;

    /** Whether the server has suspended the session. No call leaves meanwhile. */
    private volatile boolean suspended;

    /** Whether commands from before a suspension are unanswered. Only these leave meanwhile. */
    volatile boolean replaying;

    public OpenSession(OpenSessionReply reply) {
        id = reply.getSession();
        volume = reply.getVolume();
        rights = reply.hasRights() ? RightsCodec.decode(reply.getRights()) : SessionRights.ROOT;
        leaseTermMs = reply.getLeaseTermMs();
        renewMs = reply.getRenewMs();
        incarnation = reply.getServerIncarnation();
        reclaimedIncarnation = incarnation;
        pool = decode(reply.getInodePool());
    }

    /** Whether a restarted server still waits for this session. */
    boolean isBehind() {
        return reclaimedIncarnation != incarnation;
    }

    public long incarnation() {
        return incarnation;
    }

    /** A renewal is answered. Returns whether it shows a later server, or a new suspension. */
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
     * Runs a short task, unless a later server is known. So the mount takes a grant either before
     * its reclaim begins, or not at all. Returns whether the task ran.
     */
    public synchronized boolean runAt(long expected, Runnable task) {
        if (incarnation != expected) {
            return false;
        }
        task.run();
        return true;
    }

    /** A renewal. The server waits until it reads its own incarnation in one. */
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
