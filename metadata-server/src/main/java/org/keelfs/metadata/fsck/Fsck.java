package org.keelfs.metadata.fsck;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.metadata.gc.Garbage;
import org.keelfs.metadata.heal.Healer;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Restores;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Counter;
import org.keelfs.wire.proto.MetadataProto.FsckReply;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The service that runs fsck for administrators, and automatically catches up nodes that come back
 * after missing writes. After a restore it also starts the search for replicas. Only one check runs
 * at a time. Checks and catch-up each have their own thread, so neither delays the other or the
 * service. Confined to the service's executor.
 */
public final class Fsck {
    private static final Logger LOG = LoggerFactory.getLogger(Fsck.class);

    /** Interval between searches for missing chunks while the set of live nodes is unchanged. */
    private static final long SEARCH_PAUSE_NS = 60_000_000_000L;

    private final ExecutorService checkThread;
    private final ExecutorService catchUpThread;
    private final Garbage garbage;
    private final Parts parts;
    private @Nullable Report last;
    private Future<?> catchUp = CompletableFuture.completedFuture(null);
    private Future<?> search = CompletableFuture.completedFuture(null);

    /** The state in which the last search for replicas began. */
    private record SearchState(
            long restore,
            Set<NodeId> living,
            List<Boolean> registered,
            boolean hasMissing,
            long snapshots) {}

    private @Nullable SearchState searched;
    private long searchedNs;

    /** Parts of the server that a check uses. The executor owns all but the log and the clock. */
    public record Parts(
            ServiceContext context,
            NodeTable nodes,
            Healer healer,
            ReplicaQuery query,
            RowRepairs rowRepairs,
            Epochs epochs,
            LogMarks marks) {
        MetadataLog log() {
            return context.log();
        }

        Executor executor() {
            return context.executor();
        }

        Clock clock() {
            return context.clock();
        }
    }

    /**
     * @param threads makes an executor with one thread of this name, which the caller shuts down
     */
    public Fsck(Parts parts, Function<String, ExecutorService> threads, Garbage garbage) {
        this.parts = parts;
        this.checkThread = threads.apply("metadata-fsck");
        this.catchUpThread = threads.apply("metadata-catch-up");
        this.garbage = garbage;
    }

    /** Begins to compare the replicas of nodes that may have missed writes. */
    public void tick() {
        if (parts.log().read(Restores::isPending)) {
            maybeSearch();
            return;
        }
        if (parts.healer().bytesPerSecond() == 0) {
            catchUp.cancel(true); // Paused healing also stops catch-up.
            return;
        }
        if (!catchUp.isDone()) {
            return;
        }
        long nowNs = parts.clock().nanoTime();
        Set<NodeId> due = parts.nodes().comparisons().toCompare(nowNs);
        Set<ChunkId> missed = parts.nodes().comparisons().chunksToCompare(nowNs);
        if (!due.isEmpty() || !missed.isEmpty()) {
            catchUp = catchUpThread.submit(new AntiEntropy(parts, due, missed));
        }
    }

    /**
     * Starts the search for replicas after a restore. It runs without being requested, because old
     * files cannot be read until it has run.
     */
    private void maybeSearch() {
        long nowNs = parts.clock().nanoTime();
        long restore = parts.log().read(tables -> tables.counter(Counter.RESTORE));
        var state =
                parts.log()
                        .read(
                                tables ->
                                        new SearchState(
                                                restore,
                                                parts.nodes().living(nowNs),
                                                parts.nodes().all().stream()
                                                        .filter(node -> !node.row().gone())
                                                        .map(NodeTable.Node::isRegistered)
                                                        .toList(),
                                                !tables.missingAfter(0, 1).isEmpty(),
                                                tables.counter(Counter.SNAPSHOTS)));
        boolean due = !state.equals(searched) || nowNs - searchedNs > SEARCH_PAUSE_NS;
        if (due && search.isDone()) {
            searched = state;
            searchedNs = nowNs;
            search = checkThread.submit(this::search);
        }
    }

    private void search() {
        try {
            // The search reads committed rows, and the restore may not be committed yet.
            var _ = CheckWaits.await(parts.log().syncRead());
            var replicas =
                    new ReplicaSearch(
                            parts,
                            _ -> {
                                if (Thread.currentThread().isInterrupted()) {
                                    throw new CancellationException();
                                }
                            },
                            false);
            replicas.run();
            replicas.judge();
        } catch (CancellationException | InterruptedException _) {
            // Either a check has started and continues the search, or the server is shutting down.
        } catch (RuntimeException e) {
            LOG.warn("The search for replicas has failed. The next try is in a minute", e);
        }
    }

    /** Registers the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.FSCK, this::call);
    }

    /** Starts a check, or reports its progress. */
    private void call(RpcRequest rpc, FsckRequest request) {
        Report report = last;
        if (request.getRun() == 0) {
            if (report != null) {
                report.cancel();
            }
            report = new Report(parts.clock().wallNs(), parts.clock());
            last = report;
            searched = null;
            search.cancel(true); // The check goes on with the search.
            checkThread.execute(new CheckRun(parts, report, request));
        } else if (report == null) {
            rpc.reply(FsckReply.newBuilder().setBeginAgain(true).build());
            return;
        } else if (report.run() != request.getRun()) {
            rpc.reply(
                    FsckReply.newBuilder()
                            .setFailed("another check has begun")
                            .setDone(true)
                            .build());
            return;
        }
        rpc.reply(report.reply(request.getAfter()).setOrphans(garbage.orphans()).build());
    }
}
