package org.keelfs.metadata.users;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.SessionRow;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.SyncMountRequest;

/**
 * Takes permissions away from open sessions without ending them, so that the users who keep theirs
 * lose neither changes nor locks. The mount first learns its new permissions and stores the changes
 * that it has accepted under the old ones. The server then enforces the new permissions, whatever
 * the mount has done, and recalls its leases. Confined to the service's executor.
 */
public final class Narrowings {
    /** How long a mount keeps its old permissions at most. It replies sooner if it is alive. */
    private static final long SYNC_TIMEOUT_MS = 10_000;

    private final ServiceContext context;
    private final Sessions sessions;
    private final LeaseDriver leases;
    private final Consumer<Session> fenceDevices;

    /** The latest narrowing of each session, while it is in progress. */
    private final Map<Session, CompletableFuture<Boolean>> running = new HashMap<>();

    /** Sessions that still have leases from before their narrowing. They may be suspended. */
    private final Set<SessionId> unrecalled = new LinkedHashSet<>();

    /**
     * @param fenceDevices ends the epochs in which a session can write without a lease
     */
    public Narrowings(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            Consumer<Session> fenceDevices) {
        this.context = context;
        this.sessions = sessions;
        this.leases = leases;
        this.fenceDevices = fenceDevices;
    }

    /**
     * Limits a session to these permissions. Completes when they are enforced, with true if that
     * took an eviction.
     */
    CompletableFuture<Boolean> narrow(Session session, SessionPrivileges left) {
        if (left.includes(session.announced())
                && running.get(session) instanceof CompletableFuture<Boolean> begun) {
            return begun;
        }
        session.announce(left);
        SessionPrivileges asked = session.announced();
        CompletableFuture<Boolean> done =
                askToSync(session)
                        .thenComposeAsync(
                                follows -> follows ? enforce(session, asked) : evict(session),
                                context.executor());
        running.put(session, done);
        var _ = done.whenCompleteAsync((_, _) -> running.remove(session, done), context.executor());
        return done;
    }

    /**
     * Makes a mount give up all other permissions, without enforcing that. Completes when the mount
     * has stored all changes that it has accepted, and otherwise fails with BUSY.
     */
    public CompletableFuture<Boolean> announce(Session session, SessionPrivileges left) {
        session.announce(left);
        return sync(session)
                .thenApplyAsync(
                        reply -> {
                            boolean isStored =
                                    reply != null && reply.getNarrowed() && !reply.getIncomplete();
                            if (!isStored && leases.isOpen(session.id())) {
                                throw new RpcException(
                                        RpcStatus.BUSY,
                                        session.description() + " has not stored all its changes");
                            }
                            return true;
                        },
                        context.executor());
    }

    /** Completes with whether the mount follows, now or when it next renews its session. */
    public CompletableFuture<Boolean> askToSync(Session session) {
        boolean comesBack = leases.table().isResumable(session.id());
        return sync(session)
                .thenApply(reply -> reply == null ? comesBack : reply.getNarrowed())
                .exceptionally(_ -> false);
    }

    /** Completes with the mount's reply, or with null if there is none. */
    private CompletableFuture<@Nullable SyncMountReply> sync(Session session) {
        RpcPeer peer = session.peer();
        if (peer == null || leases.table().isSuspended(session.id())) {
            return CompletableFuture.completedFuture(null);
        }
        var request = SyncMountRequest.newBuilder().setNarrows(true).build();
        return peer.call(Rpcs.SYNC_MOUNT, request, List.of(), SYNC_TIMEOUT_MS)
                .handle(
                        (reply, _) -> {
                            if (reply == null) {
                                return null;
                            }
                            try {
                                return reply.decode(SyncMountReply.parser());
                            } finally {
                                reply.release();
                            }
                        });
    }

    /** Evicts a session at once. Completes with true. */
    CompletableFuture<Boolean> evict(Session session) {
        leases.evictNow(session.id(), "it has lost a permission");
        return CompletableFuture.completedFuture(true);
    }

    private CompletableFuture<Boolean> enforce(Session session, SessionPrivileges asked) {
        SessionId id = session.id();
        if (!leases.isOpen(id)) {
            return CompletableFuture.completedFuture(false);
        }
        sessions.narrow(session, asked);
        leases.table().onNarrowed(id);
        unrecalled.add(id);
        fenceDevices.accept(session);
        return context.log()
                .submitSynced(
                        tables -> {
                            if (tables.session(id) instanceof SessionRow row) {
                                tables.putSession(
                                        row.withPrivileges(row.privileges().intersect(asked)));
                            }
                            return false;
                        });
    }

    /** Recalls the old leases, because a lease lets its holder reach an inode. */
    public void tick() {
        for (SessionId id : List.copyOf(unrecalled)) {
            if (!leases.isOpen(id)) {
                unrecalled.remove(id);
            } else if (leases.table().isActive(id) && !leases.table().isGrace()) {
                unrecalled.remove(id);
                var _ = leases.recall(id, _ -> true);
            }
        }
    }
}
