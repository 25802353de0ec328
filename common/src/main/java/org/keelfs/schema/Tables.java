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
     * Memory of the rows that the running command has read and written, and a little for each look
     * at one; 0 outside of one.
     */
    long heldBytes();

    /** Inodes with an id greater than this, at most {@code limit}. */
    List<InodeRow> inodesAfter(InodeId id, int limit);

    /**
     * The names of an inode, at most {@code limit}. A root directory and a file of O_TMPFILE have
     * none.
     */
    List<LinkRow> links(InodeId inode, int limit);

    /** The entry at this position of a directory, or null. */
    @Nullable EntryRow entryAt(InodeId directory, long position);

    /** Removals of inodes greater than this, at most {@code limit}. */
    List<RemovalRow> removalsAfter(InodeId inode, int limit);

    void deleteRemoval(InodeId inode);

    /** Chunks with an id greater than this, at most {@code limit}. */
    List<ChunkRow> chunksAfter(long id, int limit);

    /** The chunks and packs by the nodes that hold them. */
    NodeSetTables nodeSets();

    @Nullable GarbageRow garbage(ChunkId id);

    List<GarbageRow> garbageAfter(long id, int limit);

    void deleteGarbage(ChunkId id);

    // ---- pins, sessions and the answers they may ask for again
    List<InodeId> pinsOf(SessionId session, int limit);

    /**
     * Adds a pin that the session has not asked for. It works like any other pin, and {@link
     * #putPin} turns it into an ordinary one.
     */
    void putProvisionalPin(InodeId inode, SessionId session);

    /** Scans all pins of the session. */
    List<InodeId> provisionalPinsOf(SessionId session);

    /** The first session after this one that has pins or recorded answers, or null. */
    @Nullable SessionId sessionInUseAfter(SessionId session);

    List<SessionRow> sessions();

    void deleteSession(SessionId id);

    /** The encoded answer of a command. */
    byte @Nullable [] reply(SessionId session, long sequence);

    void putReply(SessionId session, long sequence, byte[] encodedResult);

    /**
     * Deletes the answers {@code [first, end)}, the oldest first, at most {@code limit}. Returns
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

    /** Users, groups, roles and the rights of hosts. */
    PeopleTables people();

    /** Usage sums and quotas. */
    UsageTables usage();

    SnapshotTables snapshots();

    List<RevocationRow> revocations();

    void putRevocation(RevocationRow row);

    // ---- monitoring

    /** Sent alerts, the history of the space, and the key of the metrics. */
    MonitorTables monitor();

    /** The rows of the audit log. */
    AuditTables audit();

    // ---- restores

    /** The secret that signs capabilities and marks, or null before the first start. */
    byte @Nullable [] secret();

    void putSecret(byte[] secret);

    /** The last log position that nodes were told of in this start of the server; 0: none. */
    long markedPosition(long start);

    void putMarkedPosition(long start, long position);

    /** Whether the replicas of this chunk were not found after a restore. */
    boolean isMissing(ChunkId id);

    /** Missing chunks with an id greater than this, at most {@code limit}. */
    List<ChunkId> missingAfter(long id, int limit);

    void putMissing(ChunkId id, boolean missing);
}
