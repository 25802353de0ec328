package org.keelfs.it.sim.failover;

import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.proto.MetadataProto.LockReply;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.LockStatus;

/**
 * A model of a mount's side of one exclusive file lock, with its delegation. One request is on its
 * way at a time.
 */
final class SimFileLock {
    private final FailoverRun run;
    private final SimHost host;
    private final SimMount.Session session;
    private final RangeLock range;

    /** What the server has of this session. */
    private enum ServerRecord {
        NOTHING,
        LOCK,
        DELEGATION,
        RECALLED_DELEGATION
    }

    private ServerRecord atServer = ServerRecord.NOTHING;
    private boolean held;
    private boolean busy;
    private long sequence;

    /** The last release under the present delegation. */
    private OptionalLong releasedNs = OptionalLong.empty();

    /** As for {@link SimVerdicts}. */
    OptionalLong lostNs = OptionalLong.empty();

    SimFileLock(FailoverRun run, SimHost host, SimMount.Session session) {
        this.run = run;
        this.host = host;
        this.session = session;
        this.range =
                new RangeLock(
                        new LockOwner(new SessionId(session.id), LockKind.FLOCK, 1),
                        true,
                        0,
                        RangeLock.END_MAX,
                        0);
        run.late.locks.add(this);
        host.onKill(() -> held = false);
    }

    boolean isUsable() {
        return held && session.mayUseLeases();
    }

    private boolean isDelegated() {
        return atServer.compareTo(ServerRecord.DELEGATION) >= 0;
    }

    void onRecall() {
        atServer = isDelegated() ? ServerRecord.RECALLED_DELEGATION : atServer;
    }

    /** Releases the lock, or tries to get it. */
    void toggle() {
        if (held) {
            release();
        } else if (!busy && atServer == ServerRecord.DELEGATION) {
            held = true;
        } else if (!busy && atServer == ServerRecord.NOTHING) {
            send(
                    new LockOp.Lock(range, false, 0),
                    reply -> {
                        held = reply.getStatus() == LockStatus.LOCK_DONE;
                        atServer = held && !isDelegated() ? ServerRecord.LOCK : atServer;
                    });
        }
    }

    private void release() {
        held = false;
        if (run.rules.remembersReleasedLocks()) {
            releasedNs = OptionalLong.of(host.nanoTime());
        }
        if (!isDelegated()) {
            expose();
        }
    }

    private void expose() {
        lostNs = releasedNs.isPresent() ? releasedNs : lostNs;
        releasedNs = OptionalLong.empty();
    }

    /** Sends what the server has yet to learn. */
    void tick() {
        if (!busy && atServer == ServerRecord.RECALLED_DELEGATION) {
            expose();
            atServer = held ? ServerRecord.LOCK : ServerRecord.NOTHING;
            send(new LockOp.HandOver(held ? List.of(range) : List.of()), _ -> {});
        } else if (!busy && atServer == ServerRecord.LOCK && !held) {
            atServer = ServerRecord.NOTHING;
            send(new LockOp.Unlock(range), _ -> {});
        }
    }

    /** The server has changed. No other request leaves until {@link #reclaim} has ended. */
    void hold() {
        busy = true;
    }

    void reclaim(Runnable then) {
        if (!held && !isDelegated()) {
            atServer = ServerRecord.NOTHING;
            busy = false;
            then.run();
            return;
        }
        send(
                new LockOp.Reclaim(isDelegated() ? List.of() : List.of(range), isDelegated()),
                reply -> {
                    if (reply.getStatus() != LockStatus.LOCK_DONE) {
                        releasedNs = held ? OptionalLong.of(host.nanoTime()) : releasedNs;
                        expose();
                        held = false;
                        atServer = ServerRecord.NOTHING;
                    }
                    then.run();
                });
    }

    private void send(LockOp op, Consumer<LockReply> then) {
        busy = true;
        long asked = session.incarnation();
        var request =
                LockRequest.newBuilder()
                        .setSession(session.id)
                        .setInode(run.late.files.getFirst())
                        .setSequence(++sequence)
                        .setServerIncarnation(asked);
        LockCodec.encode(op, request);
        session.call(
                RpcMethod.LOCK,
                () -> session.incarnation() == asked ? request.build() : null,
                LockReply.class,
                reply -> {
                    run.trace("%s: %s is %s", host.name, request.getOpCase(), reply.getStatus());
                    busy = false;
                    atServer =
                            reply.getDelegated() && !isDelegated()
                                    ? ServerRecord.DELEGATION
                                    : atServer;
                    then.accept(reply);
                });
    }
}
