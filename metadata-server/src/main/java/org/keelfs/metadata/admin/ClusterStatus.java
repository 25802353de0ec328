package org.keelfs.metadata.admin;

import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Release;
import org.keelfs.crypto.BackupKey;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeReport;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.ClassPlacement;
import org.keelfs.metadata.placement.PlaceableSpace;
import org.keelfs.metadata.quota.QuotaLists;
import org.keelfs.metadata.restore.BackupHolds;
import org.keelfs.metadata.service.ServerDisk;
import org.keelfs.metadata.session.MountActivity;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.snapshot.SnapshotSummaries;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.Restores;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.SessionReport;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.PackTotals;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.PackCounts;
import org.keelfs.wire.proto.MetadataProto.ShortChunks;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotCounts;
import org.keelfs.wire.proto.VolumesProto.ClassProgress;
import org.keelfs.wire.proto.VolumesProto.ClassStatus;

/**
 * Collects the state of the cluster into one message, for administrators, the dashboard and the
 * alerts. Confined to the service's executor.
 */
public final class ClusterStatus {
    /** The limit of the field cut_off_mount, with its tag and length. */
    private static final int CUT_OFF_MOUNT_BYTES_MAX = 260;

    private static final long RECALLS_SHOWN_NS = TimeUnit.MINUTES.toNanos(10);

    private final MetadataLog log;
    private final Clock clock;
    private final NodeTable nodes;
    private final LeaseTable leases;
    private final ReplicaCensus census;
    private final Healer healer;
    private final Sessions sessions;
    private final ServerDisk disk;
    private final BackupHolds holds;

    public ClusterStatus(
            ServiceContext context,
            NodeTable nodes,
            LeaseTable leases,
            ReplicaCensus census,
            Healer healer,
            Sessions sessions,
            ServerDisk disk,
            BackupHolds holds) {
        this.log = context.log();
        this.clock = context.clock();
        this.holds = holds;
        this.nodes = nodes;
        this.leases = leases;
        this.census = census;
        this.healer = healer;
        this.sessions = sessions;
        this.disk = disk;
    }

    /**
     * Returns the current state.
     *
     * @param withMounts whether to include the activity of each mount, with file paths; for
     *     administrators only
     */
    StatusReply read(boolean withMounts) {
        StatusReply.Builder reply =
                StatusReply.newBuilder()
                        .setSessions(leases.sessionCount())
                        .setLeases(leases.leaseCount())
                        .setLeaseLimit(
                                (int) leases.reachedLimit(clock.nanoTime() - RECALLS_SHOWN_NS))
                        .setMetadataTotalBytes(disk.totalBytes())
                        .setMetadataFreeBytes(disk.freeBytes())
                        .setHealingChunks(healer.movingChunks())
                        .setHealedChunks(healer.progress().chunks())
                        .setHealedBytes(healer.progress().bytes())
                        .setHealingNeeds(healer.needs())
                        .setHealingMs(healer.progress().ms(clock.nanoTime()))
                        .setHealingPaused(healer.bytesPerSecond() == 0)
                        .setHealingBytesPerSecond(healer.bytesPerSecond())
                        .setNonVotingChunks(census.nonVotingChunks())
                        .setLostSectors(healer.lostRanges().sectorCount())
                        .setCounted(census.isComplete());
        var shortOfReplicas = census.shortOfReplicas();
        // The census may include chunks that have since been deleted, and their count must not
        // exceed the total.
        long shortCount = shortOfReplicas.values().stream().mapToLong(Long::longValue).sum();
        log.read(
                tables ->
                        reply.setInodes(tables.counter(Counter.LIVE_INODES))
                                .setRestored(Restores.isPending(tables))
                                .setFormat((int) tables.counter(Counter.FORMAT))
                                .setSingleMetadata(tables.counter(Counter.SINGLE_METADATA) != 0)
                                .setMissingChunks(
                                        tables.missingAfter(0, MessageLimits.GARBAGE_COUNTED_MAX)
                                                .size())
                                .setChunks(
                                        Math.max(tables.counter(Counter.LIVE_CHUNKS), shortCount))
                                .setGarbageChunks(
                                        tables.garbageAfter(0, MessageLimits.GARBAGE_COUNTED_MAX)
                                                .size()));
        long now = clock.nanoTime();
        shortOfReplicas.forEach(
                (how, chunks) ->
                        reply.addShortChunks(
                                ShortChunks.newBuilder()
                                        .setLeft(how.left())
                                        .setOf(how.of())
                                        .setChunks(chunks)));
        Set<NodeId> leaving = healer.leaving();
        reply.setSharedRackChunks(census.crowded().racks())
                .setSharedHostChunks(census.crowded().hosts());
        nodes.all().stream()
                .filter(node -> !node.row().gone())
                .map(node -> node(node, now, leaving))
                .map(ClusterStatus::shortened)
                .forEach(reply::addNodes);
        if (log.read(tables -> tables.authority().backupKey()) instanceof byte[] key) {
            reply.setBackupKeyId(new BackupKey(key).id());
        }
        reply.setPacks(packs());
        reply.setSnapshots(
                log.<SnapshotCounts>read(tables -> SnapshotSummaries.counts(tables, withMounts)));
        addCutOffMounts(reply, withMounts);
        addSpace(reply, withMounts, now);
        if (withMounts) {
            addForAdministrators(reply, now);
            long nowMs = clock.wallNs() / 1_000_000;
            reply.addAllMirrors(log.read(tables -> MirrorRows.all(tables, nowMs)));
        }
        return reply.build();
    }

    private void addForAdministrators(StatusReply.Builder reply, long now) {
        reply.addAllOperations(
                MountActivity.together(sessions.all().stream().map(Session::activity).toList()));
        reply.addAllFullQuotas(log.read(QuotaLists::nearlyFull));
        reply.addAllThrottled(sessions.budgets().throttled());
        reply.setBackups(holds.status()).addAllReplication(healer.resizes().status());
        addMounts(reply, now);
    }

    private void addMounts(StatusReply.Builder reply, long now) {
        var bytes = new AtomicInteger();
        sessions.all().stream()
                .map(session -> mount(session, now))
                .sorted(
                        Comparator.comparing(ClusterHealth::hasProblem)
                                .thenComparing(SessionReport::isNotable)
                                .thenComparing(
                                        mount ->
                                                mount.getWaitsCount() > 0
                                                        || mount.getAddress().isEmpty())
                                .thenComparing(mount -> Release.isOlder(mount.getVersion()))
                                .thenComparingLong(ClusterStatus::traffic)
                                .reversed())
                .limit(MessageLimits.MOUNTS_SHOWN_MAX)
                .takeWhile(
                        mount ->
                                bytes.addAndGet(mount.getSerializedSize())
                                        <= MessageLimits.MOUNTS_SHOWN_BYTES_MAX)
                .forEach(reply::addMounts);
    }

    /**
     * Adds to each node the number of mounts that cannot reach it. A disconnected mount may be
     * dead, so its last report is ignored. So are the reports on a node that has only just
     * returned, because they may describe its absence.
     */
    private void addCutOffMounts(StatusReply.Builder reply, boolean withNames) {
        Map<Integer, NodeStatus.Builder> byNumber = new HashMap<>();
        reply.getNodesBuilderList().forEach(node -> byNumber.put(node.getNode(), node));
        nodes.all().stream()
                .filter(node -> !node.isSteady())
                .forEach(node -> byNumber.remove(node.row().id().value()));
        for (Session session : sessions.all()) {
            for (int number : session.activity().unreachableNodes()) {
                NodeStatus.Builder node = byNumber.get(number);
                if (node != null && session.peer() != null && !leases.isSuspended(session.id())) {
                    node.setCutOffMounts(node.getCutOffMounts() + 1)
                            .setCutOffMount(withNames ? "%.80s".formatted(reporter(session)) : "");
                }
            }
        }
    }

    /**
     * Names a reporting mount. An unprivileged mount is named by its certificate, because it could
     * claim the name of another host.
     */
    private static String reporter(Session session) {
        return session.privileges().isUnprivileged() && session.peer() instanceof RpcPeer peer
                ? peer.commonName()
                : session.activity().location();
    }

    /**
     * Adds the used and free space, by trying to place a chunk for each replica count in use. The
     * free space is that of the volume with the most replicas. A volume with too few nodes is
     * ignored here, because that is a different problem from a full disk.
     */
    private void addSpace(StatusReply.Builder reply, boolean withNames, long nowNs) {
        record Kind(int replicas, VolumeClasses classes) {}
        var volumes = new LinkedHashMap<Kind, String>();
        List<VolumeRow> rows = log.read(tables -> tables.volumes());
        rows.stream()
                .sorted(Comparator.comparingInt(VolumeRow::replicas))
                .forEach(
                        row ->
                                volumes.putIfAbsent(
                                        new Kind(row.replicas(), row.classes()), row.name()));
        long free = reply.getNodesList().stream().mapToLong(NodeStatus::getFreeBytes).sum();
        for (var volume : volumes.entrySet()) {
            int replicas = volume.getKey().replicas();
            VolumeClasses classes = volume.getKey().classes();
            try {
                var _ = nodes.placement().choose(replicas, classes, Set.of(), 0, nowNs);
                free =
                        replicas
                                * nodes.placement()
                                        .placeableBytes(replicas, VolumeClasses.NONE, nowNs);
            } catch (FsException e) {
                if (e.errno() == Errno.ENOSPC) {
                    // The other classes may still have space.
                    free =
                            classes.main() == DiskClass.NONE
                                    ? 0
                                    : replicas
                                            * nodes.placement()
                                                    .placeableBytes(
                                                            replicas, VolumeClasses.NONE, nowNs);
                }
                String name = withNames ? "volume " + volume.getValue() : "a volume";
                reply.setUnwritable(
                        "no new file can be written in %s: %s".formatted(name, e.getMessage()));
            }
        }
        reply.setUsedBytes(nodes.usedBytes()).setFreeBytes(free);
        if (healer.classMoves().areUsed()) {
            for (DiskClass each : DiskClass.values()) {
                addClass(reply, each, rows, nowNs);
            }
        }
    }

    /**
     * Adds a class that has nodes, or should have. Its free space is that of its volume with the
     * most replicas.
     */
    private void addClass(
            StatusReply.Builder reply, DiskClass diskClass, List<VolumeRow> volumes, long nowNs) {
        ClassProgress misplaced = healer.classMoves().ofClass(diskClass);
        boolean hasNodes =
                reply.getNodesList().stream()
                        .anyMatch(node -> node.getDiskClass().equals(diskClass.field()));
        if (hasNodes || misplaced.getChunks() > 0) {
            List<Candidate> own = ClassPlacement.of(diskClass, nodes.placement().classified(nowNs));
            int most =
                    volumes.stream()
                            .filter(volume -> volume.classes().includes(diskClass))
                            .mapToInt(VolumeRow::replicas)
                            .max()
                            .orElse(1);
            int replicas = Math.clamp(own.size(), 1, most);
            reply.addClasses(
                    ClassStatus.newBuilder()
                            .setName(diskClass.field())
                            .setFreeBytes(replicas * PlaceableSpace.bytes(own, Set.of(), replicas))
                            .setMisplaced(misplaced));
        }
    }

    private NodeState state(NodeRow row, long nowNs, Set<NodeId> leaving) {
        if (row.draining()) {
            return NodeState.DRAINING;
        }
        if (row.maintainedUntilMs() > clock.wallNs() / 1_000_000) {
            return NodeState.MAINTENANCE;
        }
        if (nodes.isAlive(row.id(), nowNs)) {
            return nodes.answers(row.id(), nowNs) ? NodeState.UP : NodeState.UNREACHABLE;
        }
        return leaving.contains(row.id()) ? NodeState.HEALING_AWAY : NodeState.SILENT;
    }

    /**
     * Omits a claimed location that is too long. It allows for the name of a mount that cannot
     * reach the node, which is added later.
     */
    private static NodeStatus shortened(NodeStatus node) {
        int bytes = node.getSerializedSize() + CUT_OFF_MOUNT_BYTES_MAX;
        return node.hasClaimedRack() && bytes > MessageLimits.NODE_SHOWN_BYTES_MAX
                ? node.toBuilder().setClaimedRack("...").setClaimedHostname("...").build()
                : node;
    }

    private NodeStatus node(NodeTable.Node node, long nowNs, Set<NodeId> leaving) {
        NodeRow row = node.row();
        NodeReport report = node.report();
        boolean alive = nodes.isAlive(row.id(), nowNs);
        long maintainedMs = row.maintainedUntilMs() - clock.wallNs() / 1_000_000;
        var status =
                NodeStatus.newBuilder()
                        .setFileSystemId(report.fileSystemId())
                        .setStoredBytes(report.storedBytes());
        if (node.unacceptedLocation() instanceof NodeRow.Location claimed) {
            status.setClaimedRack(claimed.rack()).setClaimedHostname(claimed.hostname());
        }
        return status.setRelease(report.release())
                .setSharedCertificateChunks(census.sharingCertificate(row.id()))
                .setLastScrubMs(report.lastScrubMs())
                .setDamagedSectors(report.damagedSectors())
                .setRepairedSectors(report.repairedSectors())
                .setDiskErrors(report.diskErrors())
                .setLastErrorMs(report.lastErrorMs())
                .setDiskFailing(report.diskFailing())
                .setDiskStalledMs(node.diskStalledMs())
                // A node that has just stopped misses writes from now on.
                .setCatchingUp(
                        nodes.answers(row.id(), nowNs)
                                ? nodes.comparisons().isCatchingUp(node, nowNs)
                                : nodes.isHeard(row.id(), nowNs))
                .setUnrepairedChunks(node.unrepairedChunks())
                .setUnreachable(alive && node.isUnreachable())
                .setNode(row.id().value())
                .setName(row.name())
                .setHost(row.host())
                .setPort(row.port())
                .setRack(row.rack())
                .setDiskClass(row.diskClass().field())
                .setHostname(row.hostname())
                .setAlive(alive)
                .setRevoked(nodes.isRevoked(node))
                .setTotalBytes(report.totalBytes())
                .setFreeBytes(report.freeBytes())
                .setChunks(report.chunks())
                .setBytesPerSecond(alive ? node.bytesPerSecond() : 0)
                .setSyncP99Us(node.recentSyncs().quantileNs(0.99) / 1_000)
                .setClockAheadMs(node.clock().aheadMs())
                .setCertificateUntilMs(report.certificateUntilMs())
                .setSilentMs(nodes.unresponsiveMs(row.id(), nowNs))
                .setState(state(row, nowNs, leaving))
                .setMaintenanceMs(Math.max(0, maintainedMs))
                .build();
    }

    private MountStatus mount(Session session, long nowNs) {
        VolumeRow volume = log.read(tables -> tables.volume(session.volume()));
        RpcPeer peer = session.peer();
        return session.activity()
                .status()
                .setSession(session.id().value())
                .setSuspended(leases.isSuspended(session.id()))
                .setRecallMs(leases.recalledNs(session.id(), nowNs) / 1_000_000)
                .setVolume(volume == null ? "" : volume.name())
                .setCertificate(peer == null ? "" : peer.commonName())
                .setAddress(peer == null ? "" : String.valueOf(peer.address()))
                .setSilentMs(leases.unresponsiveNs(session.id(), nowNs) / 1_000_000)
                .build();
    }

    private static long traffic(MountStatus mount) {
        return mount.getOperationsList().stream()
                .mapToLong(each -> each.getBytesPerSecond() + (long) each.getPerSecond())
                .sum();
    }

    private PackCounts packs() {
        PackTotals totals = log.read(tables -> tables.packs().totals());
        long incomplete = census.incompletePacks();
        long unreadable = census.unreadablePacks();
        // The census may include packs that have since been deleted, and their count must not
        // exceed the total.
        return PackCounts.newBuilder()
                .setPacks(Math.max(totals.packs(), incomplete))
                .setDegraded(incomplete - unreadable)
                .setUnreadable(unreadable)
                .setCrowded(census.packs().crowded())
                .setDataBytes(totals.dataSectors() * SectorRun.SECTOR_BYTES)
                .setReplicaBytes(totals.replicaSectors() * SectorRun.SECTOR_BYTES)
                .setStoredBytes(totals.storedSectors() * SectorRun.SECTOR_BYTES)
                .setDedupSavedBytes(totals.dedupSectors() * SectorRun.SECTOR_BYTES)
                .setLz4SavedBytes(totals.lz4Sectors() * SectorRun.SECTOR_BYTES)
                .build();
    }
}
