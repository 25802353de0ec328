package org.keelfs.metadata.audit;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.CommandTrail;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.wire.proto.AuditProto.AccessBatch;
import org.keelfs.wire.proto.AuditProto.AccessValue;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditSource;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;

/**
 * Derives audit events for file access from the layouts and erasure-coded chunks (packs) that
 * mounts request, and from the accesses that they report. Confined to the service's executor.
 */
final class MountEvents {
    /** A file's layouts count as one read or write for this long. */
    private static final long AGAIN_MS = 600_000;

    /** Files to remember, about 100 bytes each. A forgotten file is recorded once more. */
    private static final int FILES_MAX = 65_536;

    private static final int SESSIONS_MAX = 4_096;

    private record FileUse(long session, long inode, String action) {}

    private final AuditLog log;
    private final Sessions sessions;
    private final Map<FileUse, Long> recordedMs = BoundedMap.fifo(FILES_MAX);
    private final Map<Long, Long> lastBatch = BoundedMap.lru(SESSIONS_MAX);

    MountEvents(AuditLog log, Sessions sessions) {
        this.log = log;
        this.sessions = sessions;
    }

    /**
     * Records a read or write for the layouts in a reply, because the first layout of a file gives
     * the session access to its data.
     *
     * @param asker the session when the call began
     */
    void onLayouts(
            RpcPeer peer, @Nullable Session asker, LayoutRequest request, LayoutReply reply) {
        for (int i = 0; i < Math.min(request.getWantsCount(), reply.getLayoutsCount()); i++) {
            Layout layout = reply.getLayouts(i);
            if (layout.getErrno() == 0 && layout.getReplicasCount() > 0) {
                boolean writes = layout.getWritable() || request.getWants(i).getWrite();
                onUse(
                        peer,
                        asker,
                        new FileUse(
                                request.getSession(),
                                request.getWants(i).getInode(),
                                writes ? "write" : "read"));
            }
        }
    }

    /** Records a read or write for a layout that was included in the grant of a lease. */
    void onGrantLayout(RpcPeer peer, @Nullable Session asker, long session, Layout layout) {
        String action = layout.getWritable() ? "write" : "read";
        onUse(peer, asker, new FileUse(session, layout.getInode(), action));
    }

    /**
     * Records a read when a pack is opened. The layout of a packed chunk carries no capability, so
     * it is this call that grants access to the data.
     */
    void onPackOpened(RpcPeer peer, @Nullable Session asker, OpenPackRequest request) {
        onUse(peer, asker, new FileUse(request.getSession(), request.getInode(), "read"));
    }

    /**
     * Records a committed pack, because the client that packs a chunk determines its contents. Each
     * "pack" event follows one "read" of its file, and excludes that read from the count for
     * alerts. A pack without a preceding read, such as one made by {@code put}, is recorded as a
     * "write". So is every pack of a session below the role root, because an attacker could
     * otherwise use packing to hide reads.
     */
    void onPacked(RpcPeer peer, @Nullable Session asker, CommitPackRequest request) {
        Long readMs =
                asker == null || asker.privileges().isUnprivileged()
                        ? null
                        : recordedMs.get(
                                new FileUse(request.getSession(), request.getInode(), "read"));
        var use =
                new FileUse(
                        request.getSession(),
                        request.getInode(),
                        readMs == null ? "write" : "pack");
        if (readMs == null) {
            onUse(peer, asker, use);
        } else if (!readMs.equals(recordedMs.put(use, readMs))) {
            record(peer, asker, use);
        }
    }

    private void onUse(RpcPeer peer, @Nullable Session asker, FileUse use) {
        long nowMs = log.nowMs();
        Long beforeMs = recordedMs.get(use);
        if (beforeMs == null || Math.abs(nowMs - beforeMs) >= AGAIN_MS) {
            recordedMs.put(use, nowMs);
            record(peer, asker, use);
        }
    }

    private void record(RpcPeer peer, @Nullable Session asker, FileUse use) {
        Session session = asker == null ? session(peer, use.session()) : asker;
        if (session != null) {
            log.add(
                    peer.commonName(),
                    session,
                    AuditEvent.newBuilder().setAction(use.action()).setInode(use.inode()),
                    null);
        }
    }

    /**
     * Records the accesses that a mount reports. The mount supplies only inodes and kinds of
     * access; the server produces the paths and the text.
     */
    void onReport(RpcPeer peer, long sessionId, List<AccessBatch> batches) {
        Session session = session(peer, sessionId);
        if (session == null) {
            return;
        }
        for (AccessBatch batch : batches) {
            if (batch.getNumber() > lastBatch.getOrDefault(sessionId, 0L)) {
                lastBatch.put(sessionId, batch.getNumber());
                batch.getAccessesList()
                        .forEach(access -> onAccess(peer.commonName(), session, access));
            }
        }
    }

    private void onAccess(String holder, Session session, AccessValue access) {
        var event =
                AuditEvent.newBuilder()
                        .setSource(AuditSource.REPORTED_BY_MOUNT)
                        .setAction(CallTexts.word(access.getKind().name().replace("ACCESS_", "")))
                        .setInode(access.getInode())
                        .setErrno(access.getErrno() == 0 ? 0 : Errno.of(access.getErrno()).number())
                        .setRepeats(Integer.toUnsignedLong(access.getRepeats()))
                        .setDetail(access.getInode() == 0 ? AuditQueue.NOT_LISTED : "");
        CommandTrail.setUser(event, session.privileges(), access.getUid());
        log.add(
                holder,
                session,
                event,
                access.getName().isEmpty() ? null : Name.of(access.getName().toByteArray()));
    }

    @Nullable Session session(RpcPeer peer, long id) {
        Session session = sessions.find(new SessionId(id));
        return session != null && session.subject().equals(peer.subject()) ? session : null;
    }
}
