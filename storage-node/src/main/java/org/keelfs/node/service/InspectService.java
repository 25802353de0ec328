package org.keelfs.node.service;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.keelfs.buffer.BufferPool;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Stripes;
import org.keelfs.model.Timestamp;
import org.keelfs.node.heal.Scrubber;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.SectorStore;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.register.Digest;
import org.keelfs.register.PackName;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.StampRun;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;
import org.keelfs.wire.proto.InspectProto.InspectChunksReply;
import org.keelfs.wire.proto.InspectProto.InspectChunksRequest;
import org.keelfs.wire.proto.InspectProto.ListChunksReply;
import org.keelfs.wire.proto.InspectProto.ListChunksRequest;
import org.keelfs.wire.proto.PackProto.FragmentLabelValue;

/**
 * Serves the calls with which fsck learns which fragments and tombstones this node has, and which
 * replicas are damaged. Thread-safe.
 *
 * @param worker runs the calls, because they wait for the disk
 */
public record InspectService(
        SectorStore store, ChunkIndex index, BufferPool pool, Scrubber scrubber, Executor worker) {
    /** Maximum number of chunks per LIST_CHUNKS reply. */
    private static final int LISTED_MAX = 4_096;

    /** Sectors read at a time. */
    private static final int SECTORS_MAX = 64;

    private static final long MEMORY_TIMEOUT_MS = 10_000;
    private static final SectorRun ALL = new SectorRun(0, Integer.MAX_VALUE);

    /** Handles LIST_CHUNKS. */
    public void onList(RpcRequest rpc) {
        long after = rpc.decode(ListChunksRequest.parser()).getAfter();
        answer(
                rpc,
                () ->
                        ListChunksReply.newBuilder()
                                .addAllChunks(
                                        Arrays.stream(index.chunksFrom(after + 1, LISTED_MAX))
                                                .boxed()
                                                .toList())
                                .build());
    }

    /** Handles INSPECT_CHUNKS. */
    public void onInspect(RpcRequest rpc) {
        InspectChunksRequest request = rpc.decode(InspectChunksRequest.parser());
        answer(
                rpc,
                () -> {
                    var reply = InspectChunksReply.newBuilder();
                    for (long chunk : request.getChunksList()) {
                        if (request.getScrub()) {
                            scrubber.scrubNow(new ChunkId(chunk), rpc::tellProgress);
                        }
                        ChunkFacts facts = inspect(new ChunkId(chunk), request);
                        reply.addChunks(
                                request.getScrub()
                                        ? withContents(new ChunkId(chunk), facts)
                                        : facts);
                    }
                    return reply.build();
                });
    }

    private void answer(RpcRequest rpc, Callable<MessageLite> work) {
        try {
            worker.execute(
                    () -> {
                        try {
                            rpc.reply(work.call());
                        } catch (Exception e) {
                            rpc.fail(RpcStatus.FAILED, "reading the store failed: " + e);
                        }
                    });
        } catch (RejectedExecutionException e) {
            rpc.fail(RpcStatus.BUSY, "too many checks wait for the disk");
        }
    }

    private ChunkFacts inspect(ChunkId chunk, InspectChunksRequest request)
            throws InterruptedException {
        var facts = ChunkFacts.newBuilder();
        int sectors = 0;
        long position;
        synchronized (index.lock(chunk)) {
            ReplicaState state = index.state(chunk);
            position = index.position(chunk);
            facts.setUnwritten(
                    state == null
                            || (state.status() == ReplicaState.Status.LIVE
                                    && state.digest().equals(Digest.EMPTY)));
            if (state != null && index.packOf(chunk) instanceof PackName name) {
                facts.setPack(PackCodec.encode(name)).setPromised(state.promised());
            } else if (state != null && state.status() == ReplicaState.Status.LIVE) {
                facts.setSealed(state.sealed())
                        .setDigestHigh(state.digest().high())
                        .setDigestLow(state.digest().low())
                        .setDamaged(index.damaged(chunk, ALL));
                List<StampRun> stamps = index.stamps(chunk, ALL);
                facts.setWrittenIn(
                        stamps.stream().mapToLong(run -> run.timestamp().epoch()).max().orElse(0));
                sectors = fragmentSectors(stamps, state.sealed());
            }
        }
        store.commit().awaitDurable(position);
        if (sectors > 0 && request.getLabels()) {
            var _ =
                    read(
                            chunk,
                            new SectorRun(0, Stripes.LABEL_SECTORS),
                            bytes -> {
                                if (FragmentLabel.read(bytes) instanceof FragmentLabelValue label) {
                                    facts.setLabel(label.toByteString());
                                }
                            });
        }
        if (sectors > 0 && request.getHashes()) {
            ByteString hash = hash(chunk, sectors);
            facts.setSha256(hash).setDamaged(hash.isEmpty());
        }
        return facts.build();
    }

    /**
     * Adds a hash of the chunk's contents, unless they have changed since the facts were collected.
     * The hash does not depend on how the sectors are split into runs.
     */
    private ChunkFacts withContents(ChunkId chunk, ChunkFacts facts) throws InterruptedException {
        List<StampRun> stamps;
        synchronized (index.lock(chunk)) {
            stamps = index.stamps(chunk, ALL);
        }
        MessageDigest versions = Sha256.begin();
        MessageDigest bytes = Sha256.begin();
        ByteBuffer version = ByteBuffer.allocate(4 * Long.BYTES);
        for (StampRun stamp : stamps) {
            Timestamp time = stamp.timestamp();
            SectorRun run = stamp.run();
            for (int at = run.first(); at < run.end(); at++) {
                versions.update(
                        version.clear()
                                .putInt(at)
                                .putInt(stamp.hole() ? 1 : 0)
                                .putLong(time.epoch())
                                .putLong(time.counter())
                                .putLong(time.session())
                                .flip());
            }
            for (int at = run.first(); at < run.end() && !stamp.hole(); at += SECTORS_MAX) {
                if (!read(
                        chunk,
                        SectorRun.between(at, Math.min(run.end(), at + SECTORS_MAX)),
                        bytes::update)) {
                    return facts;
                }
            }
        }
        synchronized (index.lock(chunk)) {
            Digest now =
                    index.state(chunk) instanceof ReplicaState state
                            ? state.digest()
                            : Digest.EMPTY;
            return now.equals(new Digest(facts.getDigestHigh(), facts.getDigestLow()))
                    ? facts.toBuilder()
                            .setContentsSha256(ByteString.copyFrom(versions.digest(bytes.digest())))
                            .build()
                    : facts;
        }
    }

    /** The number of sectors if these are the timestamps of a fragment, else 0. */
    private static int fragmentSectors(List<StampRun> stamps, long epoch) {
        if (stamps.size() != 1) {
            return 0;
        }
        SectorRun run = stamps.getFirst().run();
        return run.first() == 0
                        && stamps.getFirst()
                                .equals(new StampRun(run, Timestamp.ofPack(epoch), false))
                ? run.count()
                : 0;
    }

    /**
     * Returns the SHA-256 of a fragment, or an empty value if any sector is damaged, including the
     * label.
     */
    private ByteString hash(ChunkId chunk, int sectors) throws InterruptedException {
        MessageDigest hash = Sha256.begin();
        boolean whole = read(chunk, new SectorRun(0, Stripes.LABEL_SECTORS), _ -> {});
        for (int at = Stripes.LABEL_SECTORS; at < sectors; at += SECTORS_MAX) {
            whole &=
                    read(
                            chunk,
                            SectorRun.between(at, Math.min(sectors, at + SECTORS_MAX)),
                            hash::update);
        }
        return whole ? ByteString.copyFrom(hash.digest()) : ByteString.EMPTY;
    }

    /** Passes on the stored sectors of a run. Returns false if one is damaged. */
    private boolean read(ChunkId chunk, SectorRun run, Consumer<ByteBuffer> out)
            throws InterruptedException {
        LocatedRead located;
        long position;
        synchronized (index.lock(chunk)) {
            located = LocatedRead.of(0, chunk, run, index, store.log(), false);
            position = index.position(chunk, run);
        }
        if (located == null) {
            return false;
        }
        try {
            store.commit().awaitDurable(position);
            var fetched = located.fetch(pool.allocate(located.bytes(), MEMORY_TIMEOUT_MS), index);
            boolean good =
                    fetched.reply() instanceof RegisterReply.Values
                            && located.bytes() == run.count() * Payload.STORED_SECTOR_BYTES;
            try {
                if (good) {
                    out.accept(fetched.memory().bytes());
                }
            } finally {
                fetched.memory().release();
            }
            return good;
        } finally {
            located.release();
        }
    }
}
