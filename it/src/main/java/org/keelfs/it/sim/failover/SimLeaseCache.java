package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseHolder;
import org.keelfs.lease.LeaseMode;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.WriteBackCommandValue;

/**
 * A model of what a session caches under its leases: the names of the directory, and the sizes of
 * files. The product's {@link LeaseHolder} decides on each use, grant, recall and reclaim.
 */
class SimLeaseCache {
    private static final long POLL_NS = 10 * MS;

    /** One inode. */
    static final class Cached {
        final long inode;
        final LeaseHolder holder = new LeaseHolder();

        /** Null for the directory, and for a file whose number no program knows yet. */
        @Nullable SimFile file;

        /** Inodes by name. Null: not cached. */
        @Nullable Map<String, Long> names;

        long size;

        /** Less than {@link #size} while the mount has something to write back. */
        long sizeAtServer;

        private Cached(long inode) {
            this.inode = inode;
        }

        boolean isDirty() {
            return size > sizeAtServer;
        }

        /** A program of any mount has begun to remove the file. */
        boolean mayBeGone() {
            return file != null && file.stage.compareTo(SimFile.Stage.REMOVING) >= 0;
        }

        void lose() {
            holder.onLost();
            // A simulated return empties its caches before it waits, so it can end at once.
            boolean _ = holder.endLostReturn(holder.returnNumber());
            names = null;
            size = 0;
            sizeAtServer = 0;
        }
    }

    final Cached directory;
    final FailoverRun run;
    final SimHost host;
    final SimMount.Session session;
    private final Map<Long, Cached> inodes = new TreeMap<>();

    SimLeaseCache(FailoverRun run, SimHost host, SimMount.Session session) {
        this.run = run;
        this.host = host;
        this.session = session;
        this.directory = of(session.opened.getVolume().getRoot());
    }

    void startPrograms() {
        new SimProgram(run, host, session).start();
    }

    /** These programs take no locks. */
    void onLockRecall() {}

    final Cached of(long inode) {
        Cached cached = inodes.computeIfAbsent(inode, Cached::new);
        cached.file = run.checker.fileOf(inode);
        return cached;
    }

    LeaseMode usable(long inode) {
        Cached cached = inodes.get(inode);
        return cached == null || !session.mayUseLeases() ? LeaseMode.NONE : cached.holder.usable();
    }

    /** The inodes whose cached state programs may read now. */
    List<Cached> readable() {
        return inodes.values().stream().filter(c -> usable(c.inode) != LeaseMode.NONE).toList();
    }

    static MetadataProto.LeaseMode toWire(LeaseMode mode) {
        return MetadataProto.LeaseMode.valueOf(mode.name());
    }

    private static LeaseMode fromWire(MetadataProto.LeaseMode mode) {
        return LeaseMode.valueOf(mode.name());
    }

    /** Returns whether the mount may cache what came with the grant. */
    boolean onGrant(Cached cached, LeaseGrant grant, long size) {
        run.trace("%s gets %s on inode %d", host.name, grant.getMode(), cached.inode);
        boolean held = cached.holder.onGrant(fromWire(grant.getMode()), grant.getGeneration());
        if (held && !cached.isDirty()) {
            cached.size = size;
            cached.sizeAtServer = size;
        }
        return held;
    }

    /** Sends the size to the server, if the server lacks it. */
    void writeBack(Cached cached, Runnable then) {
        SimFile file = cached.file;
        if (file == null || !cached.isDirty()) {
            then.run();
            return;
        }
        long size = cached.size;
        file.writeBacksSent++;
        var change = WriteBackCommandValue.newBuilder().setInode(cached.inode).setSize(size);
        session.submit(
                Command.newBuilder().setWriteBack(change.setAllocatedDelta(1)),
                result -> {
                    run.checker.onWrittenBack(file, size, result.getErrno());
                    cached.sizeAtServer =
                            Math.min(cached.size, Math.max(cached.sizeAtServer, size));
                    then.run();
                });
    }

    void onRecall(Recall recall) {
        Cached cached = of(recall.getInode());
        if (cached.holder.onRecall(recall.getGeneration(), fromWire(recall.getKeep()))) {
            giveBack(cached);
        }
    }

    private void giveBack(Cached cached) {
        if (!cached.holder.isReturning() || !session.isCurrent()) {
            return;
        }
        if (!cached.holder.isIdle()) {
            host.after(POLL_NS, () -> giveBack(cached));
            return;
        }
        LeaseMode keep = cached.holder.keep();
        cached.holder.beginClosing();
        cached.names = keep == LeaseMode.NONE ? null : cached.names;
        writeBack(cached, () -> sendReturn(cached, keep));
    }

    private void sendReturn(Cached cached, LeaseMode keep) {
        var request =
                ReturnLeaseRequest.newBuilder()
                        .setSession(session.id)
                        .setInode(cached.inode)
                        .setKeep(toWire(keep));
        cached.holder.onReturnSent(keep);
        run.trace("%s returns inode %d, and keeps %s", host.name, cached.inode, keep);
        session.call(
                RpcMethod.RETURN_LEASE,
                () ->
                        cached.holder.isReturning()
                                ? request.setGeneration(cached.holder.generation()).build()
                                : null,
                ReturnLeaseReply.class,
                reply -> {
                    LeaseMode left = fromWire(reply.getLease().getMode());
                    left = keep.covers(left) ? left : keep;
                    long generation = reply.getLease().getGeneration();
                    if (!cached.holder.onReturned(request.getGeneration(), left, generation)) {
                        sendReturn(cached, keep);
                    } else if (left == LeaseMode.NONE) {
                        cached.names = null;
                    }
                });
    }

    /** Reclaims all leases from this leader. Gives up when a later leader is known. */
    void reclaim(long incarnation, Runnable then) {
        ask(
                incarnation,
                (request, reply) -> {
                    for (int i = 0; i < request.getLeasesCount(); i++) {
                        onReclaimed(of(request.getLeases(i).getInode()), reply.getGenerations(i));
                    }
                    then.run();
                });
    }

    final void ask(long incarnation, BiConsumer<ReclaimLeasesRequest, ReclaimLeasesReply> then) {
        var request = ReclaimLeasesRequest.newBuilder().setByContents(true).setSession(session.id);
        for (Cached cached : inodes.values()) {
            LeaseMode mode = cached.holder.toReclaim();
            if (mode != LeaseMode.NONE) {
                request.addLeasesBuilder().setInode(cached.inode).setWrite(mode == LeaseMode.WRITE);
            }
        }
        request.setServerIncarnation(incarnation);
        session.call(
                RpcMethod.RECLAIM_LEASES,
                () -> session.incarnation() == incarnation ? request.build() : null,
                ReclaimLeasesReply.class,
                reply -> then.accept(request.build(), reply));
    }

    /** The leader refuses a lease. That is harmless only if the mount has no more use for it. */
    void onRefused(Cached cached) {
        boolean needed = cached.holder.usable() != LeaseMode.NONE || cached.isDirty();
        run.checker.require(
                cached.mayBeGone() || !needed,
                FailoverPromise.LEASES_SURVIVE,
                () -> "%s loses its lease on inode %d".formatted(host.name, cached.inode));
        cached.lose();
    }

    /**
     * @param generation 0: the leader refuses the lease
     */
    private void onReclaimed(Cached cached, long generation) {
        if (generation == 0) {
            onRefused(cached);
        } else if (!cached.holder.onReclaimed(generation)
                && cached.holder.onRecall(generation, LeaseMode.NONE)) {
            giveBack(cached);
        }
    }
}
