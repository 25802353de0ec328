package org.keelfs.client.meta;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.namespace.InodePool;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.InodePoolValue;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;

/** One session as the server opened it, and what it has sent. */
final class OpenSession {
    final long id;
    final VolumeInfo volume;
    final long leaseTermMs;
    final long renewMs;
    final UnsyncedCommands commands;

    /** Only one task at a time brings a restarted server up to date. */
    final AtomicBoolean recovering = new AtomicBoolean();

    /**
     * Number of the server's process that answered last. The number changes when the server
     * restarts.
     */
    volatile long newestIncarnation;

    /** Number of the process that has all commands that were answered before its start. */
    volatile long incarnation;

    /** Number of the process at which all leases are reclaimed. */
    volatile long reclaimedIncarnation;

    /** From the newest answer. */
    volatile InodePool pool;

    OpenSession(OpenSessionReply reply) {
        id = reply.getSession();
        volume = reply.getVolume();
        leaseTermMs = reply.getLeaseTermMs();
        renewMs = reply.getRenewMs();
        newestIncarnation = reply.getServerIncarnation();
        incarnation = newestIncarnation;
        reclaimedIncarnation = newestIncarnation;
        commands = new UnsyncedCommands(newestIncarnation);
        pool = decode(reply.getInodePool());
    }

    /** Whether a restarted server still waits for this session. */
    boolean isBehind() {
        return reclaimedIncarnation != newestIncarnation;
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
    SubmitRequest request(long first, List<Command> batch, boolean sync) {
        return SubmitRequest.newBuilder()
                .setSession(id)
                .setFirstSequence(first)
                .addAllCommands(batch)
                .setSync(sync)
                .setAcknowledgedSequence(commands.acknowledged())
                .setServerIncarnation(incarnation)
                .build();
    }
}
