package org.keelfs.client.quorum;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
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
 * First chunks of files that this mount has yet to create (DESIGN, "Metadata operations"). With
 * them the fsync of a new file waits for no layout. Guarded by itself; only {@link #close} waits.
 *
 * <p>A spare chunk is either taken by the first write of its file, or given back. It is never both.
 */
public final class SpareChunks {
    private static final Logger LOG = LoggerFactory.getLogger(SpareChunks.class);

    /** New files in a row that get their chunks one by one. Most programs sync fewer files. */
    static final int RUN_MIN = 16;

    /** Chunks of the first call. The number doubles with each call while all chunks are used. */
    static final int BATCH_MIN = 2;

    /** With this many, a call costs each file little. */
    static final int BATCH_MAX = 31;

    /**
     * A chunk of this age is given back, and a pause of this length ends a run. The server learns
     * of dead and full nodes no faster.
     */
    static final long LIFE_NS = 1_000_000_000L;

    /** Files of one run are at most so many numbers apart. Several threads may take turns. */
    private static final int GAP_MAX = 8;

    /**
     * An unmount waits this long for the server. The end of the session removes most chunks too.
     */
    private static final long CLOSE_MS = 1_000;

    /**
     * A chunk that this mount has asked for.
     *
     * @param yields {@link OpenChunk.Shared#yields} before the call
     * @param layout never fails: a failure is a layout with an errno
     */
    record Spare(
            InodeId inode,
            ByteString key,
            long yields,
            long askedNs,
            CompletableFuture<Layout> layout) {}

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
     * One file alone needs its first chunk. Asks for the chunks of the next files if that pays.
     *
     * @param newKey makes the wrapped key of a new chunk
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
     * Holds the lock while it reads the next numbers. So a file that gets one of them finds its
     * entry.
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
                            new CompletableFuture<>());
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
     * The first chunk of a file is being opened.
     *
     * @param creates whether the caller writes. Any other use finds no chunk
     * @return null when the file has no spare chunk. Empty when the chunk was given back, and the
     *     caller has to ask the server now
     */
    @Nullable CompletableFuture<Optional<Spare>> take(InodeId inode, boolean creates) {
        Spare spare;
        synchronized (this) {
            spare = spares.remove(inode);
        }
        if (spare == null) {
            return null;
        }
        return spare.layout.thenCompose(
                layout -> {
                    if (creates && layout.getErrno() == 0 && spare.yields == yields.get()) {
                        return CompletableFuture.completedFuture(Optional.of(spare));
                    }
                    // The other chunks would probably fare no better.
                    synchronized (this) {
                        unused.add(spare);
                        endRun();
                    }
                    return giveBack(_ -> true).thenApply(_ -> Optional.<Spare>empty());
                });
    }

    /** The file has lost its first chunk, or this mount has lost the file's lease. */
    synchronized void forget(InodeId inode) {
        Spare spare = spares.remove(inode);
        if (spare != null) {
            unused.add(spare);
        }
    }

    /** Gives the old chunks back. Called about every second. */
    void sweep(long nowNs) {
        var _ = giveBack(spare -> nowNs - spare.askedNs >= LIFE_NS);
    }

    /** Gives all chunks back. */
    void close() {
        giveBack(_ -> true).completeOnTimeout(null, CLOSE_MS, TimeUnit.MILLISECONDS).join();
    }

    /** Gives back the chunks that pass the test, and the unused ones. Never fails. */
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

    /** Waits for the layouts first: this call must not overtake the one that makes the chunks. */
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
