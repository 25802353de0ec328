package org.keelfs.client.meta;

import java.util.List;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.NewestKeys;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.MetadataProto.Revocation;

/** Receives the events of a session. A method may wait, unless its comment forbids it. */
public interface SessionListener {
    /**
     * A number that grows while this mount writes back. Each renewal reports it: the server does
     * not evict a mount that makes progress with a recall.
     */
    long writeBackProgress();

    /** The report that each renewal carries to the server. Never waits. */
    MountReport report();

    /** Called when the server has replied to the renewal that carried this report. Never waits. */
    default void onReported(MountReport report) {}

    /**
     * Delivers the newest keys of a private volume, before any lease is extended. Generation 0
     * means that there is nothing new.
     */
    default void onKeys(NewestKeys keys) {}

    /** The server names the revoked storage nodes, before any lease is extended. */
    default void onRevoked(List<Revocation> nodes) {}

    /** Delivers the current addresses of nodes that the mount cannot reach. Never waits. */
    default void onNodeAddresses(List<Replica> nodes) {}

    /** The diagnosis of this mount for a bug report. Waits. */
    DiagnoseReply diagnose();

    /**
     * The server wants leases back. Called on the event loop, in the order of the server's
     * messages; must not wait.
     */
    void onRecalls(List<Recall> recalls);

    /** Handles a SYNC_MOUNT or YIELD request. Called on the event loop; must not wait. */
    void onSnapshotStep(RpcRequest request);

    /** Delivers a notice about file locks. Called on a virtual thread of its own. */
    void onLockNotice(LockNoticeRequest notice);

    /**
     * The session was evicted, or the server does not know it. All leases are lost. A new session
     * is opened afterwards.
     */
    void onSessionLost();

    /**
     * Called after the host has slept. The kernel's cache timeouts did not advance during that
     * time, but the lease term did.
     */
    void onSuspended();

    /**
     * Another live mount uses the identity of this one: one host or state directory is a copy of
     * the other.
     *
     * @param message names the other mount
     * @return another identity, 16 bytes, that this mount keeps
     */
    byte[] onIdentityInUse(String message);

    /**
     * The server has restarted, or has suspended the session, so leases and locks must be
     * reclaimed. Called again if either happens during the reclaim.
     */
    void onServerRestarted(RestartedServer server);
}
