package org.keelfs.client.meta;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.model.SessionRights;
import org.keelfs.namespace.InodePool;
import org.keelfs.wire.RightsCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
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
    public volatile long reclaimedIncarnation;

    /** From the newest answer. */
    volatile InodePool pool;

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

    /** A server has answered. Returns whether it is a later one than all before. */
    public synchronized boolean learnIncarnation(long answered) {
        boolean later = answered > incarnation;
        if (later) {
            incarnation = answered;
        }
        return later;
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

    /** A batch of commands, numbered from {@code first}. */
    public SubmitRequest request(long first, List<Command> batch) {
        return SubmitRequest.newBuilder()
                .setSession(id)
                .setFirstSequence(first)
                .addAllCommands(batch)
                .setAcknowledgedSequence(commands.acknowledged())
                .setServerIncarnation(incarnation)
                .build();
    }
}
