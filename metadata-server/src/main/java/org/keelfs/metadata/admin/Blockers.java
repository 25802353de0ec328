package org.keelfs.metadata.admin;

import java.util.List;
import org.keelfs.base.Clock;
import org.keelfs.metadata.lease.Neighbours;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lock.table.LockTable;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Blocker;
import org.keelfs.wire.proto.MetadataProto.ExplainReply;
import org.keelfs.wire.proto.MetadataProto.ExplainRequest;

/**
 * Tells a mount which other mounts hold the leases or locks that it is waiting for. Confined to the
 * service's executor.
 */
public final class Blockers {
    private final LeaseTable leases;
    private final LockTable locks;
    private final Neighbours neighbours;
    private final Sessions sessions;
    private final Clock clock;

    public Blockers(
            LeaseTable leases,
            LockTable locks,
            Neighbours neighbours,
            Sessions sessions,
            Clock clock) {
        this.leases = leases;
        this.locks = locks;
        this.neighbours = neighbours;
        this.sessions = sessions;
        this.clock = clock;
    }

    /** Handles the EXPLAIN call. */
    void explain(RpcRequest rpc, ExplainRequest request) {
        Session asking = sessions.require(request.getSession(), rpc.peer());
        List<Blocker> all =
                request.getLocked() == 0
                        ? inTheWayOf(asking.id())
                        : lockHolders(asking, new InodeId(request.getLocked()));
        int shown = Math.min(all.size(), MessageLimits.BLOCKERS_MAX);
        rpc.reply(ExplainReply.newBuilder().addAllBlockers(all.subList(0, shown)).build());
    }

    /** All sessions with a lock on an inode. */
    List<Blocker> lockHolders(InodeId inode) {
        return locks.holders(inode).stream().map(id -> blocker(inode, id).build()).toList();
    }

    private List<Blocker> lockHolders(Session asking, InodeId inode) {
        return locks.holders(inode).stream()
                .filter(id -> !id.equals(asking.id()))
                .filter(
                        id ->
                                sessions.find(id) instanceof Session holder
                                        && holder.volume() == asking.volume())
                .map(id -> blocker(inode, id).setLock(true).build())
                .toList();
    }

    private List<Blocker> inTheWayOf(SessionId asking) {
        var reply = ExplainReply.newBuilder();
        leases.blockers(asking)
                .forEach(
                        (inode, holders) ->
                                holders.stream()
                                        .map(holder -> blocker(inode, holder))
                                        .forEach(reply::addBlockers));
        for (LockTable.Blocker lock : locks.blockers(asking)) {
            reply.addBlockers(
                    blocker(lock.inode(), lock.holder())
                            .setLock(true)
                            .setPid((int) lock.process()));
        }
        return reply.getBlockersList();
    }

    private Blocker.Builder blocker(InodeId inode, SessionId holder) {
        Session session = sessions.find(holder);
        InodeId directory = neighbours.directoryOf(inode);
        return Blocker.newBuilder()
                .setInode(inode.value())
                .setDirectory(directory == null ? 0 : directory.value())
                .setHolder(session == null ? "session " + holder : session.description())
                .setDisconnected(session == null || session.peer() == null)
                .setSilentMs(leases.unresponsiveNs(holder, clock.nanoTime()) / 1_000_000);
    }
}
