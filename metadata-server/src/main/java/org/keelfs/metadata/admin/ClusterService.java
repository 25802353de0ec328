package org.keelfs.metadata.admin;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.heal.SetHealingTransaction;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.metadata.nodes.NodeReport;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.service.Wire;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.metadata.users.UserLists;
import org.keelfs.model.DiskClass;
import org.keelfs.model.SessionId;
import org.keelfs.report.Units;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.DiagnoseRequest;
import org.keelfs.wire.proto.MetadataProto.HealReply;
import org.keelfs.wire.proto.MetadataProto.HealRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeDetails;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRemoval;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the calls that create and list volumes, report the state and free space of the cluster,
 * and control the healing rate. Confined to the service's executor.
 */
public final class ClusterService {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterService.class);

    private static final long DIAGNOSE_TIMEOUT_MS = 8_000;

    /** Free inode numbers in statfs. The real limit is 2^63. */
    private static final long INODES_FREE = 1L << 40;

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final NodeTable nodes;
    private final Healer healer;
    private final ClusterStatus status;
    private final MetadataGroup group;
    private final Blockers blockers;
    private final Sessions sessions;
    private final long configuredRate;

    /**
     * @param configuredRate bytes per second that each node copies, until an administrator says
     *     otherwise
     */
    public ClusterService(
            ServiceContext context,
            NodeTable nodes,
            Healer healer,
            ClusterStatus status,
            MetadataGroup group,
            Blockers blockers,
            Sessions sessions,
            long configuredRate) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.nodes = nodes;
        this.healer = healer;
        this.status = status;
        this.group = group;
        this.blockers = blockers;
        this.sessions = sessions;
        this.configuredRate = configuredRate;
        healer.setRate(
                context.log()
                        .read(tables -> SetHealingTransaction.inEffect(tables, configuredRate)));
    }

    /** Registers the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.VOLUME, this::volume);
        routes.add(Rpcs.HEAL, this::heal);
        routes.add(Rpcs.STATUS, this::status);
        routes.add(
                Rpcs.DIAGNOSE,
                (rpc, request) -> diagnose(rpc, new SessionId(request.getSession())));
        routes.add(Rpcs.EXPLAIN, blockers::explain);
    }

    private void status(RpcRequest rpc, StatusRequest request) {
        var reply = status.read(rpc.role() == Role.ADMIN).toBuilder();
        if (request.getRootHosts() && rpc.role() == Role.ADMIN) {
            long nowMs = clock.wallNs() / 1_000_000;
            reply.addAllRootHosts(
                    log.read(tables -> new UserLists(tables, nowMs).rootHosts(sessions.holders())));
        }
        reply.addAllVolumeRemovals(removals(rpc));
        rpc.reply(reply.addAllMembers(group.status()).build());
    }

    /**
     * Forwards a DIAGNOSE call to a mount, which can be reached only over the connection that it
     * opened.
     */
    private void diagnose(RpcRequest rpc, SessionId mount) {
        Session session = sessions.find(mount);
        RpcPeer peer = session == null ? null : session.peer();
        if (peer == null) {
            rpc.fail(RpcStatus.UNREACHABLE, "the mount is not connected");
            return;
        }
        CallReplies.send(
                rpc,
                peer.call(
                        Rpcs.DIAGNOSE, DiagnoseRequest.getDefaultInstance(), DIAGNOSE_TIMEOUT_MS));
    }

    private void volume(RpcRequest rpc, VolumeRequest request) {
        switch (request.getRequestCase()) {
            case CREATE -> createVolume(rpc, request.getCreate());
            case INFO -> {
                List<VolumeRow> found =
                        volumes(rpc).stream()
                                .filter(row -> row.name().equals(request.getInfo()))
                                .toList();
                rpc.reply(
                        found.isEmpty()
                                ? Rpcs.VOLUME.refusal(
                                        new FsException(
                                                Errno.ENOENT,
                                                "there is no volume '" + request.getInfo() + "'"))
                                : withUsage(found));
            }
            case LIST ->
                    rpc.reply(
                            withUsage(volumes(rpc)).toBuilder()
                                    .addAllRemovals(removals(rpc))
                                    .build());
            case DETAILS -> rpc.reply(details(rpc, request.getDetails()));
            case REQUEST_NOT_SET ->
                    rpc.reply(Rpcs.VOLUME.refusal(new FsException(Errno.EINVAL, "nothing asked")));
        }
    }

    /** The volumes that are visible to a caller. The dashboard calls without a certificate. */
    private List<VolumeRow> volumes(RpcRequest rpc) {
        if (rpc.role() == Role.ADMIN) {
            return log.read(tables -> tables.volumes());
        }
        PeerIdentity caller = rpc.peer().identity();
        return log.read(
                tables -> {
                    var accounts = new Accounts(tables);
                    return tables.volumes().stream()
                            .flatMap(row -> Stream.ofNullable(accounts.visible(caller, row)))
                            .toList();
                });
    }

    /**
     * The volume removals that the caller would have been permitted to request. The monitor calls
     * as an administrator without a certificate.
     */
    private List<VolumeRemoval> removals(RpcRequest rpc) {
        return log.read(
                tables -> {
                    var accounts = new Accounts(tables);
                    return tables.removedVolumes().all().stream()
                            .filter(
                                    row ->
                                            rpc.role() == Role.ADMIN
                                                    || accounts.mayRemove(
                                                            rpc.peer().identity(), row.volume()))
                            .map(
                                    row ->
                                            VolumeRemoval.newBuilder()
                                                    .setVolume(Wire.encode(row.volume()))
                                                    .setRemovedFiles(row.removedInodes())
                                                    .setHeld(
                                                            VolumeRemovals.isHeld(
                                                                    tables, row.volume().id()))
                                                    .build())
                            .toList();
                });
    }

    private VolumeReply details(RpcRequest rpc, int volume) {
        if (rpc.role() != Role.ADMIN) {
            throw new RpcException(RpcStatus.REFUSED, "only an administrator sees these details");
        }
        VolumeRow row = log.read(tables -> tables.volume(volume));
        if (row == null) {
            return Rpcs.VOLUME.refusal(
                    new FsException(Errno.ENOENT, "there is no volume " + volume));
        }
        VolumeDetails.Builder details =
                log.read(tables -> DeviceLists.of(tables, row, blockers::lockHolders));
        return VolumeReply.newBuilder()
                .setDetails(
                        details.addAllPackRuns(sessions.packRuns().in(volume))
                                .setMisplaced(healer.classMoves().ofVolume(volume)))
                .build();
    }

    private VolumeReply withUsage(List<VolumeRow> rows) {
        var reply = VolumeReply.newBuilder();
        for (VolumeRow row : rows) {
            Usage used = log.read(tables -> tables.usage().sum(QuotaAccount.ofVolume(row.id())));
            reply.addVolumes(Wire.encode(row).toBuilder().setUsedBytes(used.capped().bytes()));
        }
        return reply.build();
    }

    private void createVolume(RpcRequest rpc, VolumeInfo volume) {
        if (rpc.role() != Role.ADMIN) {
            throw new RpcException(RpcStatus.REFUSED, "only an administrator makes volumes");
        }
        var command =
                new CreateVolumeTransaction(
                        volume.getName(),
                        volume.getChunkBytes(),
                        volume.getReplicas(),
                        volume.getKeyring().toByteArray(),
                        volume.getRootUid(),
                        volume.getRootGid(),
                        clock.wallNs());
        VolumeClasses classes;
        try {
            classes = VolumeClasses.of(DiskClass.parse(volume.getDiskClass()));
            nodes.placement().requireClasses(classes, volume.getReplicas(), clock.nanoTime());
        } catch (FsException e) {
            rpc.reply(Rpcs.VOLUME.refusal(e));
            return;
        }
        var _ =
                log.submitSynced(tables -> create(tables, command, classes))
                        .whenCompleteAsync(
                                (row, failure) -> {
                                    if (failure == null) {
                                        LOG.info("Volume '{}' is created", row.name());
                                        rpc.reply(
                                                VolumeReply.newBuilder()
                                                        .addVolumes(Wire.encode(row))
                                                        .build());
                                    } else if (Futures.cause(failure) instanceof FsException e) {
                                        rpc.reply(Rpcs.VOLUME.refusal(e));
                                    } else {
                                        CallReplies.fail(rpc, failure);
                                    }
                                },
                                executor);
    }

    private static VolumeRow create(
            Tables tables, CreateVolumeTransaction command, VolumeClasses classes) {
        if (classes.equals(VolumeClasses.NONE)) {
            return command.apply(tables);
        }
        MetadataFormat.requireDiskClasses(tables);
        VolumeRow row = command.apply(tables).withClasses(classes);
        tables.putVolume(row);
        tables.putCounter(Counter.DISK_CLASSES, 1);
        return row;
    }

    /** Pauses healing or changes its rate. The setting survives a restart of the server. */
    private void heal(RpcRequest rpc, HealRequest request) {
        CallReplies.send(
                rpc,
                log.submitSynced(SetHealingTransaction.of(request, configuredRate))
                        .thenApplyAsync(
                                rate -> {
                                    LOG.info(
                                            "The rate limit of healing is {}/s per node",
                                            Units.bytes(rate));
                                    healer.setRate(rate);
                                    return HealReply.getDefaultInstance();
                                },
                                executor));
    }

    /**
     * Reports space as a user of the volume sees it: in bytes of file data, counting as free only
     * what can really be placed.
     */
    public void statfs(RpcRequest rpc, int volume) {
        if (nodes.expectsReports(clock.nanoTime())) {
            // A reply now would show a full or much smaller cluster. The mount retries.
            rpc.fail(RpcStatus.BUSY, "storage nodes have yet to report their space");
            return;
        }
        VolumeRow row = log.read(tables -> tables.volume(volume));
        int replicas = row == null ? 1 : row.replicas();
        VolumeClasses classes = row == null ? VolumeClasses.NONE : row.classes();
        List<Candidate> pool = nodes.placement().pool(replicas, classes, clock.nanoTime());
        Set<DiskClass> counted = EnumSet.noneOf(DiskClass.class);
        pool.forEach(node -> counted.add(node.diskClass()));
        // Other classes take the replicas for which a small class has no node.
        int copies =
                classes.main() == DiskClass.NONE ? replicas : Math.clamp(pool.size(), 1, replicas);
        long used = 0;
        long unused = 0;
        for (NodeReport disk :
                nodes.reportsByFileSystem(
                        each -> classes.includes(each) || counted.contains(each))) {
            used += Math.max(0, disk.totalBytes() - disk.freeBytes());
            unused += disk.freeBytes();
        }
        // Placement assumes that each node has a disk of its own.
        long placeable = nodes.placement().placeableBytes(replicas, classes, clock.nanoTime());
        long free = Math.min(placeable, unused / copies);
        long inodes = log.read(tables -> tables.counter(Counter.LIVE_INODES));
        rpc.reply(
                StatfsReply.newBuilder()
                        .setTotalBytes(used / copies + free)
                        .setFreeBytes(free)
                        .setInodes(inodes + INODES_FREE)
                        .setInodesFree(INODES_FREE)
                        .setIncomplete(
                                !nodes.haveReported(replicas)
                                        || (classes.main() != DiskClass.NONE
                                                && nodes.awaitsRegistrations(clock.nanoTime())))
                        .build());
    }
}
