package org.keelfs.client.quorum;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.ChunkVersion;
import org.keelfs.register.StampRun;
import org.keelfs.register.WholeChunk;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * The mount's handle on one chunk in one epoch. It holds the grant, the capabilities for the
 * replicas and, once the chunk is OPEN (sealed at a majority), the {@code ChunkSession} that tracks
 * what each replica has. Its monitor guards that session and the rounds. An epoch can end at any
 * time, so look the chunk up again for every operation.
 */
public class OpenChunk {
    /**
     * For this long after a read without a majority, further reads use a shorter timeout. The
     * kernel retries the pages of one call one by one, and each would otherwise take the full time.
     */
    private static final long MAJORITY_LOST_NS = 2_000_000_000L;

    private static final long RENEW_MARGIN_MAX_MS = 10_000;

    /** Number of missed runs that take as much heap as the rest of a chunk. */
    private static final int RUNS_PER_UNIT = 24;

    private final Shared shared;
    private final InodeId inode;
    private final long index;
    private final ChunkGrant grant;
    private final long keyId;
    private final long yieldsBefore;

    private final byte[] wrappedKey;
    private final Map<NodeId, AtomicInteger> onTheirWay = new ConcurrentHashMap<>();

    /** Nodes that did not reply to their last request. */
    private final Set<NodeId> unresponsive = ConcurrentHashMap.newKeySet();

    /** The newest layout of this epoch, with its capabilities. */
    private volatile Layout layout;

    /** Server time from which on a use renews the capabilities. */
    private volatile long renewAtMs;

    private volatile long usedNs = System.nanoTime();

    /** Time of the last read without a majority, or 0. */
    private volatile long majorityLostNs;

    private volatile @Nullable ChunkSession session;

    /** Whether the lease of this chunk is gone. */
    private volatile boolean forgotten;

    private volatile boolean closed;

    /** When the last write began, or 0. */
    @GuardedBy("this")
    private long writtenNs;

    /** Runs of writes in flight. */
    @GuardedBy("this")
    private final List<SectorRun> writing = new ArrayList<>();

    /**
     * The sectors that are still supplied by the underlying erasure-coded chunk (pack), because
     * they have not been overwritten. Null until a writer asks for them.
     */
    private final AtomicReference<@Nullable CompletableFuture<BitSet>> uncovered =
            new AtomicReference<>();

    /**
     * Objects that all chunks of a mount share.
     *
     * @param renewal gets fresh capabilities for a chunk in the background
     * @param yields counts the times that this mount has given up all epochs in which it writes
     */
    record Shared(
            LayoutSource layouts,
            NodeConnections nodes,
            RoundTicker ticker,
            QuorumConfig config,
            Consumer<OpenChunk> renewal,
            AtomicLong yields) {}

    /**
     * Creates a chunk that is not OPEN yet.
     *
     * @param yieldsBefore the value of {@link Shared#yields} before the layout was requested
     */
    OpenChunk(Shared shared, Layout layout, ChunkGrant grant, long yieldsBefore) {
        this.yieldsBefore = yieldsBefore;

        this.shared = shared;
        this.inode = new InodeId(layout.getInode());
        this.index = layout.getChunkIndex();
        this.grant = grant;
        this.keyId = layout.getKeyId();
        this.wrappedKey = layout.getWrappedKey().toByteArray();
        this.layout = layout;
        this.renewAtMs = renewAt(layout);
    }

    /** Takes the capabilities from a later layout of the same epoch. */
    void renew(Layout later) {
        layout = later;
        renewAtMs = renewAt(later);
    }

    /** Whether other files share the chunk, or will soon. A holder of WRITE may read it then. */
    boolean isFrozen() {
        return layout.getFrozen();
    }

    /**
     * Returns whether no writer will continue in this epoch. A snapshot alone does not guarantee
     * that, because it may be deleted.
     */
    boolean isCloneable() {
        return layout.getCloneable();
    }

    /** Whether the nodes take catch-ups and repairs from this session. */
    boolean mayRepair() {
        return !layout.getReadOnly();
    }

    private long renewAt(Layout fresh) {
        long leftMs = fresh.getExpiresMs() - shared.layouts().serverTimeMs();
        // A shared device keeps hours in reserve, for an outage of the metadata server.
        long marginMs =
                grant.mode() == ChunkGrant.Mode.SHARED
                        ? leftMs / 2
                        : Math.clamp(leftMs / 4, 0, RENEW_MARGIN_MAX_MS);
        return fresh.getExpiresMs() - marginMs;
    }

    /** The chunk is OPEN. */
    void open(ChunkSession opened) {
        session = opened;
    }

    /** The server knows a later epoch. A running seal learns this from the nodes. */
    synchronized void onLaterEpoch(long later) {
        ChunkSession opened = session;
        if (opened != null) {
            opened.onStale(later);
        }
    }

    /** Call this only when the chunk is OPEN. */
    ChunkSession session() {
        ChunkSession opened = session;
        if (opened == null) {
            throw new IllegalStateException(grant.chunk() + " is used before it is OPEN");
        }
        return opened;
    }

    final InodeId inode() {
        return inode;
    }

    long index() {
        return index;
    }

    ChunkGrant grant() {
        return grant;
    }

    /** The chunk is used. Capabilities that expire soon are renewed before a node refuses them. */
    void touch() {
        usedNs = System.nanoTime();
        if (shared.layouts().serverTimeMs() >= renewAtMs && !isYielded()) {
            shared.renewal().accept(this);
        }
    }

    /** The chunk if the nodes would refuse a request, or null. */
    static @Nullable OpenChunk ifExpired(@Nullable LookupResult opened) {
        return opened != null && opened.chunk() instanceof OpenChunk chunk && chunk.isExpired()
                ? chunk
                : null;
    }

    boolean isExpired() {
        return shared.layouts().serverTimeMs() >= layout.getExpiresMs();
    }

    /** Returns whether any request is still awaiting a node's reply. */
    boolean awaitsAnswer() {
        return onTheirWay.values().stream().anyMatch(n -> n.get() > 0);
    }

    /** Whether the chunk was not used since this time, and waits for no node. */
    boolean isIdle(long sinceNs) {
        return usedNs - sinceNs <= 0 && !awaitsAnswer();
    }

    /** Whether some replica waits for a catch-up. */
    synchronized boolean hasReplicaBehind() {
        return !session().behind().isEmpty();
    }

    /** Whether this session only reads the chunk, or every replica has all that it has written. */
    synchronized boolean isWhole() {
        return grant.mode() == ChunkGrant.Mode.READ || session().handOver() != null;
    }

    /** Heap of this chunk, in units of a chunk without missed runs. */
    synchronized int weight() {
        return 1 + session().missedCount() / RUNS_PER_UNIT;
    }

    /**
     * Ends the use of this object, unless a write is in flight or in doubt.
     *
     * @param ifWhole gets the chunk if every replica has all that this session has written
     * @return whether it is closed
     */
    synchronized boolean tryClose(Consumer<WholeChunk> ifWhole) {
        if (!writing.isEmpty() || session().inDoubt()) {
            return false;
        }
        Optional.ofNullable(session().handOver()).ifPresent(ifWhole);
        endEpoch();
        closed = true;
        return true;
    }

    /**
     * Returns whether this object is closed, so that another one may now write in this epoch. This
     * object does not know which replicas have missed those writes, so its reads are not valid
     * (R5).
     */
    boolean isClosed() {
        return closed;
    }

    /** The lease is gone. A failed write is never repeated under another lease (R6). */
    void forget() {
        forgotten = true;
    }

    boolean isForgotten() {
        return forgotten;
    }

    /**
     * A write of this run is about to be sent. An epoch's key encrypts a limited number of sectors.
     *
     * @return false when the epoch has ended, and nothing may be sent
     */
    synchronized boolean onWriting(SectorRun run) {
        if (stale() != 0) {
            return false;
        }
        writing.add(run);
        writtenNs = System.nanoTime() | 1;
        long sectors = session().sectorsWritten() + run.count();
        if (sectors >= shared.config().epochSectorsMax()) {
            endEpoch();
        }
        return true;
    }

    synchronized void onWritten(SectorRun run) {
        writing.remove(run);
    }

    /**
     * This session stops using the epoch. The next use asks for a fresh epoch: its seal settles the
     * writes in doubt, and compares replicas when it is unknown what they missed.
     */
    synchronized void endEpoch() {
        session().onStale(grant.epoch());
    }

    /**
     * Whether a read needs a fresh epoch. That is so when the content of no replica is certain any
     * more (R5), or when no session repeats the writes in doubt.
     */
    synchronized boolean needsFreshEpoch(List<StampRun> unsettled) {
        boolean fresh = session().needsFreshEpoch();
        for (StampRun stamp : unsettled) {
            fresh |= hasNoWriter(stamp.run());
        }
        return fresh;
    }

    @GuardedBy("this")
    private boolean hasNoWriter(SectorRun run) {
        for (SectorRun under : writing) {
            if (under.first() < run.end() && run.first() < under.end()) {
                return false;
            }
        }
        return true;
    }

    /** A read has just found no majority. */
    void onMajorityLost() {
        majorityLostNs = System.nanoTime() | 1;
    }

    /** Whether another read would probably wait in vain. */
    boolean isMajorityLost() {
        long lost = majorityLostNs;
        return lost != 0 && System.nanoTime() - lost < MAJORITY_LOST_NS;
    }

    /** The epoch that ended this one, or 0. */
    synchronized long stale() {
        if (isYielded()) {
            endEpoch();
        }
        return session().stale();
    }

    /** See {@link ChunkSession#version}. */
    synchronized @Nullable ChunkVersion version() {
        return stale() == 0 ? session().version() : null;
    }

    /** Whether this mount has begun a write to the chunk within this time. */
    public final synchronized boolean wasWrittenWithin(long ns) {
        return writtenNs != 0 && System.nanoTime() - writtenNs < ns;
    }

    /** Whether a snapshot may have the chunk by now. No write must begin then. */
    private boolean isYielded() {
        return layout.getWritable() && shared.yields().get() != yieldsBefore;
    }

    public final ChunkId id() {
        return grant.chunk();
    }

    /** The epoch of operations and of new timestamps. */
    public long epoch() {
        return grant.epoch();
    }

    /**
     * Returns how many 1 MiB runs in flight keep the replicas busy with writes. Each replica
     * receives all of them.
     */
    public int writeWindow() {
        return Math.max(
                nodes().relay().window(),
                links().mapToInt(NodeLink::writeWindow).max().orElseThrow());
    }

    /**
     * Returns how many 1 MiB runs in flight keep the replicas busy with reads, which they share. A
     * read waits for no sync, so half of each window is enough.
     */
    public int readWindow() {
        return links().mapToInt(NodeLink::readWindow).sum() / 2;
    }

    private Stream<NodeLink> links() {
        return grant.set().nodes().stream().map(nodes()::link);
    }

    /** The names of the replicas' nodes. */
    public final List<Replica> holders() {
        return layout.getReplicasList();
    }

    /** The place in the file for which it was opened. */
    public final ChunkPosition position() {
        return new ChunkPosition(inode, index);
    }

    /** The pack that has the sectors without a timestamp, or 0. */
    public final long pack() {
        return layout.getPack();
    }

    /**
     * Returns a later lookup result for this position, and throws if the chunk was packed in
     * between.
     */
    LookupResult requireSamePack(LookupResult later) {
        if (later.pack() != pack()
                || (later.pack() != 0
                        && (later.chunk() == null || !later.chunk().id().equals(id())))) {
            throw new RepackedException();
        }
        return later;
    }

    /**
     * Finds the sectors of the pack that have not been overwritten, once per chunk. This is needed
     * because the nodes count a write to such a sector as a new sector, and st_blocks must not.
     * Await the result before the first write.
     */
    public CompletableFuture<BitSet> findUncovered(Supplier<CompletableFuture<BitSet>> search) {
        var mine = new CompletableFuture<BitSet>();
        CompletableFuture<BitSet> others = uncovered.compareAndExchange(null, mine);
        if (others != null) {
            return others;
        }
        // A lost pack must not keep its file from being overwritten. Its read would use up the
        // time of the write.
        long waitMs =
                Math.min(shared.config().attemptMs(), shared.config().operationTimeoutMs() / 2);
        var _ =
                search.get()
                        .whenComplete(
                                (found, _) -> mine.complete(found == null ? new BitSet() : found));
        return mine.completeOnTimeout(new BitSet(), waitMs, TimeUnit.MILLISECONDS);
    }

    /** A write is stored. Returns how many sectors with data of the pack it has covered. */
    int cover(SectorRun run) {
        CompletableFuture<BitSet> known = uncovered.get();
        if (known == null || !known.isDone()) {
            return 0;
        }
        synchronized (this) {
            int covered = known.join().get(run.first(), run.end()).cardinality();
            known.join().clear(run.first(), run.end());
            return covered;
        }
    }

    /** Returns the key id, which the encryption uses as additional authenticated data. */
    public final long keyId() {
        return keyId;
    }

    /** Returns the data key, encrypted by {@code MasterKey.wrap}. The caller must not modify it. */
    public final byte[] wrappedKey() {
        return wrappedKey;
    }

    SignedCapability capability(NodeId node) {
        for (Replica replica : layout.getReplicasList()) {
            if (replica.getNode() == node.value()) {
                return replica.getCapability();
            }
        }
        throw new FsException(Errno.EIO, "no capability for " + grant.chunk() + " at " + node);
    }

    NodeConnections nodes() {
        return shared.nodes();
    }

    RoundTicker ticker() {
        return shared.ticker();
    }

    /** Returns the nodes that have yet to reply to a request, or did not reply to the last one. */
    Set<NodeId> awaited() {
        return onTheirWay.keySet().stream()
                .filter(node -> isAwaited(node) || unresponsive.contains(node))
                .collect(Collectors.toSet());
    }

    /** Returns the replicas that did not reply to their last request. */
    Stream<NodeId> unanswering() {
        return awaited().stream()
                .filter(node -> unresponsive.contains(node) || nodes().isUnresponsive(node));
    }

    /** A request was sent to this node. */
    void onSent(NodeId to) {
        onTheirWay.computeIfAbsent(to, _ -> new AtomicInteger()).incrementAndGet();
    }

    /** Records that a request has received its reply or never will. */
    void onSettled(NodeId from, boolean answered) {
        if (answered) {
            unresponsive.remove(from);
        } else {
            unresponsive.add(from);
        }
        onTheirWay.computeIfAbsent(from, _ -> new AtomicInteger()).decrementAndGet();
    }

    /** Returns whether this node has yet to reply to a request. It may be only slightly late. */
    boolean isAwaited(NodeId node) {
        AtomicInteger count = onTheirWay.get(node);
        return count != null && count.get() > 0;
    }

    /** Whether the other replicas that pass the test are a majority. */
    boolean hasMajorityWithout(NodeId node, Predicate<NodeId> counts) {
        return grant.set().nodes().stream()
                        .filter(other -> !other.equals(node) && counts.test(other))
                        .count()
                >= grant.set().majority();
    }

    /**
     * Asks the metadata server for a fresh layout, after a node has refused the capability or a
     * round has waited too long. Only the server knows whether it has moved the chunk to other
     * nodes.
     */
    void askServer() {
        shared.renewal().accept(this);
    }
}
