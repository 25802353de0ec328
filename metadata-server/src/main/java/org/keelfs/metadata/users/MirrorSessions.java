package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MirrorProto.MirrorState;

/**
 * Finds the sessions of a mirrored volume, and keeps a copy to one writer. Confined to the
 * service's executor.
 */
public record MirrorSessions(MetadataLog log, Sessions sessions, LeaseDriver leases) {
    /** The sessions that may write, except those of mirror processes. */
    public List<Session> others(int volume) {
        return of(volume, false);
    }

    /** The sessions that can only read. */
    public List<Session> readers(int volume) {
        return open(volume).filter(each -> each.privileges().role() == VolumeRole.READER).toList();
    }

    /** Evicts all sessions of mirror processes. */
    public void evictAgents(int volume) {
        of(volume, true)
                .forEach(each -> leases.evictNow(each.id(), "its turn in the mirror is over"));
    }

    /**
     * Makes way for a session that is about to write a copy. Throws EACCES unless it has the turn,
     * and BUSY while other sessions have yet to lose their permission to write.
     */
    public void makeWay(int volume, String account, long turn) {
        FsException.require(
                hasTurn(volume, account, turn),
                Errno.EACCES,
                "this mirror process may no longer write the copy");
        evictAgents(volume);
        if (!others(volume).isEmpty()) {
            throw new RpcException(RpcStatus.BUSY, "mounts of the copy may still write");
        }
    }

    /** Whether a session of this account and turn may write the copy. */
    public boolean hasTurn(int volume, String account, long turn) {
        MirrorState state = log.read(tables -> MirrorRows.of(tables, volume));
        return MirrorRows.isAgent(state, account)
                && MirrorRows.isBeingWritten(state)
                && state.getTurn() == turn;
    }

    private Stream<Session> open(int volume) {
        return sessions.all().stream()
                .filter(each -> each.volume() == volume && leases.isOpen(each.id()));
    }

    private List<Session> of(int volume, boolean areAgents) {
        Set<ByteString> agents = log.read(tables -> MirrorRows.agents(tables, volume));
        return open(volume)
                .filter(each -> each.privileges().role() != VolumeRole.READER)
                .filter(each -> agents.contains(each.subject()) == areAgents)
                .toList();
    }
}
