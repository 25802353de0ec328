package org.keelfs.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import org.keelfs.base.Plural;
import org.keelfs.base.Release;
import org.keelfs.base.StallWatch;
import org.keelfs.model.NodeId;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.ShortChunks;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * Evaluates the cluster's status and describes its problems in words. The same list of problems
 * feeds {@code keelfs status}, the dashboard and the alerts.
 *
 * @param status the status as reported by the metadata server
 */
public record ClusterHealth(StatusReply status) {
    /** A node with less free space, in percent, needs attention. */
    public static final int FREE_MIN = 10;

    /**
     * A node is slow when its fsync latency is this many times that of the others, and at least
     * {@code SLOW_US}.
     */
    private static final int SLOWER = 5;

    private static final long SLOW_US = 20_000;

    /** Maximum tolerated clock skew. A larger one gives files wrong times. */
    public static final long CLOCK_MS = 2_000;

    /**
     * A certificate that expires within this time is a problem, because automatic renewal happens
     * much earlier.
     */
    public static final Duration CERTIFICATE = Duration.ofDays(14);

    /**
     * A follower is considered down after this time. It normally replies to the leader twice a
     * second, even when nothing changes.
     */
    private static final long MEMBER_UNRESPONSIVE_MS = 3_000;

    /** A leader whose syncs take this long steps down in favour of another server. */
    private static final long MEMBER_SLOW_MS = 500;

    /**
     * A busy leader commits this many entries in a few seconds. A healthy follower lags by only a
     * few.
     */
    private static final long MEMBER_LAG_ENTRIES = 5_000;

    /**
     * Returns whether data is safe, new data can be written, and nothing needs an administrator's
     * attention.
     */
    public boolean isHealthy() {
        return concerns().isEmpty();
    }

    /** One line: "healthy", or the first problem. */
    public String summary() {
        List<String> all = attention();
        if (all.isEmpty()) {
            return "healthy: " + replicas();
        }
        int more = all.size() - 1;
        return all.getFirst()
                + (more == 0 ? "" : " (and %s)".formatted(Plural.of(more, "more problem")));
    }

    /**
     * Returns whether all chunks have their replicas, with the latest writes, and all erasure-coded
     * chunks (packs) have their fragments.
     */
    public boolean isReplicated() {
        return hasAllReplicas() && PackReport.of(status).incomplete() == 0;
    }

    private boolean hasAllReplicas() {
        return status.getCounted() && status.getShortChunksCount() == 0 && catchingUp().isEmpty();
    }

    /** Names of the nodes that may have missed writes while they were away. */
    private List<String> catchingUp() {
        return status.getChunks() == 0
                ? List.of()
                : status.getNodesList().stream()
                        .filter(NodeStatus::getCatchingUp)
                        .map(this::name)
                        .toList();
    }

    /** One line: whether all data has all of its replicas, and when it will. */
    public String replicas() {
        PackReport packs = PackReport.of(status);
        if (!status.getCounted() || packs.packs() == 0) {
            return chunks();
        }
        String fragments = packs.fragments() + (packs.incomplete() == 0 ? "" : ", " + healing());
        return status.getChunks() == 0 ? fragments : chunks() + "; " + fragments;
    }

    private String chunks() {
        if (!status.getCounted()) {
            return "the chunks are still being counted";
        }
        long chunks = status.getChunks();
        if (hasAllReplicas()) {
            return chunks == 0
                    ? "no chunks are stored"
                    : Plural.form(
                            chunks,
                            "1 chunk has all of its replicas",
                            "all %,d chunks have all of their replicas".formatted(chunks));
        }
        if (status.getShortChunksCount() == 0) {
            return "%s may have missed writes to %s%s, %s"
                    .formatted(
                            ProblemLines.nodes(catchingUp()),
                            Plural.form(chunks, "", "some of the "),
                            Plural.of(chunks, "chunk"),
                            comparison());
        }
        var missing = new StringJoiner(", ");
        for (ShortChunks each : status.getShortChunksList()) {
            missing.add(
                    "%s%s %s %d of %s"
                            .formatted(
                                    chunks == 1 ? "" : "%,d of ".formatted(each.getChunks()),
                                    Plural.of(chunks, "chunk"),
                                    Plural.form(each.getChunks(), "has", "have"),
                                    each.getLeft(),
                                    Plural.of(each.getOf(), "replica")));
        }
        return missing + ", " + healing();
    }

    private String comparison() {
        if (status.getHealingPaused()) {
            return "and healing is paused";
        }
        long left = status.getNodesList().stream().mapToLong(NodeStatus::getUnrepairedChunks).sum();
        return left == 0
                ? "and the replicas are being compared"
                : "and %s could not be compared or repaired: run keelfs fsck"
                        .formatted(Plural.of(left, "replica"));
    }

    /** Describes the progress of healing, or the reason why it is stalled. */
    public String healing() {
        if (status.getHealingPaused()) {
            return "healing is paused";
        }
        if (!status.getHealingNeeds().isEmpty()) {
            return status.getHealingNeeds();
        }
        if (status.getHealingMs() == 0) {
            return "healing has not begun";
        }
        double seconds = status.getHealingMs() / 1e3;
        String rate = Units.bytes((long) (status.getHealedBytes() / seconds)) + "/s";
        return "healing at " + rate + left(seconds);
    }

    private String left(double seconds) {
        long chunks =
                status.getShortChunksList().stream().mapToLong(ShortChunks::getChunks).sum()
                        + PackReport.of(status).incomplete();
        if (chunks == 0 || status.getHealedChunks() == 0) {
            return "";
        }
        long left = (long) Math.ceil(chunks * seconds / status.getHealedChunks());
        return ", done in about " + Units.time(Duration.ofSeconds(left));
    }

    /** The problems, one line for each cause. */
    public List<String> attention() {
        return ProblemLines.of(this);
    }

    /** All causes and effects, for the alerts. Those of the stored data come first. */
    public List<Concern> concerns() {
        var all = new ArrayList<Concern>();
        addMetadata(all);
        if (status.getLostSectors() > 0) {
            String text =
                    "%s no good copy%s: keelfs fsck names the files and ranges"
                            .formatted(
                                    Plural.of(
                                            status.getLostSectors(),
                                            "sector of 4 KiB has",
                                            "sectors of 4 KiB have"),
                                    status.getNodesList().stream().allMatch(NodeStatus::getAlive)
                                            ? ""
                                            : " on the nodes that respond");
            all.add(new Concern("lost-sectors", text, Duration.ZERO));
        }
        if (status.getNonVotingChunks() > 0) {
            String text =
                    Plural.of(status.getNonVotingChunks(), "chunk")
                            + " cannot be read, because stores are older copies: start the newer"
                            + " stores, or run keelfs fsck --repair --from-one-replica";
            all.add(new Concern("non-voting", text, Duration.ofMinutes(1)));
        }
        PackReport packs = PackReport.of(status);
        all.addAll(packs.problems(healing()));
        if (!hasAllReplicas()) {
            all.add(new Concern("replicas", chunks(), Duration.ofMinutes(10)));
        }
        if (!status.getUnwritable().isEmpty()) {
            all.add(new Concern("unwritable", status.getUnwritable(), Duration.ofMinutes(1)));
        }
        if (!status.getHealingNeeds().isEmpty()
                && status.getShortChunksCount() == 0
                && packs.incomplete() == 0) {
            String text = "chunks cannot move: " + status.getHealingNeeds();
            all.add(new Concern("stuck", text, Duration.ofMinutes(10)));
        }
        for (NodeStatus node : status.getNodesList()) {
            addNode(all, node);
        }
        addMembers(all);
        addSpace(all);
        all.addAll(ClassReport.problems(status));
        all.addAll(SnapshotReport.problems(status));
        all.addAll(MirrorReport.problems(status));
        all.addAll(ReplicationReport.problems(status));
        all.addAll(BackupReport.problems(status.getBackups()));
        status.getMountsList().forEach(mount -> all.addAll(concernsOf(mount)));
        addShared(all, status.getSharedHostChunks(), "on one host");
        addShared(all, status.getSharedRackChunks(), "in one rack");
        if (status.getHealingPaused()) {
            all.add(
                    new Concern(
                            "paused",
                            "healing is paused: keelfs heal resume",
                            Duration.ofHours(1)));
        }
        return all;
    }

    private static List<Concern> concernsOf(MountStatus mount) {
        var all = new ArrayList<Concern>();
        if (!mount.getSuspended()) { // Otherwise its last report is old.
            String name = "mount " + mount.getHost() + ":" + mount.getDirectory();
            addClock(all, name, name, mount.getClockAheadMs());
            addCertificate(all, name, name, mount.getCertificateUntilMs());
        }
        return all;
    }

    /** Whether this mount makes the cluster unhealthy. */
    public static boolean hasProblem(MountStatus mount) {
        return !concernsOf(mount).isEmpty();
    }

    /** Whether the node has a problem, or is out of the usual service. */
    public boolean isNotable(NodeStatus node) {
        var all = new ArrayList<Concern>();
        addNode(all, node);
        return !all.isEmpty() || node.getState() != NodeState.UP;
    }

    private void addMetadata(List<Concern> all) {
        long free = status.getMetadataFreeBytes();
        if (free == 0 && status.getMetadataTotalBytes() > 0) {
            String text =
                    "the disk of the metadata server is full, and no file can be created: free space on it";
            all.add(new Concern("metadata:full", text, Duration.ZERO));
        } else if (free * 100 < status.getMetadataTotalBytes() * FREE_MIN) {
            String text =
                    "the disk of the metadata server is almost full, with %s left: free space on it"
                            .formatted(Units.bytes(free));
            all.add(new Concern("metadata:space", text, Duration.ZERO));
        }
        if (status.getRestored()) {
            String text =
                    "the metadata server runs on an older copy of its database, and neither deletes"
                            + " nor heals: "
                            + BackupReport.nextStep(status.getBackups());
            all.add(new Concern("restored", text, Duration.ZERO));
        }
        if (status.getMissingChunks() > 0) {
            String text =
                    Plural.of(status.getMissingChunks(), "chunk was", "chunks were")
                            + " not found unchanged after the restore: keelfs fsck names the files";
            all.add(new Concern("missing", text, Duration.ofMinutes(1)));
        }
    }

    /** Returns whether a metadata server does not respond to the leader. */
    public static boolean isUnresponsive(MemberStatus member) {
        return !member.getLeader()
                && member.getSilentMs()
                        >= MEMBER_UNRESPONSIVE_MS
                                + Math.min(member.getSyncMs(), StallWatch.STALL_MS);
    }

    private void addMembers(List<Concern> all) {
        for (MemberStatus member : status.getMembersList()) {
            String name = member.getMember().getName();
            if (isUnresponsive(member)) {
                String text =
                        "metadata server %s has been down for %s: start it, or run keelfs metadata remove %s"
                                .formatted(
                                        name,
                                        Units.time(Duration.ofMillis(member.getSilentMs())),
                                        name);
                all.add(new Concern("member-silent:" + name, text, Duration.ofMinutes(1)));
            } else if (member.getSyncMs() >= MEMBER_SLOW_MS) {
                String how =
                        member.getSyncMs() >= StallWatch.STALL_MS
                                ? "has not responded for "
                                        + Units.time(Duration.ofMillis(member.getSyncMs()))
                                : "is slow, with %,d ms for an fsync".formatted(member.getSyncMs());
                String text =
                        "the disk of metadata server %s %s: check or replace it"
                                .formatted(name, how);
                all.add(new Concern("member-slow:" + name, text, Duration.ofMinutes(1)));
            } else if (member.getLagEntries() >= MEMBER_LAG_ENTRIES) {
                String text =
                        "metadata server %s is %,d log entries behind: if that lasts, look at its disk and network"
                                .formatted(name, member.getLagEntries());
                all.add(new Concern("member-behind:" + name, text, Duration.ofMinutes(10)));
            }
            if (member.getDiskFull() && !member.getLeader()) { // For the leader, see addMetadata.
                String text =
                        "the disk of metadata server %s is full: free space on it".formatted(name);
                all.add(new Concern("member-full:" + name, text, Duration.ZERO));
            }
        }
        all.addAll(MembersReport.problems(status));
    }

    /**
     * Suggests the alternative to starting a node that is down. The node may already be running
     * with another disk.
     */
    private String remedy(NodeStatus node) {
        boolean replaced =
                status.getNodesList().stream()
                        .anyMatch(
                                other ->
                                        other.getAlive() && other.getName().equals(node.getName()));
        return replaced
                ? "give up its old store with `keelfs node remove --id " + node.getNode() + "`"
                : "replace its disk";
    }

    /** See {@link NodeId#label}. */
    public String name(NodeStatus node) {
        boolean shared =
                status.getNodesList().stream()
                        .anyMatch(
                                other ->
                                        other.getNode() != node.getNode()
                                                && other.getName().equals(node.getName()));
        return new NodeId(node.getNode()).label(node.getName(), shared);
    }

    private void addNode(List<Concern> all, NodeStatus node) {
        String name = name(node);
        boolean drainedAndOff = node.getState() == NodeState.DRAINING && !node.getAlive();
        if (node.getRevoked()) {
            all.add(
                    new Concern(
                            "silent:" + node.getNode(),
                            "the certificate of %s is revoked: give it a new one, or replace the node"
                                    .formatted(name),
                            Duration.ofMinutes(1)));
        } else if (node.getDiskStalledMs() > 0) {
            String text =
                    "the disk of %s has not responded for %s: check or replace it"
                            .formatted(name, Units.time(Duration.ofMillis(node.getSilentMs())));
            all.add(new Concern("silent:" + node.getNode(), text, Duration.ofMinutes(1)));
        } else if (node.getState() == NodeState.SILENT
                || node.getState() == NodeState.HEALING_AWAY
                || drainedAndOff) {
            String text =
                    "%s has been down for %s: start it, or %s"
                            .formatted(
                                    name,
                                    Units.time(Duration.ofMillis(node.getSilentMs())),
                                    drainedAndOff ? "remove it" : remedy(node));
            all.add(new Concern("silent:" + node.getNode(), text, Duration.ofMinutes(1)));
        }
        addPort(all, name, node);
        addPlacement(all, name, node);
        if (node.getDiskFailing()) {
            String text =
                    "%s has a bad disk, which returned %s: replace it when the node is empty"
                            .formatted(name, Plural.of(node.getDiskErrors(), "error"));
            all.add(new Concern("disk:" + node.getNode(), text, Duration.ZERO));
        } else if (node.getDiskErrors() > 0) {
            String text =
                    "%s had %s: look at its disk"
                            .formatted(name, Plural.of(node.getDiskErrors(), "disk error"));
            all.add(new Concern("errors:" + node.getNode(), text, Duration.ZERO));
        }
        if (isAlmostFull(node)) {
            String text = name + " is almost full: add a node or a disk";
            all.add(new Concern("full:" + node.getNode(), text, Duration.ZERO));
        }
        long others = node.getSyncP99Us() >= SLOW_US ? usualSyncUs(node) : 0;
        if (node.getAlive() && node.getSyncP99Us() >= SLOWER * others && others > 0) {
            String text =
                    "%s is slow: its p99 fsync latency is %d ms, that of the other nodes %d ms"
                            .formatted(name, node.getSyncP99Us() / 1_000, others / 1_000);
            all.add(new Concern("slow:" + node.getNode(), text, Duration.ofMinutes(2)));
        }
        // The keys of sent alerts are stored, so they must not change with the text.
        String key = "node %d (%s)".formatted(node.getNode(), node.getName());
        addClock(all, key, name, node.getClockAheadMs());
        addCertificate(all, key, name, node.getCertificateUntilMs());
    }

    private static void addPlacement(List<Concern> all, String name, NodeStatus node) {
        if (node.hasClaimedRack()) {
            String text =
                    "%s claims rack '%s' and host '%s', but joined with rack '%s' and host '%s': if it has moved, run keelfs node accept %s"
                            .formatted(
                                    name,
                                    node.getClaimedRack(),
                                    node.getClaimedHostname(),
                                    node.getRack(),
                                    node.getHostname(),
                                    node.getName());
            all.add(new Concern("location:" + node.getNode(), text, Duration.ofMinutes(10)));
        }
        if (node.getSharedCertificateChunks() > 0) {
            String text =
                    "%s replicas on several stores of %s: they move when another node has space"
                            .formatted(
                                    Plural.of(
                                            node.getSharedCertificateChunks(),
                                            "chunk has",
                                            "chunks have"),
                                    node.getName());
            all.add(new Concern("stores:" + node.getNode(), text, Duration.ofMinutes(10)));
        }
    }

    static boolean isAlmostFull(NodeStatus node) {
        return node.getFreeBytes() * 100 < node.getTotalBytes() * FREE_MIN;
    }

    private static void addPort(List<Concern> all, String name, NodeStatus node) {
        int mounts = node.getAlive() ? node.getCutOffMounts() : 0;
        if (!node.getUnreachable() && mounts == 0) {
            return;
        }
        String mount = node.getCutOffMount().isEmpty() ? "a mount" : node.getCutOffMount();
        String from = mounts > 1 ? "%s and %d more".formatted(mount, mounts - 1) : mount;
        String text =
                "%s cannot be reached at %s:%d from %s: %scheck the firewall, the address and the log of the node"
                        .formatted(
                                name,
                                node.getHost(),
                                node.getPort(),
                                node.getUnreachable() ? "the metadata server" : from,
                                !node.getUnreachable() && Release.isOlder(node.getRelease())
                                        ? "upgrade the node, because upgraded clients refuse it; or "
                                        : "");
        all.add(new Concern("port:" + node.getNode(), text, Duration.ofMinutes(1)));
    }

    /** The median p99 of the other nodes of the same disk class. */
    private long usualSyncUs(NodeStatus but) {
        long[] others =
                status.getNodesList().stream()
                        .filter(node -> node.getNode() != but.getNode())
                        .filter(node -> node.getDiskClass().equals(but.getDiskClass()))
                        .mapToLong(NodeStatus::getSyncP99Us)
                        .filter(us -> us > 0)
                        .sorted()
                        .toArray();
        return others.length == 0 ? 0 : others[(others.length - 1) / 2];
    }

    /**
     * Returns the used bytes of nodes that are down, to be left out of the total so that an outage
     * does not look like a full cluster. The free bytes already leave out such nodes, unless they
     * still get replicas.
     */
    private long usedOnAbsentNodes() {
        long living =
                status.getNodesList().stream()
                        .filter(NodeStatus::getAlive)
                        .mapToLong(NodeStatus::getFreeBytes)
                        .sum();
        return living == 0 || status.getFreeBytes() > living
                ? 0
                : status.getNodesList().stream()
                        .filter(node -> node.getState() != NodeState.UP && !node.getAlive())
                        .mapToLong(node -> node.getTotalBytes() - node.getFreeBytes())
                        .sum();
    }

    /** Whether less than this percentage of the space is free. */
    boolean hasLessFree(int percent) {
        long free = status.getFreeBytes();
        return free * 100 < (status.getUsedBytes() - usedOnAbsentNodes() + free) * percent;
    }

    private void addSpace(List<Concern> all) {
        if (hasLessFree(20)) {
            String text = "less than 20 % of all space is free: add nodes or delete files";
            all.add(new Concern("space:80", text, Duration.ZERO));
        }
        if (hasLessFree(10)) {
            String text = "less than 10 % of all space is free: writes will fail soon";
            all.add(new Concern("space:90", text, Duration.ZERO));
        }
        long snapshots = status.getSnapshots().getSnapshots();
        if (snapshots > 0
                && (hasLessFree(20)
                        || status.getMetadataFreeBytes() * 100
                                < status.getMetadataTotalBytes() * FREE_MIN)) {
            String text =
                    "disks fill, and deleted files keep their space in %s: see keelfs snapshot list"
                            .formatted(Plural.of(snapshots, "snapshot"));
            all.add(new Concern("space:snapshots", text, Duration.ZERO));
        }
    }

    private static void addClock(List<Concern> all, String key, String who, long aheadMs) {
        if (Math.abs(aheadMs) > CLOCK_MS) {
            String text =
                    "the clock of %s is %.1f s %s that of the metadata server: synchronize them"
                            .formatted(
                                    who,
                                    Math.abs(aheadMs) / 1e3,
                                    aheadMs > 0 ? "ahead of" : "behind");
            all.add(new Concern("clock:" + key, text, Duration.ofMinutes(1)));
        }
    }

    private static void addCertificate(List<Concern> all, String key, String who, long untilMs) {
        Duration left = Duration.ofMillis(untilMs - System.currentTimeMillis());
        if (untilMs != 0 && left.compareTo(CERTIFICATE) < 0) {
            String text =
                    "the certificate of %s expires in %s: it was not renewed, see its log"
                            .formatted(who, Units.time(left));
            all.add(new Concern("certificate:" + key, text, Duration.ZERO));
        }
    }

    private static void addShared(List<Concern> all, long chunks, String where) {
        if (chunks > 0) {
            String text =
                    "%s several replicas %s: they move when others have space"
                            .formatted(Plural.of(chunks, "chunk has", "chunks have"), where);
            all.add(new Concern("shared:" + where, text, Duration.ofDays(1)));
        }
    }

    /** The state of a node in a word or two. */
    public static String state(NodeStatus node) {
        if (node.getRevoked()) {
            return "revoked";
        }
        return switch (node.getState()) {
            case UP -> "up";
            case UNREACHABLE -> "unreachable";
            case SILENT -> "down " + Units.time(Duration.ofMillis(node.getSilentMs()));
            case HEALING_AWAY -> "lost " + Units.time(Duration.ofMillis(node.getSilentMs()));
            case DRAINING -> node.getAlive() ? "draining" : "draining, down";
            case MAINTENANCE ->
                    "maintenance " + Units.time(Duration.ofMillis(node.getMaintenanceMs()));
            case UNRECOGNIZED -> "?";
        };
    }
}
