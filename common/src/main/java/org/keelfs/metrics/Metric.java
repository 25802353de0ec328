package org.keelfs.metrics;

import java.util.List;

/**
 * All metrics, as Prometheus sees them. The names stay the same when the code changes, so that
 * dashboards keep working. Counters get {@code _total} at their end, and histograms {@code
 * _bucket}, {@code _sum} and {@code _count}.
 */
public enum Metric {
    RPC_CONNECTIONS("keelfs_rpc_connections", "Open connections, incoming and outgoing"),
    RPC_UNANSWERED(
            "keelfs_rpc_unanswered_bytes", "Size of the received requests that await a reply"),
    RPC_CALLS("keelfs_rpc_calls", "Calls sent", "method"),
    RPC_REQUESTS("keelfs_rpc_requests", "Requests received"),
    RPC_REFUSED("keelfs_rpc_refused", "Requests refused because of the role of their sender"),
    RPC_BUSY("keelfs_rpc_busy", "Calls and requests that failed with BUSY for lack of capacity"),
    RPC_BYTES("keelfs_rpc_bytes", "Bytes of frames", "kind"),
    BUFFER_USED("keelfs_buffer_used_bytes", "Blocks of a buffer pool in use", "pool"),
    BUFFER_BUDGET("keelfs_buffer_budget_bytes", "Limit of a buffer pool", "pool"),
    STORE_FSYNC(
            "keelfs_store_fsync_seconds",
            "Latency of one fsync of the node's log, with the write of a small batch"),
    STORE_APPENDED("keelfs_store_appended_bytes", "Bytes appended to the node's log"),
    STORE_SPACE("keelfs_store_space_bytes", "Space of the store's disk: total and free", "kind"),
    STORE_CHUNKS("keelfs_store_chunks", "Chunks that the store holds"),
    STORE_DAMAGED(
            "keelfs_store_damaged_sectors",
            "Sectors found damaged, by reads and by the scrubber",
            "kind"),
    STORE_REPAIRED(
            "keelfs_store_repaired_sectors",
            "Damaged sectors that were repaired, written again or erased"),
    STORE_DISK_ERRORS("keelfs_store_disk_errors", "Reads that failed with a disk error"),
    STORE_SCRUBBED(
            "keelfs_store_last_scrub_timestamp_seconds",
            "End of the last complete scrub, seconds since 1970; 0: there was none"),
    METADATA_COMMANDS("keelfs_metadata_commands", "Metadata operations that change the namespace"),
    METADATA_SESSIONS("keelfs_metadata_sessions", "Mounts that have a session"),
    METADATA_LEASES("keelfs_metadata_leases", "Leases that mounts hold"),
    METADATA_RECALLS("keelfs_metadata_recalls", "Leases that the server recalled"),
    METADATA_LEADER(
            "keelfs_metadata_leader", "1 if this metadata server is the leader, otherwise 0"),
    MEMBER_UP(
            "keelfs_metadata_member_up",
            "1 if the metadata server is the leader or responds to the leader",
            "server"),
    MEMBER_LAG(
            "keelfs_metadata_member_lag_entries",
            "Committed log entries that the metadata server has not confirmed",
            "server"),
    CLUSTER_CHUNKS("keelfs_cluster_chunks", "Chunks of all files"),
    CLUSTER_UNDER_REPLICATED(
            "keelfs_cluster_under_replicated_chunks",
            "Under-replicated chunks, by replicas left",
            "left"),
    CLUSTER_PACKS(
            "keelfs_cluster_packs",
            "Erasure-coded chunks (packs): all, degraded (missing fragments), unreadable,"
                    + " crowded (on one host)",
            "kind"),
    CLUSTER_PACKED(
            "keelfs_cluster_packed_bytes",
            "Space of packs: data, stored in fragments, and saved compared with replication",
            "kind"),
    CLUSTER_SNAPSHOTS("keelfs_cluster_snapshots", "Snapshots of all volumes"),
    CLUSTER_FAILING_SCHEDULES(
            "keelfs_cluster_failing_schedules", "Snapshot schedules whose last attempt has failed"),
    MIRROR_AGE(
            "keelfs_mirror_age_seconds",
            "Time since the copy of a mirrored volume was equal to its source",
            "volume"),
    CLUSTER_PROBLEMS("keelfs_cluster_problems", "Problems reported by keelfs status; 0: healthy"),
    CLUSTER_HEALING(
            "keelfs_cluster_healing_chunks", "Chunks that are being copied to another node"),
    CLUSTER_SPACE(
            "keelfs_cluster_space_bytes",
            "Disk space of all storage nodes: total, free for new chunks, and stored by Keelfs",
            "kind"),
    CLASS_SPACE(
            "keelfs_class_space_bytes",
            "Space of a disk class: total, free for new chunks, and misplaced on other classes",
            "class",
            "kind"),
    NODE_UP("keelfs_node_up", "1: the storage node sends heartbeats", "node"),
    NODE_SPACE("keelfs_node_space_bytes", "Space of a node's disk: total and free", "node", "kind"),
    NODE_THROUGHPUT(
            "keelfs_node_throughput_bytes_per_second",
            "Network throughput of a node, sent and received",
            "node"),
    NODE_FSYNC_P99(
            "keelfs_node_fsync_p99_seconds", "Recent p99 fsync latency of the node's log", "node"),
    NODE_DISK_ERRORS("keelfs_node_disk_errors", "Reads that failed since the node's start", "node"),
    NODE_LAST_ERROR(
            "keelfs_node_last_error_timestamp_seconds",
            "Time of the last error in the node's log, seconds since 1970; 0: none",
            "node"),
    MEMBER_LAST_ERROR(
            "keelfs_metadata_member_last_error_timestamp_seconds",
            "Time of the last error in the metadata server's log, seconds since 1970; 0: none",
            "server"),
    NODE_CLOCK(
            "keelfs_node_clock_ahead_seconds",
            "Clock skew: the clock of the node minus that of the server",
            "node"),
    NODE_CERTIFICATE(
            "keelfs_node_certificate_expiry_timestamp_seconds",
            "Expiry of the node's certificate, seconds since 1970",
            "node"),
    CLIENT_RATE(
            "keelfs_client_operations_per_second",
            "Operations per second in the last report of a mount: read, write, fsync, metadata",
            "mount",
            "kind"),
    CLIENT_THROUGHPUT(
            "keelfs_client_throughput_bytes_per_second",
            "Read and write throughput of the applications on a mount",
            "mount",
            "kind"),
    CLIENT_P99(
            "keelfs_client_p99_seconds",
            "p99 latency of the operations of a mount",
            "mount",
            "kind"),
    CLIENT_WAIT(
            "keelfs_client_longest_wait_seconds",
            "Age of the oldest blocked operation of a mount",
            "mount"),
    MOUNT_OPERATIONS(
            "keelfs_mount_operation_seconds",
            "Latency of operations that reached the mount: read, write, fsync, metadata",
            "kind"),
    MOUNT_BYTES("keelfs_mount_bytes", "Bytes read and written by applications", "kind"),
    MOUNT_FETCHED(
            "keelfs_mount_fetched_bytes",
            "Bytes read from storage nodes: on this host, in its rack, and other",
            "distance"),
    MOUNT_RELAY(
            "keelfs_mount_relay_bytes",
            "Bytes for replicas that a relay has passed on, or that were resent after a push",
            "kind"),
    MOUNT_READS(
            "keelfs_mount_reads",
            "Reads in pieces of up to 1 MiB; hit: all bytes were cached or prefetched",
            "kind"),
    MOUNT_DISK_READ(
            "keelfs_mount_disk_cache_read_bytes",
            "Bytes that the disk cache had (hit), or lacked (miss)",
            "kind"),
    MOUNT_DISK_CACHED("keelfs_mount_disk_cache_bytes", "Space that the disk cache takes"),
    MOUNT_DISK_FAILING(
            "keelfs_mount_disk_cache_failing", "1 while `keelfs cache status` names a problem"),
    MOUNT_CACHED("keelfs_mount_cached_bytes", "Decrypted sectors in memory, clean and dirty"),
    MOUNT_DIRTY("keelfs_mount_dirty_bytes", "Dirty bytes that wait for write-back"),
    QUORUM_ROUND(
            "keelfs_quorum_round_seconds",
            "Latency until a quorum of storage nodes has replied: seal, write, read",
            "kind");

    private final String id;
    private final String help;
    private final List<String> labels;

    Metric(String id, String help, String... labels) {
        this.id = id;
        this.help = help;
        this.labels = List.of(labels);
    }

    /** Name without the endings that its type adds. */
    public String id() {
        return id;
    }

    /** The description in the HELP line of the metric, and in the reference. */
    public String help() {
        return help;
    }

    /** The names of the labels that distinguish its samples. */
    public List<String> labels() {
        return labels;
    }
}
