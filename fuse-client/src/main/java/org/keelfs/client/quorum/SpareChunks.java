package org.keelfs.client.quorum;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.Futures;
import org.keelfs.model.InodeId;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.UnusedChunk;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Allocates the first chunks of files that this mount has not created yet, so that the fsync of a
 * new file does not wait for a layout from the metadata server (DESIGN, "Metadata operations").
 * Once the mount has written a sequence of new files, it requests chunks in batches for the inode
 * numbers that it will use next. Guarded by its own monitor; only {@link #giveBackAll} blocks.
 *
 * <p>A spare chunk is either taken by the first write to its file or returned to the server, never
 * both.
 */
public final class SpareChunks {
    private static final Logger LOG = LoggerFactory.getLogger(SpareChunks.class);

    /**
     * Number of consecutive new files that request their chunks individually before batching
     * starts. Most applications sync fewer files than this.
     */
    static final int RUN_MIN = 16;

    /**
     * Number of chunks in the first request. It doubles with each request as long as all chunks are
     * used.
     */
    static final int BATCH_MIN = 2;

    /** Largest batch. At this size the cost of a request per file is already small. */
    static final int BATCH_MAX = 31;

    /**
     * Age at which a spare chunk is returned, and also the pause that ends a sequence of new files.
     * The server does not learn of dead or full nodes any faster than this.
     */
    static final long LIFE_NS = 1_000_000_000L;

    /**
     * Largest gap between inode numbers within one sequence of new files. Gaps occur because
     * several threads may create files in turn.
     */
    private static final int GAP_MAX = 8;

    /**
     * How long an unmount waits for the server to take the chunks back. Ending the session also
     * removes most of them.
     */
    private static final long CLOSE_MS = 1_000;

    /**
     * A spare chunk that this mount has requested.
     *
     * @param yields the value of {@link OpenChunk.Shared#yields} before the request
     * @param layout never completes exceptionally; a failure is a layout with an errno
     * @param isWithheld see {@link #withhold}
     */
    record Spare(
            InodeId inode,
            ByteString key,
            long yields,
            long askedNs,
            CompletableFuture<Layout> layout,
            AtomicBoolean isWithheld) {}

    private final LayoutSource layouts;
    private final AtomicLong yields;
    private final Map<InodeId, Spare> spares = new HashMap<>();

    /** Chunks that no file will take, and that the server may still have. */
    private final List<Spare> unused = new ArrayList<>();

    private int run;
    private int batch = BATCH_MIN;
    private long lastInode;
    private long lastNs;

    SpareChunks(LayoutSource layouts, AtomicLong yields) {
        this.layouts = layouts;
        this.yields = yields;
    }

    /**
     * Called when a single file needs its first chunk. Requests the chunks of the next files if
     * that is worthwhile.
     *
     * @param newKey creates the wrapped key of a new chunk
     */
    public void onFirstChunk(InodeId inode, Supplier<byte[]> newKey, long nowNs) {
        List<Spare> asked = plan(inode, newKey, nowNs);
        if (asked.isEmpty()) {
            return;
        }
        var _ =
                layouts.layouts(asked.stream().map(SpareChunks::want).toList())
                        .whenComplete((answers, _) -> onAnswers(asked, answers));
    }

    /**
     * Chooses the spare chunks to request. Holds the lock while reading the next inode numbers, so
     * that a file that is assigned one of them finds its entry.
     */
    private synchronized List<Spare> plan(InodeId inode, Supplier<byte[]> newKey, long nowNs) {
        List<InodeId> next = layouts.nextInodes(1);
        if (next.isEmpty() || !isNear(inode, next.getFirst().value())) {
            return List.of();
        }
        if (!isNear(inode, lastInode) || nowNs - lastNs >= LIFE_NS) {
            endRun();
        }
        lastInode = inode.value();
        lastNs = nowNs;
        run = Math.min(run + 1, RUN_MIN);
        if (run < RUN_MIN || spares.containsKey(next.getFirst())) {
            return List.of();
        }
        var asked = new ArrayList<Spare>();
        for (InodeId number : layouts.nextInodes(batch)) {
            var spare =
                    new Spare(
                            number,
                            ByteString.copyFrom(newKey.get()),
                            yields.get(),
                            nowNs,
                            new CompletableFuture<>(),
                            new AtomicBoolean());
            if (spares.putIfAbsent(number, spare) == null) {
                asked.add(spare);
            }
        }
        batch = Math.min(2 * batch, BATCH_MAX);
        return asked;
    }

    private static boolean isNear(InodeId inode, long number) {
        return Math.abs(inode.value() - number) <= GAP_MAX;
    }

    private synchronized void endRun() {
        run = 0;
        batch = BATCH_MIN;
    }

    private static LayoutWant want(Spare spare) {
        return LayoutWant.newBuilder()
                .setInode(spare.inode.value())
                .setWrite(true)
                .setSpare(true)
                .setWrappedKey(spare.key)
                .build();
    }

    /**
     * @param answers null after a failure
     */
    private static void onAnswers(List<Spare> asked, @Nullable List<Layout> answers) {
        Layout failed = Layout.newBuilder().setErrno(Errno.EIO.number()).build();
        for (int i = 0; i < asked.size(); i++) {
            asked.get(i).layout.complete(answers == null ? failed : answers.get(i));
        }
    }

    /**
     * Keeps a file that the server is about to create from using its spare chunk, because another
     * mount may get the file's lease first.
     *
     * @return to be run if the lease arrives with the new file
     */
    public synchronized Runnable withhold(InodeId inode) {
        if (!(spares.get(inode) instanceof Spare spare)) {
            return () -> {};
        }
        spare.isWithheld.set(true);
        return () -> spare.isWithheld.set(false);
    }

    /**
     * Takes the spare chunk of a file whose first chunk is being opened.
     *
     * @param creates whether the caller writes. For any other use the chunk must appear absent
     * @return null if the file has no spare chunk. The result is empty if the chunk was returned,
     *     in which case the caller must now ask the server
     */
    @Nullable CompletableFuture<Optional<Spare>> take(InodeId inode, boolean creates) {
        Spare spare;
        synchronized (this) {
            spare = spares.remove(inode);
        }
        if (spare == null) {
            return null;
        }
        boolean isUsable = creates && !spare.isWithheld.get();
        return spare.layout.thenCompose(
                layout -> {
                    if (isUsable && layout.getErrno() == 0 && spare.yields == yields.get()) {
                        return CompletableFuture.completedFuture(Optional.of(spare));
                    }
                    // The other spare chunks are probably unusable too.
                    synchronized (this) {
                        unused.add(spare);
                        endRun();
                    }
                    return giveBack(_ -> true).thenApply(_ -> Optional.<Spare>empty());
                });
    }

    /**
     * Marks a file's spare chunk as unused, because the file has lost its first chunk or this mount
     * has lost the file's lease.
     */
    synchronized void forget(InodeId inode) {
        Spare spare = spares.remove(inode);
        if (spare != null) {
            unused.add(spare);
        }
    }

    /** Returns expired spare chunks to the server. Called about once per second. */
    void sweep(long nowNs) {
        var _ = giveBack(spare -> nowNs - spare.askedNs >= LIFE_NS);
    }

    /** Returns all spare chunks to the server. Waits for a second at most. */
    public void giveBackAll() {
        giveBack(_ -> true).completeOnTimeout(null, CLOSE_MS, TimeUnit.MILLISECONDS).join();
    }

    /**
     * Returns the unused chunks, and those that match the predicate, to the server. The future
     * never fails.
     */
    private CompletableFuture<Void> giveBack(Predicate<Spare> leaves) {
        List<Spare> all;
        synchronized (this) {
            for (Spare spare : spares.values().stream().filter(leaves).toList()) {
                forget(spare.inode);
                batch = BATCH_MIN;
            }
            all = List.copyOf(unused);
            unused.clear();
        }
        var calls = new ArrayList<CompletableFuture<?>>();
        for (int from = 0; from < all.size(); from += MessageLimits.LAYOUTS_MAX) {
            calls.add(
                    discard(
                            all.subList(
                                    from, Math.min(all.size(), from + MessageLimits.LAYOUTS_MAX))));
        }
        return CompletableFuture.allOf(calls.toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Discards chunks at the server. Waits for their layouts first, because this request must not
     * overtake the one that creates them.
     */
    private CompletableFuture<?> discard(List<Spare> some) {
        List<UnusedChunk> chunks =
                some.stream()
                        .map(
                                spare ->
                                        UnusedChunk.newBuilder()
                                                .setInode(spare.inode.value())
                                                .setWrappedKey(spare.key)
                                                .build())
                        .toList();
        return Futures.all(some.stream().map(Spare::layout).toList())
                .thenCompose(_ -> layouts.discard(chunks))
                .whenComplete(
                        (_, thrown) -> {
                            if (thrown != null) {
                                LOG.debug(
                                        "Spare chunks are given back later: {}", thrown.toString());
                                synchronized (this) {
                                    unused.addAll(some);
                                }
                            }
                        })
                .exceptionally(_ -> null);
    }
}
