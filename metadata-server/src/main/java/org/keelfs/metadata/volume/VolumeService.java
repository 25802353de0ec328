package org.keelfs.metadata.volume;

import java.util.List;
import java.util.concurrent.Executor;
import org.keelfs.base.Clock;
import org.keelfs.base.Plural;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.SteppedJob;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.RemovedVolumeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code volume passwd} and {@code volume remove}, and deletes the contents of removed
 * volumes in small background steps. The progress of a removal is kept in the tables, so the next
 * leader continues it. Confined to the service's executor.
 */
public final class VolumeService {
    private static final Logger LOG = LoggerFactory.getLogger(VolumeService.class);

    /**
     * Directory entries and chunks deleted per step. That is a few milliseconds of work, and
     * amounts to 2,500 files a second.
     */
    private static final int ROWS_MAX = 256;

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Sessions sessions;
    private final LeaseDriver leases;

    /** The volume of the previous step, so that removals proceed round-robin. */
    private int lastVolume;

    private final SteppedJob job;

    /** One step of a removal. The result is whether the removal is complete. */
    private record VolumeStepTransaction(int volume) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            return VolumeRemovals.step(tables, volume, ROWS_MAX);
        }
    }

    public VolumeService(ServiceContext context, Sessions sessions, LeaseDriver leases) {
        this.log = context.log();
        this.job = new SteppedJob(log, context.executor());
        this.executor = context.executor();
        this.clock = context.clock();
        this.sessions = sessions;
        this.leases = leases;
    }

    /** Registers the requests that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(
                Rpcs.VOLUME_PASSWD,
                (rpc, request) ->
                        answer(
                                rpc,
                                new ReplaceKeyringTransaction(request),
                                "Volume '" + request.getName() + "' has a new password"));
        routes.add(
                Rpcs.VOLUME_REMOVE,
                (rpc, request) ->
                        answer(
                                rpc,
                                new RemoveVolumeTransaction(
                                        request, rpc.peer().identity(), clock.wallNs() / 1_000_000),
                                "Volume '" + request.getName() + "' is being removed"));
    }

    /**
     * Submits a transaction, and replies after a log sync. An error waits for the sync too, because
     * it tells a caller who retries a removal that the removal has happened.
     */
    private void answer(RpcRequest rpc, Transaction<Integer> command, String done) {
        var applied =
                log.submit(command)
                        .thenApply(
                                result -> {
                                    LOG.info("{}", done);
                                    return VolumeChangeReply.newBuilder()
                                            .setEndedInvitations(result.result())
                                            .build();
                                });
        CallReplies.send(
                rpc,
                CallReplies.orRefusal(Rpcs.VOLUME_REMOVE, applied)
                        .thenComposeAsync(
                                reply -> log.syncRead().thenApplyAsync(_ -> reply, executor),
                                executor));
    }

    /** Does one step. Called ten times a second. */
    public void tick() {
        RemovedVolumeRow row =
                job.isStepping()
                        ? null
                        : log.read(tables -> tables.removedVolumes().next(lastVolume));
        if (row == null) {
            return;
        }
        VolumeRow volume = row.volume();
        lastVolume = volume.id();
        for (Sessions.Session session : List.copyOf(sessions.all())) {
            if (session.volume() == volume.id() && leases.isOpen(session.id())) {
                leases.evictNow(session.id(), "its volume is removed");
            }
        }
        job.step(
                new VolumeStepTransaction(volume.id()),
                isOver -> {
                    if (isOver) {
                        LOG.info(
                                "Volume '{}' is removed, with {}",
                                volume.name(),
                                Plural.of(row.removedInodes(), "inode"));
                    }
                });
    }
}
