package org.keelfs.node.service;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.InvariantViolation;
import org.keelfs.base.ThrottledLog;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.index.RecordsOnly;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoreFailedException;
import org.keelfs.register.Digest;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fills replicas of a copy with the content of the frozen chunk that the copy begins with. The
 * source is this node's own replica of the frozen chunk: {@link ReplicaRegister#frozen} and {@link
 * ReplicaRegister#onCopy} do the work of STAGEs and an INSTALL. After a crash the next request
 * begins the copy again. Any thread; the executor copies.
 */
public final class CopyOnWrite {
    private static final Logger LOG = LoggerFactory.getLogger(CopyOnWrite.class);

    /** Sectors of one STAGE: a record of 1 MiB, like the writes of clients. */
    private static final int STEP_SECTORS = 256;

    /** Steps that have their bytes in memory at a time. Readers use the same pool. */
    private static final int STEPS_IN_FLIGHT = 4;

    private static final long MEMORY_TIMEOUT_MS = 5_000;

    /** Above the number of sectors of any chunk, which has at most 64 MiB. */
    private static final int CHUNK_SECTORS_MAX = 16_384;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final SectorStore store;
    private final ChunkIndex index;
    private final BufferPool pool;
    private final Executor executor;
    private final Consumer<Throwable> onFatal;
    private final ReplicaRegister<Integer> register;

    /** For each copy in progress, the actions that wait for its end. Guarded by itself. */
    private final Map<ChunkId, List<Consumer<Outcome>>> waiting = new HashMap<>();

    /** Result of a copy. */
    enum Outcome {
        /** The replica has the content, or a newer one. */
        COPIED,
        /** This node's replica of the origin missed its seal. Other replicas have the content. */
        BEHIND,
        /** The copy failed. The client asks again. */
        FAILED
    }

    /** This node cannot make the copy now. */
    private static final class CopyFailed extends Exception {
        private static final long serialVersionUID = 1L;

        CopyFailed(String message) {
            super(message);
        }
    }

    /**
     * @param executor runs one copy after another
     * @param onFatal called for bugs: the process has to halt
     */
    public CopyOnWrite(
            SectorStore store,
            ChunkIndex index,
            BufferPool pool,
            Executor executor,
            Consumer<Throwable> onFatal) {
        this.store = store;
        this.index = index;
        this.pool = pool;
        this.executor = executor;
        this.onFatal = onFatal;
        this.register = new ReplicaRegister<>(index);
    }

    /** Whether this request has to wait for a copy. */
    boolean wants(RegisterRequest request, Membership membership) {
        return locked(request.chunk(), () -> register.wantsCopy(request, membership));
    }

    /** Makes the copy, once at a time for each chunk, and passes its result on. */
    void copy(ChunkId chunk, Membership.CopySource origin, Consumer<Outcome> then) {
        synchronized (waiting) {
            var others = waiting.get(chunk);
            if (others != null) {
                others.add(then);
                return;
            }
            waiting.put(chunk, new ArrayList<>(List.of(then)));
        }
        try {
            executor.execute(() -> finish(chunk, run(chunk, origin)));
        } catch (RejectedExecutionException e) {
            limited.say("full", chunk + " is not copied here yet: too many copies wait");
            finish(chunk, Outcome.FAILED);
        }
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

    private Outcome run(ChunkId chunk, Membership.CopySource origin) {
        try {
            Digest digest = locked(origin.chunk(), () -> register.frozen(origin));
            if (digest == null) {
                limited.say("behind", chunk + " is not copied: " + origin.chunk() + " is behind");
                return Outcome.BEHIND;
            }
            copy(chunk, origin, digest);
            LOG.debug("{} is copied here from {}", chunk, origin.chunk());
            return Outcome.COPIED;
        } catch (CopyFailed | BudgetExceededException | StoreFailedException e) {
            limited.say(e.getClass(), chunk + " is not copied from " + origin.chunk() + ": " + e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (InvariantViolation e) {
            LOG.error("copying {} failed: a bug", chunk, e);
            onFatal.accept(e);
        }
        return Outcome.FAILED;
    }

    private void copy(ChunkId chunk, Membership.CopySource origin, Digest digest)
            throws CopyFailed, InterruptedException {
        // Bytes that are not durable must not be read. The chunk is frozen, so no more are added.
        store.commit().awaitDurable(locked(origin.chunk(), () -> index.position(origin.chunk())));
        boolean first = true;
        int steps = 0;
        List<ValueRun> holes = new ArrayList<>();
        List<StampRun> runs =
                locked(
                        origin.chunk(),
                        () -> index.stamps(origin.chunk(), new SectorRun(0, CHUNK_SECTORS_MAX)));
        for (StampRun run : runs) {
            if (run.hole()) {
                holes.add(new ValueRun(run.run(), run.timestamp(), null));
                continue;
            }
            for (int at = run.run().first(); at < run.run().end(); at += STEP_SECTORS) {
                var piece = SectorRun.between(at, Math.min(at + STEP_SECTORS, run.run().end()));
                stage(chunk, origin, piece, first);
                first = false;
                if (++steps % STEPS_IN_FLIGHT == 0) {
                    store.commit().awaitDurable(store.commit().appendedPosition());
                }
            }
        }
        step(new RegisterRequest.Install(chunk, origin.createdEpoch(), holes, digest), first);
    }

    private void stage(ChunkId chunk, Membership.CopySource origin, SectorRun piece, boolean first)
            throws CopyFailed, InterruptedException {
        int length = piece.count() * Payload.STORED_SECTOR_BYTES;
        while (!store.commit().hasRoom(length)) {
            store.commit().awaitDurable(store.commit().appendedPosition());
        }
        if (!store.hasSpace(length)) {
            throw new CopyFailed("no room on the disk");
        }
        var plan =
                locked(
                        origin.chunk(),
                        () -> LocatedRead.of(0, origin.chunk(), piece, index, store.log(), true));
        if (plan == null) {
            throw new CopyFailed("sectors of it are damaged here");
        }
        try {
            var fetched = plan.fetch(pool.allocate(plan.bytes(), MEMORY_TIMEOUT_MS), index);
            try {
                if (!(fetched.reply() instanceof RegisterReply.Values(var values))) {
                    throw new CopyFailed("sectors of it are damaged here");
                }
                step(new RegisterRequest.Stage(chunk, origin.createdEpoch(), values), first);
            } finally {
                fetched.memory().release();
            }
        } finally {
            plan.release();
        }
    }

    /** The step answers no request. The waiting request comes behind the copy, in log order. */
    private void step(RegisterRequest step, boolean first) throws CopyFailed {
        var answer = new AtomicReference<@Nullable RegisterReply>();
        var effects =
                new RecordsOnly(index) {
                    @Override
                    public void reply(Integer request, RegisterReply reply, long position) {
                        answer.set(reply);
                    }
                };
        synchronized (index.lock(step.chunk())) {
            register.onCopy(0, step, first, effects);
        }
        var reply = answer.get();
        if (!(reply instanceof RegisterReply.Staged || reply instanceof RegisterReply.Applied)) {
            throw new CopyFailed("a step was answered " + reply);
        }
    }

    private <T extends @Nullable Object> T locked(ChunkId chunk, Supplier<T> action) {
        synchronized (index.lock(chunk)) {
            return action.get();
        }
    }
}
