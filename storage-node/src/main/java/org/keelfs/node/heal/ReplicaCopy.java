package org.keelfs.node.heal;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.index.RecordsOnly;
import org.keelfs.node.store.LostSector;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.StoredSectors;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.keelfs.replica.PeerFrames;
import org.keelfs.replica.ReplicaCalls;
import org.keelfs.replicaset.ReplicaPull;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply.CatchUpResult;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.NodeProto.Run;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the sectors of one chunk from other replicas to this node, to create a new replica, to
 * catch up on missed writes, or to repair damage. Applications may keep writing, so it compares
 * sector timestamps and copies the differences in several passes, until the remainder is small
 * enough for a seal. An instance serves one request on one thread.
 */
final class ReplicaCopy {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaCopy.class);

    /** Sectors of one request: half of the largest frame. */
    private static final int STEP_SECTORS = 128;

    /**
     * A gap of up to this many sectors between two needed runs is fetched with them, because that
     * costs less than another request.
     */
    private static final int GAP_SECTORS = 16;

    /** The copy is repeated while more sectors than this have changed. The seal moves the rest. */
    private static final int REST_SECTORS = 256;

    /**
     * Epoch of the copy's requests. They involve no promise, and a new epoch does not invalidate
     * them.
     */
    private static final long ANY_EPOCH = 0;

    /**
     * The number of passes is limited, because applications may write as fast as this node copies.
     */
    private static final int PASSES_MAX = 4;

    /**
     * A larger remainder may also be left to the seal, if the last pass moved as much within this
     * time.
     */
    private static final long REST_NS = 1_500_000_000L;

    /** Maximum number of holes per log record. */
    private static final int HOLES_MAX = 1_024;

    /**
     * Sectors per STAMPS request for a chunk that may be small. This is limited because many such
     * copies run concurrently.
     */
    private static final int SMALL_STAMPS_SECTORS = 2_048;

    private final SectorStore store;
    private final ChunkIndex index;
    private final Scrubber scrubber;
    private final CopyPace pace;
    private final ReplicaRegister<Integer> register;
    private final SectorRun whole;
    private final ChunkId chunk;
    private final MoveChunkRequest order;
    private final ReplicaCalls calls;
    private final Runnable onProgress;
    private final Set<NodeId> failed = new HashSet<>();
    private long bytes;
    private boolean scrubbed;

    /** Total time spent pausing in this pass. */
    private long pausedNs;

    ReplicaCopy(
            SectorStore store,
            ChunkIndex index,
            Scrubber scrubber,
            CopyPace pace,
            MoveChunkRequest order,
            ReplicaCalls calls,
            Runnable onProgress) {
        this.store = store;
        this.index = index;
        this.scrubber = scrubber;
        this.pace = pace;
        this.register = new ReplicaRegister<>(index);
        this.whole = new SectorRun(0, order.getSectors());
        this.onProgress = onProgress;
        this.chunk = new ChunkId(order.getChunk());
        this.order = order;
        this.calls = calls;
    }

    /**
     * Copies the chunk, unless this node already has a replica of its own.
     *
     * @return false if the request was for a small chunk, but this one is large
     */
    boolean run() throws InterruptedException {
        boolean isMember;
        synchronized (index.lock(chunk)) {
            var state = index.state(chunk);
            isMember = state != null && state.sealed() != 0;
        }
        if (isMember && !order.getSmall()) {
            return true;
        }
        for (int pass = 0; pass < PASSES_MAX; pass++) {
            CopiedReplica source = findSource();
            if (source != null && order.getSmall() && !isSmall(source.stamps())) {
                return false;
            }
            if (source == null || isMember || copyDifference(source) <= REST_SECTORS) {
                break;
            }
        }
        return true;
    }

    /**
     * Fetches the writes that this replica has missed. Whatever it has fetched is kept, even after
     * a failure.
     */
    CatchUpResult catchUp() throws InterruptedException {
        FsException.require(store.hasSpace(0), Errno.ENOSPC, "no space on the disk");
        var question = new RegisterRequest.Stamps(chunk, order.getEpoch(), whole);
        for (int pass = 1; ; pass++) {
            var pull = new ReplicaPull(question);
            if (!askSources(question, pull)) {
                return CatchUpResult.STALE_EPOCH;
            }
            ReplicaState state;
            List<StampRun> own;
            synchronized (index.lock(chunk)) {
                state = index.state(chunk);
                own = index.stamps(chunk, whole);
            }

            List<StampRun> missing = pull.plan(own);
            boolean little =
                    parts(missing).stream().mapToInt(SectorRun::count).sum() <= REST_SECTORS;
            long beganNs = System.nanoTime();
            pausedNs = 0;
            boolean taken = pull(pull, missing);
            store.commit().awaitDurable(store.commit().appendedPosition());
            if (!taken) {
                return little ? CatchUpResult.NEEDS_SEAL : CatchUpResult.STALE_EPOCH;
            }
            if (state != null && state.sealed() == order.getEpoch()) {
                return CatchUpResult.CURRENT; // Later writes come from their mounts.
            }
            if (little || pass == PASSES_MAX) {
                FsException.require(
                        little || System.nanoTime() - beganNs - pausedNs <= REST_NS,
                        Errno.EAGAIN,
                        "programs write faster than it catches up");
                return CatchUpResult.NEEDS_SEAL;
            }
        }
    }

    /**
     * Collects the sector timestamps from the sources. Every source must reply, because a single
     * one could lie. Returns false if the epoch is over.
     */
    private boolean askSources(RegisterRequest question, ReplicaPull pull)
            throws InterruptedException {
        for (Replica source : order.getReplicasList()) {
            var node = new NodeId(source.getNode());
            RegisterReply reply = ask(node, question, each -> each);
            if (reply instanceof RegisterReply.Stale) {
                return false;
            }
            if (!(reply instanceof RegisterReply.StampsAnswer stamps)) {
                throw new FsException(Errno.EIO, calls.name(node) + " answers " + reply);
            }
            pull.onStamps(node, stamps);
        }
        return true;
    }

    /** Fetches and stores the missing runs. Returns false if the epoch is over. */
    private boolean pull(ReplicaPull pull, List<StampRun> missing) throws InterruptedException {
        List<ValueRun> holes =
                missing.stream()
                        .filter(StampRun::hole)
                        .map(hole -> new ValueRun(hole.run(), hole.timestamp(), null))
                        .toList();
        boolean open = true;
        for (int at = 0; open && at < holes.size(); at += HOLES_MAX) {
            open =
                    takePulled(
                            pull,
                            new RegisterReply.Values(
                                    holes.subList(at, Math.min(at + HOLES_MAX, holes.size()))));
        }
        var sources = new ArrayList<>(pull.sources());
        for (SectorRun part : parts(missing)) {
            Collections.rotate(sources, 1);
            for (int i = 0; open && i < sources.size() && pull.lacks(part); i++) {
                long before = bytes;
                long beganNs = System.nanoTime();
                open = ask(sources.get(i), pull.read(part), reply -> takePulled(pull, reply));
                pause(bytes - before, beganNs);
            }
        }
        return open;
    }

    /**
     * Stores the sectors of a reply, and returns false if the epoch is over. Sectors that no source
     * can read are left to a seal.
     */
    private boolean takePulled(ReplicaPull pull, RegisterReply reply) throws InterruptedException {
        return reply instanceof RegisterReply.Values(var values)
                ? put(
                        pull.take(values),
                        (_, taken, out) -> register.onCatchUp(chunk, order.getEpoch(), taken, out))
                : !(reply instanceof RegisterReply.Stale);
    }

    /** Repairs damaged sectors, and records in the reply which ones remain damaged. */
    void repairSectors(MoveChunkReply.Builder reply) throws InterruptedException {
        List<SectorRun> before;
        List<SectorRun> left = damaged();
        do { // The first good sector starts a scrub, which may find more.
            before = left;
            for (SectorRun run : before) {
                for (int at = run.first(); at < run.end(); at += STEP_SECTORS) {
                    repairSectors(SectorRun.between(at, Math.min(at + STEP_SECTORS, run.end())));
                }
            }
            left = damaged();
        } while (!left.equals(before));
        reply.setBytes(bytes).setUnanswered(!failed.isEmpty());
        reply.setLostSectors(left.stream().mapToInt(SectorRun::count).sum());
        for (SectorRun run : left.subList(0, Math.min(left.size(), MessageLimits.LOST_RUNS_MAX))) {
            reply.addLost(Run.newBuilder().setFirst(run.first()).setCount(run.count()));
        }
    }

    private List<SectorRun> damaged() {
        synchronized (index.lock(chunk)) {
            return index.damagedRuns(chunk, whole);
        }
    }

    /**
     * Repairs a run from one replica after another, because its good sectors may be spread over
     * several.
     */
    private void repairSectors(SectorRun run) throws InterruptedException {
        var fetch = new RegisterRequest.Fetch(chunk, ANY_EPOCH, run);
        int missing = run.count();
        for (NodeId node : calls.living()) {
            if (missing > 0 && !failed.contains(node)) {
                missing -= repairFrom(node, fetch);
            }
        }
    }

    private int repairFrom(NodeId node, RegisterRequest fetch) throws InterruptedException {
        try {
            return ask(
                    node,
                    fetch,
                    reply ->
                            reply instanceof RegisterReply.Values(var values)
                                    ? putRepaired(values)
                                    : 0);
        } catch (FsException e) {
            LOG.debug("{} does not repair sectors of {}: {}", node, chunk, e.getMessage());
            failed.add(node); // Further requests could be as slow.
            return 0;
        }
    }

    /**
     * Stores repaired sectors, but first scrubs the whole chunk, because more sectors may be
     * damaged. The source may be a node outside the replica set, which deletes its replica once no
     * member reports damage.
     */
    private int putRepaired(List<ValueRun> told) throws InterruptedException {
        var values = told.stream().filter(value -> !LostSector.isLost(value)).toList();
        if (values.isEmpty()) {
            return 0;
        }
        if (!scrubbed) {
            scrubber.scrubNow(chunk, onProgress);
            scrubbed = true;
        }
        return put(values, register::onRepair);
    }

    /**
     * Returns the replica with the latest seal, or null if no member knows the chunk because it was
     * never written.
     */
    private @Nullable CopiedReplica findSource() throws InterruptedException {
        NodeId source = null;
        RegisterReply.StampsAnswer best = null;

        for (NodeId node : calls.living()) {
            if (best == null || best.sealed() < order.getEpoch()) {
                var answer = stampsOf(node);
                if (answer instanceof RegisterReply.StampsAnswer stamps
                        && (best == null || stamps.sealed() > best.sealed())) {
                    source = node;
                    best = stamps;
                }
            }
        }
        if (calls.living().isEmpty()) {
            throw new FsException(Errno.EIO, "no replica to copy from");
        }
        return source == null || best == null ? null : new CopiedReplica(source, best.stamps());
    }

    /**
     * Fetches a replica's sector timestamps. For a small-chunk request it stops as soon as it has
     * all of them or knows that the chunk is large.
     */
    private RegisterReply stampsOf(NodeId node) throws InterruptedException {
        int step = order.getSmall() ? SMALL_STAMPS_SECTORS : order.getSectors();
        var all = new StampMap();
        for (int at = 0; ; at += step) {
            var range = SectorRun.between(at, Math.min(at + step, order.getSectors()));
            RegisterReply reply =
                    ask(node, new RegisterRequest.Stamps(chunk, ANY_EPOCH, range), each -> each);
            if (!order.getSmall()
                    || !(reply
                            instanceof
                            RegisterReply.StampsAnswer(var stamps, long sealed, var digest))) {
                return reply;
            }
            stamps.forEach(stamp -> all.put(stamp.run(), stamp.timestamp(), stamp.hole()));
            List<StampRun> known = List.copyOf(all.runs());
            if (range.end() == order.getSectors()
                    || !isSmall(known)
                    || all.digest().equals(digest)) {
                return new RegisterReply.StampsAnswer(known, sealed, digest);
            }
        }
    }

    /** Returns the number of sectors that were different. */
    private int copyDifference(CopiedReplica source) throws InterruptedException {
        List<StampRun> wanted = difference(StampMap.of(source.stamps()));
        boolean taken = true;
        for (StampRun stamp : wanted) {
            taken = taken && (!stamp.hole() || putHole(stamp));
        }
        for (SectorRun part : parts(wanted)) {
            taken = taken && copy(source.node(), part);
        }
        if (!taken) {
            return 0; // This node has a replica of its own, or had one.
        }
        return wanted.stream().mapToInt(stamp -> stamp.run().count()).sum();
    }

    private List<StampRun> difference(StampMap there) {
        List<StampRun> here;
        synchronized (index.lock(chunk)) {
            here = index.stamps(chunk, whole);
        }
        var wanted = new ArrayList<StampRun>();
        there.forEachDifference(
                StampMap.of(here),
                whole,
                stamp -> {
                    if (stamp.timestamp().isAfter(Timestamp.ZERO)) {
                        wanted.add(stamp);
                    }
                });
        return wanted;
    }

    /** Each hole gets a record of its own, as a chunk may have thousands of holes. */
    private boolean putHole(StampRun stamp) throws InterruptedException {
        var hole = new ValueRun(stamp.run(), stamp.timestamp(), null);
        return put(List.of(hole), register::onFill);
    }

    private boolean copy(NodeId source, SectorRun part) throws InterruptedException {
        long before = bytes;
        long beganNs = System.nanoTime();
        boolean taken =
                ask(
                        source,
                        new RegisterRequest.Fetch(chunk, ANY_EPOCH, part),
                        reply ->
                                reply instanceof RegisterReply.Values(var values)
                                        && put(values, register::onFill));
        pause(bytes - before, beganNs);
        return taken;
    }

    private void pause(long copiedBytes, long beganNs) throws InterruptedException {
        long ns = pace.onCopied(copiedBytes, order.getBytesPerSecond(), beganNs, System.nanoTime());
        pausedNs += ns;
        TimeUnit.NANOSECONDS.sleep(ns);
    }

    private <T> T ask(NodeId node, RegisterRequest request, ReplyReader<T> use)
            throws InterruptedException {
        PeerFrames.PeerAnswer frame;
        try {
            frame = calls.send(node, request).get();
        } catch (ExecutionException e) {
            throw new FsException(
                    Errno.EIO, calls.name(node) + ": " + Futures.cause(e).getMessage());
        }
        try {
            return use.of(frame.reply());
        } finally {
            frame.release();
        }
    }

    private <T> T put(List<ValueRun> values, Input<T> input) throws InterruptedException {
        int length = 0;
        for (ValueRun value : values) {
            if (value.payload() instanceof PayloadBuffer payload) {
                length += payload.length();
                if (StoredSectors.firstBad(payload.bytes(), 0) < value.run().count()) {
                    throw new FsException(Errno.EIO, "a sector arrived damaged");
                }
            }
        }
        store.awaitCapacity(length);
        if (!store.hasSpace(length)) {
            throw new FsException(Errno.ENOSPC, "no space on the disk");
        }
        bytes += length;
        if (length > 0) {
            onProgress.run();
        }
        synchronized (index.lock(chunk)) {
            return input.take(chunk, values, new RecordsOnly(index, order.getFamily()));
        }
    }

    /** The bytes that were copied so far. */
    long bytes() {
        return bytes;
    }

    /**
     * Merges the needed runs into the ranges to request. A chunk with scattered writes, as from a
     * database, has thousands of short runs, and one request for each would take minutes.
     *
     * @param wanted in ascending order; holes need no request
     */
    static List<SectorRun> parts(List<StampRun> wanted) {
        var parts = new ArrayList<SectorRun>();
        int from = 0;
        int end = 0;
        for (StampRun stamp : wanted) {
            SectorRun run = stamp.run();
            for (int at = run.first(); at < run.end() && !stamp.hole(); ) {
                if (end == from || at - end > GAP_SECTORS || at - from >= STEP_SECTORS) {
                    if (end > from) {
                        parts.add(SectorRun.between(from, end));
                    }
                    from = at;
                }
                end = Math.min(run.end(), from + STEP_SECTORS);
                at = end;
            }
        }
        if (end > from) {
            parts.add(SectorRun.between(from, end));
        }
        return parts;
    }

    /**
     * Returns whether a chunk with these runs is small enough to be moved concurrently with many
     * others. A hole counts as one sector, because it costs one record.
     */
    static boolean isSmall(List<StampRun> stamps) {
        return stamps.stream().mapToInt(stamp -> stamp.hole() ? 1 : stamp.run().count()).sum()
                <= MessageLimits.SMALL_CHUNK_SECTORS_MAX;
    }

    private record CopiedReplica(NodeId node, List<StampRun> stamps) {}

    /** An operation of the replica's state machine that stores sector values. */
    private interface Input<T> {
        T take(ChunkId chunk, List<ValueRun> values, ReplicaEffects<Integer> out);
    }

    private interface ReplyReader<T> {
        T of(RegisterReply reply) throws InterruptedException;
    }
}
