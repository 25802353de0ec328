package org.keelfs.wire;

import org.keelfs.model.Payload;

/**
 * Limits on how much one message carries, so that every request and reply fits into a frame ({@link
 * FrameCodec#FRAME_BYTES_MAX}). Senders use them to split their work into messages.
 *
 * <p>The limits that a server enforces are options on the protobuf fields ({@link FieldLimits}).
 * {@code MessageLimitsTest} compares the two, and fails if a new field has no limit.
 */
public final class MessageLimits {
    /**
     * Layouts per LAYOUT call. Each takes up to 4.5 kB of the reply: seven replicas, each with its
     * name, its host and a capability.
     */
    public static final int LAYOUTS_MAX = 880;

    /**
     * Chunk indexes that one LAYOUT call may find, over all ranges that it requests; 10 bytes each.
     */
    public static final int FOUND_CHUNKS_MAX = 1_024;

    /**
     * Chunks with a hint in one RETURN_LEASE, about 45 bytes each. A chunk without a hint costs its
     * next user an extra round trip.
     */
    public static final int HAND_OVERS_MAX = 16_384;

    /** Inodes of one BEGIN_RESUME: twice the commands of a full queue. */
    public static final int RESUMED_MAX = 32_768;

    /** The inodes in one TAKE_OVER. */
    public static final int TAKEN_OVER_MAX = 4_096;

    /** The pins that TAKE_OVER lists. Further ones last until the session ends. */
    public static final int KEPT_PINS_MAX = 100_000;

    /** Provisional pins of one session. One log record creates them, and one reply lists them. */
    public static final int PROVISIONAL_PINS_MAX = 4_096;

    /** Chunks of one NEEDED_NODES. The server looks up each of them, once a second. */
    public static final int DIRTY_CHUNKS_MAX = 4_096;

    /** Nodes in the request or the reply of NEEDED_NODES; up to 350 bytes each. */
    public static final int NEEDED_NODES_MAX = 1_000;

    /** Leases of one RECLAIM_LEASES; 13 bytes each. */
    public static final int RECLAIMS_MAX = 4_096;

    /** Leases of one RETURN_LEASES. */
    public static final int RETURNS_MAX = 512;

    /** A RETURN_LEASES batch is closed with the lease that brings it to this many bytes. */
    public static final int RETURNS_BYTES = 1 << 20;

    /** The largest return that an unlock carries, which has the hints of about 80 chunks. */
    public static final int CARRIED_RETURN_BYTES = 4_096;

    /** Recalls of one RECALL; 30 bytes each. */
    public static final int RECALLS_MAX = 1_000;

    /** Entries of one page of a directory. */
    public static final int ENTRIES_MAX = 4_096;

    /** A page of a directory, or of grants, ends with the entry that reaches this many bytes. */
    public static final int ENTRIES_BYTES = 1 << 20;

    /**
     * Chunks per CHUNK_REPORT, 9 bytes each. The reply may tell the node to drop every one of them.
     */
    public static final int REPORTED_CHUNKS_MAX = 50_000;

    /** Dropped chunks, and damaged ones, that one HEARTBEAT reports; 8 bytes each. */
    public static final int TOLD_CHUNKS_MAX = 10_000;

    /** Chunks with damaged sectors that one HEARTBEAT reports: the server looks each of them up. */
    public static final int UNREADABLE_CHUNKS_MAX = 16;

    /** Ranges without a good copy that a node lists for one chunk. Any others are only counted. */
    public static final int LOST_RUNS_MAX = 32;

    /**
     * A chunk with at most this many written sectors is small, and many such chunks are moved at a
     * time. Up to this size, the round trips and syncs of a move cost more than its bytes.
     */
    public static final int SMALL_CHUNK_SECTORS_MAX = 32;

    /** Moves of small chunks at a time, in the whole cluster. One node may get all of them. */
    public static final int SMALL_MOVES_MAX = 512;

    /** Instructions to drop a chunk per HEARTBEAT reply; 25 bytes each. */
    public static final int DROPS_MAX = 4_096;

    /**
     * Deleted chunks that a status request counts at most. Reading that many delays other calls by
     * ten milliseconds.
     */
    public static final int GARBAGE_COUNTED_MAX = 10_000;

    /** Operations of one SECTORS, each with up to 250 bytes of capability. */
    public static final int OPERATIONS_MAX = 1_024;

    /**
     * Bytes that operations with sector data, and their replies, may take in one SECTORS call, as
     * counted by {@link RegisterCodec#bytesMax}. This allows a run of 1 MiB plus some small ones.
     */
    public static final int LARGE_OPERATIONS_BYTES_MAX =
            256 * Payload.STORED_SECTOR_BYTES + (64 << 10);

    /**
     * Bytes that operations without sector data, and their replies, may take in one SECTORS call.
     * Only STAMPS comes close: two of them for whole 64 MiB chunks reach the limit.
     */
    public static final int SMALL_OPERATIONS_BYTES_MAX = 2 << 20;

    /**
     * Bytes of the shortest run that is relayed. Below it, the second round trip costs more than
     * the bytes.
     */
    public static final int PUSH_BYTES_MIN = 32 * Payload.STORED_SECTOR_BYTES;

    /**
     * Time that a relay spends forwarding data. After that it replies without waiting for the
     * slower targets.
     */
    public static final long FORWARD_MS = 2_000;

    /** Replicas of a chunk. Beyond seven a quorum waits for more nodes than fail together. */
    public static final int REPLICAS_MAX = 7;

    /** Storage nodes that are not removed. Each takes up to 1.3 kB of a STATUS reply. */
    public static final int NODES_MAX = 1_000;

    /** Volumes of a cluster. Each takes up to 1.3 kB of their list. */
    public static final int VOLUMES_MAX = 1_000;

    /**
     * Starts that a store records while it cannot register; 8 bytes each. One start a minute fills
     * the list in 17 hours.
     */
    public static final int STARTS_MAX = 1_024;

    /** Findings per FSCK reply; up to 8 kB each. */
    public static final int FINDINGS_MAX = 256;

    /** Bytes of a path or a detail in a finding of FSCK, each. */
    public static final int FINDING_TEXT_BYTES_MAX = 4_095;

    /** Storage nodes of one host that join together: one for each disk. */
    public static final int JOINING_NODES_MAX = 64;

    /** Bytes of a certificate or of a request for one. Ours have 600. */
    public static final int CERTIFICATE_BYTES_MAX = 2_048;

    /** Revoked names; up to 80 bytes each. */
    public static final int REVOCATIONS_MAX = 10_000;

    /** Certificates per CERTIFICATES reply; about 100 bytes each. */
    public static final int CERTIFICATES_SHOWN_MAX = 1_000;

    /** Certificates of one RECORD_CERTIFICATES. */
    public static final int RECORDED_CERTIFICATES_MAX = 100;

    /** Characters of the name in a certificate. */
    public static final int CERTIFICATE_NAME_MAX = 64;

    /** Missed writes that a mount reports with each renewal; 16 bytes each. */
    public static final int REPORTED_MISSES_MAX = 1_024;

    /** Unreachable nodes that a mount reports with each renewal. */
    public static final int REPORTED_NODES_MAX = 64;

    /** Waits that a mount reports with each renewal. */
    public static final int REPORTED_WAITS_MAX = 4;

    /** Stopped jobs that a mount names in each renewal. It only counts the others. */
    public static final int REPORTED_JOBS_MAX = 32;

    /** Mounts per STATUS reply; up to 18 kB each, usually 300 bytes. */
    public static final int MOUNTS_SHOWN_MAX = 256;

    /**
     * Bytes per node in a status, chosen so that the maximum number of nodes fits into the reply.
     */
    public static final int NODE_SHOWN_BYTES_MAX = 1_500;

    /** Bytes of the mounts in a status together. */
    public static final int MOUNTS_SHOWN_BYTES_MAX = 1 << 20;

    /** Leases and locks per EXPLAIN reply. */
    public static final int BLOCKERS_MAX = 256;

    /** Throttled certificate holders per STATUS reply. */
    public static final int THROTTLED_MAX = 64;

    /** Volumes whose replication the status shows. */
    public static final int REPLICATIONS_MAX = 512;

    /** Bytes of a packed diagnostic report. A thousand threads and a long log take 300 kB. */
    public static final int DIAGNOSIS_BYTES_MAX = 3 << 20;

    /** Bytes of a mount's identity. The server keeps it for each session. */
    public static final int MOUNT_ID_BYTES_MAX = 16;

    /** Users, groups, roles or hosts per LIST_PEOPLE reply; up to 4.5 kB each. */
    public static final int USERS_SHOWN_MAX = 200;

    /** Groups of one user, not counting the primary group. */
    public static final int USER_GROUPS_MAX = 64;

    /** Bytes of an encrypted wallet: the secrets of about 200 volumes. */
    public static final int WALLET_BYTES_MAX = 16_384;

    private MessageLimits() {}

    /** Members of a private volume, not counting its owner. */
    public static final int VOLUME_MEMBERS_MAX = 32;

    /** Generations of the keys of a private volume. Each key slot has all of them. */
    public static final int GENERATIONS_MAX = 500;
}
