package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.replication.Proposer;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.Tables;
import org.keelfs.tables.KeySpace;
import org.keelfs.tables.proto.Rows.LogEntry;
import org.keelfs.tables.proto.Rows.RowChange;

/**
 * The log of one term: the product's {@link Proposer} over the model of Raft. Stands in for {@code
 * RatisLog}, which has threads and Ratis.
 */
final class SimLog implements MetadataLog {
    /** The leader steps down when an entry takes this long. */
    private static final long ENTRY_TIMEOUT_NS = 30_000 * MS;

    private static final long TICK_NS = 25 * MS;
    private static final long HELD_UP_MAX_NS = 3_000 * MS;

    final long term;
    private final FailoverRun run;
    private final SimServer server;
    private final Proposer proposer;

    /** The same commands, applied one by one without layers. Every server must match this. */
    private final SimRows reference;

    private final List<Waiter> waiters = new ArrayList<>();
    private @Nullable LogEntry inFlight;
    private long sentNs;
    private boolean ended;

    private record Waiter(long position, CompletableFuture<Long> done) {}

    /** The simulation has one thread, so a wait for this future runs the other events. */
    private final class Commit<T> extends CompletableFuture<T> {
        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            return new Commit<>();
        }

        @Override
        public T join() {
            while (!isDone()) {
                Invariant.check(run.scheduler.step(), "a wait for the log never ends");
            }
            return super.join();
        }
    }

    SimLog(FailoverRun run, SimServer server, long term, KeySpace committed) {
        this.run = run;
        this.server = server;
        this.term = term;
        this.reference = server.rows().copy();
        this.proposer = new Proposer(term, committed, reference.position(), nowNs());
        tick();
    }

    private long nowNs() {
        return server.host.nanoTime();
    }

    boolean mayServe(long arrivedNs) {
        return proposer.mayServe(arrivedNs);
    }

    long unprovenNs() {
        return proposer.unprovenNs(nowNs());
    }

    /** The rows of the entry that is on its way. */
    List<RowChange> unanswered() {
        return inFlight == null ? List.of() : inFlight.getRowsList();
    }

    private void tick() {
        if (!ended && inFlight != null && nowNs() - sentNs > ENTRY_TIMEOUT_NS) {
            server.stepDown();
        } else if (!ended) {
            send();
            server.host.after(TICK_NS, this::tick);
        }
    }

    private void send() {
        LogEntry entry = ended ? null : proposer.next(nowNs());
        if (entry != null) {
            inFlight = entry;
            sentNs = nowNs();
            server.onSent();
            boolean heldUp = run.isFaulty() && run.scheduler.below(1_000) < 2;
            long delayNs = run.scheduler.between(0, heldUp ? HELD_UP_MAX_NS : MS);
            server.host.after(delayNs, () -> server.raft.append(server, entry));
        }
    }

    /** This server has applied an entry of this term. */
    void onCommitted() {
        inFlight = null;
        proposer.onCommitted();
        long position = proposer.committedPosition();
        List<Waiter> reached = waiters.stream().filter(w -> w.position() <= position).toList();
        waiters.removeAll(reached);
        reached.forEach(waiter -> waiter.done().complete(position));
        send();
    }

    private static RpcException over() {
        return new RpcException(RpcStatus.UNREACHABLE, "the term is over");
    }

    @Override
    public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
        var done = new Commit<Submitted<T>>();
        if (ended) {
            done.completeExceptionally(over());
            return done;
        }
        try {
            T result = proposer.apply(command::apply, nowNs());
            reference.apply(command);
            run.checker.onRecord(reference.digest());
            done.complete(new Submitted<>(result, proposer.appliedPosition()));
        } catch (FsException refused) {
            done.completeExceptionally(refused);
        } catch (RuntimeException bug) {
            run.onFailure(bug);
            done.completeExceptionally(bug);
        }
        return done;
    }

    @Override
    public CompletableFuture<Long> sync(long position) {
        var done = new Commit<Long>();
        if (ended) {
            done.completeExceptionally(over());
        } else if (position <= syncedPosition()) {
            done.complete(syncedPosition());
        } else {
            waiters.add(new Waiter(position, done));
            proposer.want(position);
            send();
        }
        return done;
    }

    @Override
    public CompletableFuture<Long> syncRead() {
        return sync(appliedPosition());
    }

    @Override
    public long appliedPosition() {
        return proposer.appliedPosition();
    }

    @Override
    public long syncedPosition() {
        return proposer.committedPosition();
    }

    @Override
    public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        if (ended) {
            throw over();
        }
        return proposer.read(reader);
    }

    @Override
    public <T extends @Nullable Object> T readCommitted(Function<Tables, T> reader) {
        return reader.apply(server.rows().tables());
    }

    @Override
    public void checkpoint(Path directory) {
        throw new UnsupportedOperationException("a simulated server has no files");
    }

    @Override
    public void close() {
        ended = true;
        List.copyOf(waiters).forEach(waiter -> waiter.done().completeExceptionally(over()));
    }
}
