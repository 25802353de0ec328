package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SessionId;

/** All tables of the metadata server. */
public interface Tables extends NamespaceTables {
    /**
     * Returns the memory in bytes of the rows that the running command has read and written, plus a
     * small amount for each lookup. It is 0 outside a command.
     */
    long heldBytes();

    /** Inodes with an id greater than this, at most {@code limit}. */
    List<InodeRow> inodesAfter(InodeId id, int limit);

    /**
     * Returns at most {@code limit} of the directory entries that refer to an inode. A root
     * directory and an O_TMPFILE file have none.
     */
    List<LinkRow> links(InodeId inode, int limit);

    /** The entry at this position of a directory, or null. */
    @Nullable EntryRow entryAt(InodeId directory, long position);

    /** Removals of inodes greater than this, at most {@code limit}. */
    List<RemovalRow> removalsAfter(InodeId inode, int limit);

    void deleteRemoval(InodeId inode);

    /** Chunks with an id greater than this, at most {@code limit}. */
    List<ChunkRow> chunksAfter(long id, int limit);

    /** Returns the index of chunks and erasure-coded chunks (packs) by the nodes that hold them. */
    NodeSetTables nodeSets();

    @Nullable GarbageRow garbage(ChunkId id);

    List<GarbageRow> garbageAfter(long id, int limit);

    void deleteGarbage(ChunkId id);

    // ---- pins, sessions and the replies that they may request again
    List<InodeId> pinsOf(SessionId session, int limit);

    /**
     * Adds a pin that the session has not asked for. It works like any other pin, and {@link
     * #putPin} turns it into an ordinary one.
     */
    void putProvisionalPin(InodeId inode, SessionId session);

    /** Records that the session could read a file when it pinned it. The mark ends with the pin. */
    void markPinReadable(InodeId inode, SessionId session);

    /** Whether the session has a pin with the mark of {@link #markPinReadable}. */
    boolean isPinReadable(InodeId inode, SessionId session);

    /** Scans all pins of the session. */
    List<InodeId> provisionalPinsOf(SessionId session);

    /** Returns the first session after this one that has pins or recorded replies, or null. */
    @Nullable SessionId sessionInUseAfter(SessionId session);

    List<SessionRow> sessions();

    void deleteSession(SessionId id);

    /** Returns the recorded reply to a command, in encoded form. */
    byte @Nullable [] reply(SessionId session, long sequence);

    void putReply(SessionId session, long sequence, byte[] encodedResult);

    /**
     * Deletes at most {@code limit} of the replies {@code [first, end)}, oldest first. Returns
     * whether more may be left.
     */
    boolean deleteReplies(SessionId session, long first, long end, int limit);

    // ---- volumes and nodes
    /**
     * The volumes that are not removed. {@link #volume} also finds those that are being removed.
     */
    List<VolumeRow> volumes();

    RemovedVolumeTables removedVolumes();

    void putVolume(VolumeRow row);

    List<NodeRow> nodes();

    /** The storage node with this number, also a removed one, or null. */
    @Nullable NodeRow node(NodeId id);

    void putNode(NodeRow row);

    // ---- certificates

    /** The issued certificates and the invitations. */
    AuthorityTables authority();

    /** Users, groups, roles and the permissions of hosts. */
    UserTables users();

    /** Usage sums and quotas. */
    UsageTables usage();

    SnapshotTables snapshots();

    List<RevocationRow> revocations();

    void putRevocation(RevocationRow row);

    // ---- monitoring

    /** Sent alerts, the history of disk space usage, and the key for the metrics. */
    MonitorTables monitor();

    /** The rows of the audit log. */
    AuditTables audit();

    // ---- restores

    /** The secret that signs capabilities and marks, or null before the first start. */
    byte @Nullable [] secret();

    void putSecret(byte[] secret);

    /**
     * Returns the last log position that was announced to the storage nodes during the given start
     * of the server, or 0 if there is none.
     */
    long markedPosition(long start);

    void putMarkedPosition(long start, long position);

    /** Whether the replicas of this chunk were not found after a restore, or are withheld. */
    boolean isMissing(ChunkId id);

    /** Missing chunks with an id greater than this, at most {@code limit}. */
    List<ChunkId> missingAfter(long id, int limit);

    void putMissing(ChunkId id, boolean missing);
}
