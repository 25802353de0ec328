package org.keelfs.client.lease;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimedLease;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Reclaims the mount's leases from a restarted metadata server, while all other mounts wait. A
 * lease is lost only if the server refuses it. If there is no reply, the mount keeps the lease and
 * reclaims it again.
 */
final class LeaseReclaim {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseReclaim.class);

    private final MetadataSession session;
    private final LeaseEntries entries;
    private final LeaseReturns returns;
    private final RestartedServer server;

    LeaseReclaim(
            MetadataSession session,
            LeaseEntries entries,
            LeaseReturns returns,
            RestartedServer server) {
        this.session = session;
        this.entries = entries;
        this.returns = returns;
        this.server = server;
    }

    private record Held(InodeId inode, LeaseEntry entry, LeaseMode mode) {}

    void run() {
        pages(held()).forEach(this::reclaim);
    }

    private static List<List<Held>> pages(Collection<Held> all) {
        return all.stream().gather(Gatherers.windowFixed(MessageLimits.RECLAIMS_MAX)).toList();
    }

    private List<Held> held() {
        List<Held> held = new ArrayList<>();
        for (var e : entries.all().entrySet()) {
            try (LeaseEntry entry = e.getValue().lock()) {
                LeaseMode mode = entry.holder.toReclaim();
                if (mode != LeaseMode.NONE) {
                    held.add(new Held(e.getKey(), entry, mode));
                }
            }
        }
        return held;
    }

    /**
     * Asks a server that has suspended the session for its verdict on each lease. No lease is given
     * up yet.
     *
     * @param queued inodes that queued commands change; the mount may have removed them
     * @return the verdicts, which are incomplete if the server has gone away
     */
    Map<InodeId, LeaseVerdict> judge(Collection<InodeId> queued) {
        Map<InodeId, Held> claims = new LinkedHashMap<>();
        held().forEach(lease -> claims.put(lease.inode, lease));
        queued.forEach(
                inode ->
                        claims.computeIfAbsent(
                                inode,
                                _ ->
                                        new Held(
                                                inode,
                                                new LeaseEntry(inode, MountRecord.NONE),
                                                LeaseMode.WRITE)));
        Map<InodeId, LeaseVerdict> verdicts = new LinkedHashMap<>();
        for (List<Held> page : pages(claims.values())) {
            ReclaimLeasesReply reply = ask(page);
            for (int i = 0; reply != null && i < page.size(); i++) {
                verdicts.put(page.get(i).inode, LeaseVerdict.values()[reply.getVerdicts(i)]);
                try (LeaseEntry entry = page.get(i).entry.lock()) {
                    boolean _ = entry.holder.onReclaimed(reply.getGenerations(i));
                }
            }
        }
        return verdicts;
    }

    private @Nullable ReclaimLeasesReply ask(List<Held> leases) {
        var request =
                ReclaimLeasesRequest.newBuilder()
                        .setSession(server.session())
                        .setServerIncarnation(server.incarnation());
        for (Held lease : leases) {
            request.addLeases(
                    ReclaimedLease.newBuilder()
                            .setInode(lease.inode.value())
                            .setWrite(lease.mode == LeaseMode.WRITE));
        }
        ReclaimLeasesReply reply = server.ask(Rpcs.RECLAIM_LEASES, request.build());
        if (reply != null && reply.getGenerationsCount() != leases.size()) {
            throw new FsException(Errno.EIO, "the metadata server did not respond for each lease");
        }
        return reply;
    }

    private void reclaim(List<Held> leases) {
        ReclaimLeasesReply reply = ask(leases);
        for (int i = 0; reply != null && i < leases.size(); i++) {
            Held lease = leases.get(i);
            if (reply.getGenerations(i) != 0) {
                onGranted(lease.inode, reply.getGenerations(i));
            } else {
                // Nothing is lost with a lease in a deleted snapshot.
                LOG.atLevel(lease.inode.isInSnapshot() ? Level.DEBUG : Level.WARN)
                        .log(
                                "{}: the restarted server refuses to grant {} again",
                                lease.inode,
                                lease.mode);
                onRefused(lease.inode, lease.entry);
            }
        }
    }

    /**
     * Keeps a reclaimed lease, or returns it if the mount has given it up since the request. The
     * inode is looked up again, because a return may have removed its entry in the meantime, and an
     * application may already hold the reclaimed lease in a new entry.
     */
    private void onGranted(InodeId inode, long generation) {
        LeaseEntry entry = entries.locked(inode);
        boolean gives;
        try (entry) {
            gives =
                    !entry.holder.onReclaimed(generation)
                            && entry.holder.onRecall(generation, LeaseMode.NONE);
        }
        if (gives) {
            // On another thread: a return may wait for commands, and commands wait for the end
            // of the reclaim.
            session.execute(() -> returns.giveBack(inode, entry));
        }
    }

    private void onRefused(InodeId inode, LeaseEntry entry) {
        try (LeaseEntry _ = entry.lock()) {
            entry.holder.onLost();
            entry.changed.signalAll();
        }
        returns.onLost(inode);
    }
}
