package org.keelfs.report;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.base.Endpoints;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.OperationsStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * The state of the cluster as one JSON object, for scripts and tools. Names and units are stable,
 * but new fields may be added.
 *
 * @param healthy whether data is safe, new data can be written, and nothing needs an
 *     administrator's attention
 * @param replicated whether all chunks have all of their replicas, with the latest writes, and all
 *     erasure-coded chunks (packs) their fragments
 * @param summary "healthy", or the first problem
 * @param attention all problems
 * @param missing chunks with too few replicas, those with the fewest first
 * @param sharedHostChunks chunks with several replicas on one host, which healing will move
 * @param sharedRackChunks chunks with several replicas in one rack, which healing will move
 * @param rootHosts the first few hosts whose permissions the servers do not check
 */
public record ClusterReport(
        boolean healthy,
        boolean replicated,
        String summary,
        List<String> attention,
        long chunks,
        List<Missing> missing,
        SpaceReport space,
        List<ClassReport> classes,
        PackReport packs,
        SnapshotReport snapshots,
        List<MirrorReport> mirrors,
        BackupReport backups,
        List<ReplicationReport> replication,
        List<UpgradeReport> upgrade,
        long sharedHostChunks,
        long sharedRackChunks,
        Healing healing,
        List<Node> nodes,
        List<Member> metadataServers,
        long mounts,
        long inodes,
        long leases,
        long deletedChunksWaiting,
        List<MountSummary> busiestMounts,
        List<String> rootHosts,
        List<String> volumesBeingRemoved) {
    private static final List<String> KINDS = List.of("read", "write", "fsync", "metadata");

    /** Chunks that have only some of their replicas. */
    public record Missing(int replicasLeft, int replicas, long chunks) {}

    /**
     * @param seconds time since healing began, or 0 if nothing has to move
     */
    public record Healing(
            boolean paused,
            double seconds,
            long chunksMoving,
            long chunksMoved,
            long bytesMoved,
            long bytesPerSecondMax,
            String needs) {}

    /**
     * @param state up, unreachable, silent, healing-away, draining or maintenance
     * @param bytesPerSecond sent and received between its last two heartbeats
     * @param diskErrors reads that failed since the start of the node
     * @param damagedSectors sectors that are waiting for repair
     * @param repairedSectors sectors repaired since the start of the node
     * @param fsyncP99Ms recent p99 latency of writing and syncing its log
     * @param notable whether it has a problem, or is not in normal service
     * @param lastScrubMs when all sectors had last been read, in milliseconds since 1970, or 0 if
     *     not yet
     * @param lastErrorMs time of the last error in its log, in milliseconds since 1970, or 0 if
     *     there was none
     */
    public record Node(
            int id,
            String name,
            String address,
            String rack,
            String diskClass,
            String state,
            double silentSeconds,
            long freeBytes,
            long totalBytes,
            long chunks,
            long bytesPerSecond,
            boolean diskFailing,
            long diskErrors,
            long damagedSectors,
            long repairedSectors,
            long lastScrubMs,
            double fsyncP99Ms,
            double clockAheadSeconds,
            long lastErrorMs,
            boolean notable) {}

    /**
     * A metadata server, as the leader sees it.
     *
     * @param role leader, follower or silent
     * @param lagEntries committed log entries that the server has not confirmed
     * @param lastErrorMs time of the last error in its log, in milliseconds since 1970, or 0 if
     *     there was none
     */
    public record Member(
            String name,
            String address,
            String role,
            long lagEntries,
            double silentSeconds,
            boolean diskFull,
            long lastErrorMs) {}

    /** The metadata servers, by name. */
    public static List<Member> metadataServers(StatusReply status) {
        return status.getMembersList().stream().map(ClusterReport::member).toList();
    }

    private static Member member(MemberStatus status) {
        var member = status.getMember();
        return new Member(
                member.getName(),
                Endpoints.of(member.getHost(), member.getPort()),
                status.getLeader()
                        ? "leader"
                        : ClusterHealth.isUnresponsive(status) ? "silent" : "follower",
                status.getLagEntries(),
                status.getSilentMs() / 1e3,
                status.getDiskFull(),
                status.getLastErrorMs());
    }

    public static ClusterReport of(StatusReply status) {
        var health = new ClusterHealth(status);
        return new ClusterReport(
                health.isHealthy(),
                health.isReplicated(),
                health.summary(),
                health.attention(),
                status.getChunks(),
                status.getShortChunksList().stream()
                        .map(each -> new Missing(each.getLeft(), each.getOf(), each.getChunks()))
                        .toList(),
                SpaceReport.of(status),
                ClassReport.of(status),
                PackReport.of(status),
                SnapshotReport.of(status),
                MirrorReport.of(status),
                BackupReport.of(status),
                ReplicationReport.of(status),
                UpgradeReport.of(status),
                status.getSharedHostChunks(),
                status.getSharedRackChunks(),
                new Healing(
                        status.getHealingPaused(),
                        status.getHealingMs() / 1e3,
                        status.getHealingChunks(),
                        status.getHealedChunks(),
                        status.getHealedBytes(),
                        status.getHealingBytesPerSecond(),
                        status.getHealingNeeds()),
                nodes(status),
                metadataServers(status),
                status.getSessions(),
                status.getInodes(),
                status.getLeases(),
                status.getGarbageChunks(),
                mounts(status),
                List.copyOf(status.getRootHostsList()),
                status.getVolumeRemovalsList().stream()
                        .map(each -> each.getVolume().getName())
                        .toList());
    }

    /**
     * @param mount host and directory
     * @param address address of its connection, or empty if it has none
     * @param clockAheadSeconds how far its clock is ahead of the server's
     * @param transport tcp or quic; empty before the first report
     * @param relay the setting: auto, on or off
     * @param relayedBytes bytes sent through relays since the start of the mount
     * @param rack the setting; if empty, the rack of a node on its host applies
     * @param operations by kind: read, write, fsync, metadata
     * @param conflicts number of files for which it has recently lost unsaved changes or locks
     * @param conflictPaths the most recent of these files
     * @param restarts number of times that {@code keelfs mount --restart} has replaced its process
     * @param crashes number of times that a new process has taken over after a crash
     * @param stoppedJobs the first 32 of its {@code stoppedJobCount} stopped jobs
     */
    public record MountSummary(
            String mount,
            String volume,
            String version,
            String address,
            double silentSeconds,
            double clockAheadSeconds,
            String transport,
            String relay,
            long relayedBytes,
            String rack,
            Map<String, Operations> operations,
            List<Waiting> waits,
            long session,
            boolean suspended,
            int conflicts,
            List<String> conflictPaths,
            int restarts,
            int crashes,
            int stoppedJobCount,
            List<StoppedJobSummary> stoppedJobs) {}

    /**
     * A job whose changes fail with EIO.
     *
     * @param job its POSIX session ID on the mount's host
     * @param uid the user of its leader; -1 if unknown
     * @param program the name of its leader; empty if unknown, and in a private volume
     */
    public record StoppedJobSummary(int job, int uid, String program, String reason) {}

    /**
     * Statistics for one kind of operation over the last few seconds.
     *
     * @param p99Ms p99 latency
     */
    public record Operations(double perSecond, long bytesPerSecond, double p50Ms, double p99Ms) {}

    /** An application's operation that is blocked. */
    public record Waiting(String operation, double seconds, String waitsFor) {}

    public static List<MountSummary> mounts(StatusReply status) {
        return status.getMountsList().stream().map(ClusterReport::mount).toList();
    }

    private static MountSummary mount(MountStatus mount) {
        return new MountSummary(
                location(mount),
                mount.getVolume(),
                mount.getVersion(),
                mount.getAddress(),
                mount.getSilentMs() / 1e3,
                mount.getClockAheadMs() / 1e3,
                mount.getNetwork().getTransport(),
                mount.getNetwork().getRelay(),
                mount.getNetwork().getRelayedBytes(),
                mount.getNetwork().getRack(),
                operations(mount.getOperationsList()),
                mount.getWaitsList().stream()
                        .map(
                                wait ->
                                        new Waiting(
                                                wait.getOperation(),
                                                wait.getWaitedMs() / 1e3,
                                                wait.getWaitsFor()))
                        .toList(),
                mount.getSession(),
                mount.getSuspended(),
                mount.getConflicts().getCount(),
                List.copyOf(mount.getConflicts().getPathsList()),
                mount.getRestarts().getRestarts(),
                mount.getRestarts().getCrashes(),
                mount.getStoppedJobs().getCount(),
                mount.getStoppedJobs().getJobsList().stream()
                        .map(
                                job ->
                                        new StoppedJobSummary(
                                                job.getJob(),
                                                job.getUid(),
                                                job.getProgram(),
                                                job.getReason()))
                        .toList());
    }

    /** Operations by kind. */
    public static Map<String, Operations> operations(List<OperationsStatus> kinds) {
        var operations = new LinkedHashMap<String, Operations>();
        for (int i = 0; i < Math.min(KINDS.size(), kinds.size()); i++) {
            OperationsStatus each = kinds.get(i);
            operations.put(
                    KINDS.get(i),
                    new Operations(
                            each.getPerSecond(),
                            each.getBytesPerSecond(),
                            each.getP50Us() / 1e3,
                            each.getP99Us() / 1e3));
        }
        return operations;
    }

    /** Host and directory; the address before the first report. */
    public static String location(MountStatus mount) {
        return mount.getHost().isEmpty()
                ? "session " + mount.getSession() + " " + mount.getAddress()
                : mount.getHost() + ":" + mount.getDirectory();
    }

    public static List<Node> nodes(StatusReply status) {
        return status.getNodesList().stream()
                .map(node -> node(node, new ClusterHealth(status).isNotable(node)))
                .toList();
    }

    private static Node node(NodeStatus node, boolean notable) {
        return new Node(
                node.getNode(),
                node.getName(),
                Endpoints.of(node.getHost(), node.getPort()),
                node.getRack(),
                ClassReport.name(node.getDiskClass()),
                node.getState().name().toLowerCase(java.util.Locale.ROOT).replace('_', '-'),
                node.getSilentMs() / 1e3,
                node.getFreeBytes(),
                node.getTotalBytes(),
                node.getChunks(),
                node.getBytesPerSecond(),
                node.getDiskFailing(),
                node.getDiskErrors(),
                node.getDamagedSectors() - node.getRepairedSectors(),
                node.getRepairedSectors(),
                node.getLastScrubMs(),
                node.getSyncP99Us() / 1e3,
                node.getClockAheadMs() / 1e3,
                node.getLastErrorMs(),
                notable);
    }
}
