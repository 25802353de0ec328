package org.keelfs.client.quorum;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.SealOutcome;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The open chunks of a file that several hosts write at the same time (R8): a shared block device,
 * or a file under a DIRECT lease. It joins their SHARED epochs and seals fresh ones. Only a later
 * epoch ends the use of a chunk. Thread-safe.
 */
public final class SharedChunks {
    private static final Logger LOG = LoggerFactory.getLogger(SharedChunks.class);

    /** A chunk whose rounds wait asks the server this often. */
    private static final long REFRESH_NS = 1_000_000_000L;

    private final ChunkOpener opener;
    private final OpenChunk.Shared parts;
    private final InodeId device;
    private final Supplier<byte[]> newKey;
    private final Executor workers;

    /**
     * Guarded by its own monitor. An evicted chunk is simply joined again, because a host keeps no
     * state for it.
     */
    private final Map<Long, SharedPosition> positions = BoundedMap.lru(ChunkIo.OPEN_MAX);

    private static final class SharedPosition {
        final long index;

        /** Held while the server is asked, and during a seal. */
        final ReentrantLock opening = new ReentrantLock();

        volatile @Nullable OpenChunk chunk;
        volatile long refreshedNs = System.nanoTime() - REFRESH_NS;

        /** An epoch that this host wants to end, or 0. */
        volatile long ended;

        SharedPosition(long index) {
            this.index = index;
        }

        @Nullable OpenChunk usable() {
            OpenChunk known = chunk;
            return known == null || known.stale() != 0 ? null : known;
        }
    }

    SharedChunks(ChunkOpener opener, InodeId device, Supplier<byte[]> newKey, Executor workers) {
        OpenChunk.Shared of = opener.shared();
        this.opener = opener;
        this.parts =
                new OpenChunk.Shared(
                        of.layouts(),
                        of.nodes(),
                        of.ticker(),
                        of.config(),
                        chunk -> refresh(position(chunk.index())),
                        of.yields());
        this.device = device;
        this.newKey = newKey;
        this.workers = workers;
    }

    private SharedPosition position(long index) {
        synchronized (positions) {
            return positions.computeIfAbsent(index, SharedPosition::new);
        }
    }

    /**
     * Makes one attempt to open a chunk, which waits for the metadata server and for a seal. The
     * result for an absent or frozen chunk is valid only for the caller's one read.
     *
     * @param writes whether to create an absent chunk, and to copy a frozen one
     * @return a result that has no chunk if the chunk is absent or packed, or null if the caller
     *     should try again
     * @throws FsException the server's refusal
     */
    @Nullable LookupResult tryOpen(long index, boolean writes) throws InterruptedException {
        SharedPosition position = position(index);
        if (position.usable() instanceof OpenChunk open) {
            open.touch();
            return new LookupResult(open);
        }
        position.opening.lockInterruptibly();
        try {
            OpenChunk known = position.usable();
            return known == null ? ask(position, writes) : new LookupResult(known);
        } finally {
            position.opening.unlock();
        }
    }

    /**
     * Asks for a fresh epoch. Operations continue in the current epoch until they encounter the new
     * one.
     */
    void endEpoch(OpenChunk chunk) {
        SharedPosition position = position(chunk.index());
        if (chunk.isFrozen() || chunk.equals(position.chunk)) {
            position.ended = chunk.epoch();
        }
        refresh(position);
    }

    /**
     * Fetches new capabilities or a later epoch. This runs in the background, because the server
     * may be unreachable.
     */
    private void refresh(SharedPosition position) {
        long nowNs = System.nanoTime();
        if (position.chunk == null || nowNs - position.refreshedNs < REFRESH_NS) {
            return;
        }
        position.refreshedNs = nowNs;
        workers.execute(
                () -> {
                    if (!position.opening.tryLock()) {
                        return;
                    }
                    try {
                        var _ = ask(position, false);
                    } catch (FsException | InterruptedException e) {
                        LOG.debug("Chunk {} of {} is not refreshed", position.index, device, e);
                    } finally {
                        position.opening.unlock();
                    }
                });
    }

    /**
     * Makes one attempt to open the chunk, under the position's lock. Returns null if the caller
     * should try again.
     */
    private @Nullable LookupResult ask(SharedPosition position, boolean writes)
            throws InterruptedException {
        OpenChunk known = position.chunk;
        long knownEpoch = known == null ? 0 : known.epoch();
        long ended = Math.max(position.ended, known != null && known.stale() != 0 ? knownEpoch : 0);
        var want =
                want(position.index)
                        .setKnownEpoch(Math.max(knownEpoch, ended))
                        .setNewEpoch(ended != 0 && ended >= knownEpoch);
        if (writes) {
            want.setWrite(true).setWrappedKey(ByteString.copyFrom(newKey.get()));
        }
        long yields = parts.yields().get();
        Layout layout;
        try {
            layout = parts.layouts().layouts(List.of(want.build())).get().getFirst();
        } catch (ExecutionException e) {
            parts.nodes()
                    .warn(
                            "Shared I/O waits for the metadata server: "
                                    + Futures.cause(e).getMessage());
            return null;
        }
        if (layout.getErrno() == Errno.EAGAIN.number()) {
            return null;
        }
        if (layout.getErrno() != 0) {
            throw new FsException(
                    Errno.of(layout.getErrno()),
                    "chunk " + position.index + " of " + device + " is refused");
        }
        layout.getReplicasList().forEach(parts.nodes()::learn);
        if (known != null && known.epoch() == layout.getEpoch()) {
            known.renew(layout);
            return known.stale() == 0 ? new LookupResult(known) : null;
        }
        if (known != null) {
            known.endEpoch();
        }
        return layout.getAbsent() || layout.getPacked()
                ? new LookupResult(null, layout.getPack())
                : join(position, layout, yields);
    }

    private LayoutWant.Builder want(long index) {
        return LayoutWant.newBuilder()
                .setInode(device.value())
                .setChunkIndex(index)
                .setShared(true);
    }

    private @Nullable LookupResult join(SharedPosition position, Layout layout, long yields)
            throws InterruptedException {
        var chunk =
                new OpenChunk(parts, layout, opener.grant(layout, ChunkGrant.Mode.SHARED), yields);
        if (!layout.getOpen() && !seal(position, chunk, layout)) {
            return null;
        }
        chunk.open(ChunkSession.joined(chunk.grant(), opener.counters(), null));
        position.chunk = layout.getWritable() ? chunk : null;
        if (!layout.getOpen()) {
            position.ended = 0;
            var _ = opener.report(chunk);
        }
        return chunk.stale() == 0 ? new LookupResult(chunk) : null;
    }

    private boolean seal(SharedPosition position, OpenChunk chunk, Layout layout)
            throws InterruptedException {
        position.ended = chunk.epoch(); // A session seals an epoch once (R3).
        try {
            SealOutcome outcome = opener.seal(chunk, layout).get();
            if (outcome instanceof QuorumLost(var unresponsive)) {
                warnOfNoMajority(chunk, unresponsive);
            }
            return outcome instanceof SealOutcome.Sealed;
        } catch (ExecutionException e) {
            throw new FsException(Errno.EIO, "the seal of " + chunk.id() + " has failed", e);
        }
    }

    void warnOfNoMajority(OpenChunk chunk, List<NodeId> unresponsive) {
        parts.nodes()
                .warn(
                        chunk.id()
                                + " waits for a majority; "
                                + parts.nodes().whyNoMajority(unresponsive));
    }

    /** The size of the device at the server, bytes. 0 if the device is not shared any more. */
    CompletableFuture<Long> size() {
        // No file has this chunk, so the request changes nothing.
        return parts.layouts()
                .layouts(List.of(want(Long.MAX_VALUE).build()))
                .thenApply(layouts -> layouts.getFirst().getFileSize());
    }
}
