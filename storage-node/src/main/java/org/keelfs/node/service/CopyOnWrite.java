package org.keelfs.node.service;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.FairBudget;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.ThrottledLog;
import org.keelfs.model.ChunkId;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.index.RecordsOnly;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreFailedException;
import org.keelfs.register.Digest;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Initializes this node's replica of a copy-on-write chunk with the contents of its origin, the
 * frozen chunk from which it was copied. No data is copied: a single log record makes the copy
 * share the stored sectors of this node's replica of the origin. Thread-safe; waiting for the locks
 * happens on the executor.
 */
public final class CopyOnWrite {
    private static final Logger LOG = LoggerFactory.getLogger(CopyOnWrite.class);

    /** Maximum number of queued copies. Their clients retry every few seconds. */
    public static final int WAITING_MAX = 512;

    /** An upper bound on the size of a SHARE record. */
    private static final int RECORD_BYTES_MAX = 1 << 20;

    /** More copies than a mount seals at a time. */
    private static final int REFUSED_MAX = 4_096;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final SectorStore store;
    private final ChunkIndex index;

    private final Executor executor;
    private final Consumer<Throwable> onFatal;
    private final ReplicaRegister<Integer> register;
    private final FairBudget shares = new FairBudget(WAITING_MAX);

    /** For each copy in progress, the actions that wait for its end. Guarded by itself. */
    private final Map<ChunkId, List<Consumer<Outcome>>> waiting = new HashMap<>();

    /**
     * The most recent copies that were refused for lack of disk space. Confined to the executor.
     */
    private final Map<ChunkId, Boolean> refused = BoundedMap.fifo(REFUSED_MAX);

    /** Result of a copy. */
    enum Outcome {
        /** The replica has the content, or a newer one. */
        COPIED,
        /** This node's replica of the origin missed its seal. Other replicas have the content. */
        BEHIND,
        /** The copy failed, and the client will retry. */
        FAILED
    }

    /**
     * @param executor runs one copy after another
     * @param onFatal called for bugs: the process has to halt
     */
    public CopyOnWrite(
            SectorStore store, ChunkIndex index, Executor executor, Consumer<Throwable> onFatal) {

        this.store = store;
        this.index = index;

        this.executor = executor;
        this.onFatal = onFatal;
        this.register = new ReplicaRegister<>(index);
    }

    /** Whether this request has to wait for a copy. */
    boolean wants(RegisterRequest request, Membership membership) {
        synchronized (index.lock(request.chunk())) {
            return register.wantsCopy(request, membership);
        }
    }

    /**
     * Makes the copy and passes the result to the callback. Concurrent requests for the same chunk
     * share one attempt.
     */
    void copy(
            String caller,
            RegisterRequest request,
            Membership.CopySource origin,
            Consumer<Outcome> then) {
        ChunkId chunk = request.chunk();
        synchronized (waiting) {
            var others = waiting.get(chunk);
            if (others != null) {
                others.add(then);
                return;
            }
            waiting.put(chunk, new ArrayList<>(List.of(then)));
        }
        boolean bySealer = request instanceof RegisterRequest.Promise;
        if (shares.take(caller, 1)) {
            try {
                executor.execute(
                        () -> {
                            shares.giveBack(caller, 1);
                            finish(chunk, run(chunk, origin, bySealer));
                        });
                return;
            } catch (RejectedExecutionException _) {
                shares.giveBack(caller, 1);
            }
        }
        limited.say(
                "full", chunk + " is not copied here yet: too many copies of " + caller + " wait");
        finish(chunk, Outcome.FAILED);
    }

    private void finish(ChunkId chunk, Outcome outcome) {
        @Nullable List<Consumer<Outcome>> all;
        synchronized (waiting) {
            all = waiting.remove(chunk);
        }
        if (all != null) {
            all.forEach(then -> then.accept(outcome));
        }
    }

    private Outcome run(ChunkId chunk, Membership.CopySource origin, boolean bySealer) {
        try {
            store.awaitCapacity(RECORD_BYTES_MAX);

            // A sealing client retries only as long as it lacks a majority.
            boolean space =
                    store.hasSpaceToShare(RECORD_BYTES_MAX, bySealer && refused.containsKey(chunk));
            if (!space) {
                refused.put(chunk, true);
            }
            return index.families()
                    .withLocks(origin.chunk(), chunk, () -> share(chunk, origin, space));
        } catch (StoreFailedException e) {
            limited.say(e.getClass(), chunk + " is not copied from " + origin.chunk() + ": " + e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (InvariantViolation e) {
            LOG.error("copying {} failed: a bug", chunk, e);
            onFatal.accept(e);
        }
        return Outcome.FAILED;
    }

    /**
     * Runs an INSTALL without fixes through the register state machine, and appends a SHARE record
     * in place of its record. The waiting request then follows the SHARE in the log.
     */
    private Outcome share(ChunkId chunk, Membership.CopySource origin, boolean space) {
        Digest digest = register.frozen(origin);
        if (digest == null) {
            limited.say("behind", chunk + " is not copied: " + origin.chunk() + " is behind");
            return Outcome.BEHIND;
        }
        if (!space) {
            limited.say("space", chunk + " is not copied: no space on the disk");
            return Outcome.FAILED;
        }
        var answer = new AtomicReference<@Nullable RegisterReply>();
        var effects =
                new RecordsOnly(index) {
                    @Override
                    public long append(ReplicaRecord record) {
                        if (record instanceof ReplicaRecord.Install(_, ReplicaState empty, _)) {
                            var state =
                                    new ReplicaState(
                                            empty.status(),
                                            empty.promised(),
                                            empty.sealed(),
                                            digest);
                            return index.families().share(origin.chunk(), chunk, state);
                        }
                        return super.append(record);
                    }

                    @Override
                    public void reply(Integer request, RegisterReply reply, long position) {
                        answer.set(reply);
                    }
                };
        register.onCopy(
                0,
                new RegisterRequest.Install(chunk, origin.createdEpoch(), List.of(), Digest.EMPTY),
                true,
                effects);
        if (!(answer.get() instanceof RegisterReply.Applied)) {
            limited.say("refused", chunk + " is not copied: its replica answered " + answer.get());
            return Outcome.FAILED;
        }
        return Outcome.COPIED;
    }
}
