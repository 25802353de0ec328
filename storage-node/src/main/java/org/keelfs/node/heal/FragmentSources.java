package org.keelfs.node.heal;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Stripes;
import org.keelfs.parity.Parity;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ValueRun;
import org.keelfs.replica.ReplicaCalls;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches the contents of one fragment from the nodes of its erasure-coded chunk (pack), either as
 * a direct copy or decoded from k other fragments. This needs no encryption key. Confined to one
 * thread.
 */
final class FragmentSources {
    private static final Logger LOG = LoggerFactory.getLogger(FragmentSources.class);

    private static final long MEMORY_TIMEOUT_MS = 10_000;

    /** Sectors read for one piece, over all sources: 1 MiB. */
    private static final int PIECE_SECTORS = 256;

    private final RebuildRequest order;
    private final PackRow pack;
    private final SourceCalls calls;
    private final BufferPool pool;
    private final CopyPace pace;
    private final Runnable onProgress;

    /** Indexes of the fragments that may still be readable, best first. */
    private final List<Integer> usable = new ArrayList<>();

    private final Set<Integer> bad = new TreeSet<>();
    private long unpacedBytes;

    /** Reads from a source; see {@link ReplicaCalls#ask}. */
    interface SourceCalls {
        boolean ask(NodeId node, RegisterRequest.Read request, Predicate<RegisterReply> take)
                throws InterruptedException, ExecutionException;
    }

    FragmentSources(
            RebuildRequest order,
            SourceCalls calls,
            BufferPool pool,
            CopyPace pace,
            Runnable onProgress) {
        this.order = order;
        this.pack = PackCodec.decode(order.getPack());
        this.calls = calls;
        this.pool = pool;
        this.pace = pace;
        this.onProgress = onProgress;
        int count = pack.fragments().size();
        FsException.require(
                order.getSourcesCount() == count
                        && order.getIndex() >= 0
                        && order.getIndex() < count,
                Errno.EINVAL,
                "the request does not fit its pack");
        IntStream.range(0, count).filter(i -> order.getSources(i).getAlive()).forEach(usable::add);
        // Each attempt uses a different order, so that the load is spread and a bad source is not
        // used every time.
        Collections.shuffle(usable, new SplittableRandom(order.getId()));
        usable.sort(
                Comparator.comparing((Integer i) -> order.getBadList().contains(i))
                        .thenComparing(i -> i != order.getIndex()));
    }

    PackRow pack() {
        return pack;
    }

    /** The sources that were found bad. */
    Set<Integer> bad() {
        return bad;
    }

    /** Returns all sectors after the label, split into pieces to bound memory use. */
    List<SectorRun> pieces() {
        int end = pack.form().stripes().fragmentSectors();
        int step = PIECE_SECTORS / pack.form().code().data();
        return IntStream.iterate(Stripes.LABEL_SECTORS, at -> at < end, at -> at + step)
                .mapToObj(at -> SectorRun.between(at, Math.min(end, at + step)))
                .toList();
    }

    PayloadBuffer allocate(SectorRun run) throws InterruptedException {
        return pool.allocate(run.count() * Payload.STORED_SECTOR_BYTES, MEMORY_TIMEOUT_MS);
    }

    /** Fills the buffer with these sectors of the wanted fragment. */
    void fill(SectorRun run, ByteBuffer into) throws InterruptedException {
        if (tryFill(run, into)) {
            return;
        }
        if (run.count() == 1) {
            throw new FsException(Errno.EIO, "too few fragments have sector " + run.first());
        }
        // The fragments may be damaged in different rows.
        int half = run.count() / 2;
        int bytes = half * Payload.STORED_SECTOR_BYTES;
        fill(new SectorRun(run.first(), half), into.slice(0, bytes));
        fill(
                SectorRun.between(run.first() + half, run.end()),
                into.slice(bytes, into.limit() - bytes));
    }

    private boolean tryFill(SectorRun run, ByteBuffer into) throws InterruptedException {
        ErasureCode code = pack.form().code();
        var read = new TreeMap<Integer, ByteBuffer>();
        var held = new ArrayList<PayloadBuffer>();
        try {
            for (int source : List.copyOf(usable)) {
                if (source == order.getIndex()) {
                    if (read(source, run, into)) {
                        return true;
                    }
                    continue;
                }
                if (held.size() == read.size()) {
                    held.add(allocate(run));
                }
                if (read(source, run, held.getLast().bytes())) {
                    read.put(source, held.getLast().bytes());
                }
                if (read.size() == code.data()) {
                    Parity.recover(code, read, new TreeMap<>(Map.of(order.getIndex(), into)));
                    return true;
                }
            }
            return false;
        } finally {
            held.forEach(PayloadBuffer::release);
        }
    }

    /** Waits as long as the rate limit demands for the reads since the last pause. */
    void pause(long beganNs) throws InterruptedException {
        onProgress.run();
        TimeUnit.NANOSECONDS.sleep(
                pace.onCopied(unpacedBytes, order.getBytesPerSecond(), beganNs, System.nanoTime()));
        unpacedBytes = 0;
    }

    /** Hashes each source, after a rebuild has given a wrong hash. */
    void findBad() throws InterruptedException {
        for (int source : List.copyOf(usable)) {
            MessageDigest digest = Sha256.begin();
            if (hash(source, digest)
                    && !Arrays.equals(digest.digest(), pack.fragments().get(source).sha256())) {
                bad.add(source);
            }
        }
    }

    private boolean hash(int source, MessageDigest digest) throws InterruptedException {
        for (SectorRun run : pieces()) {
            long beganNs = System.nanoTime();
            PayloadBuffer piece = allocate(run);
            try {
                if (!read(source, run, piece.bytes())) {
                    return false;
                }
                digest.update(piece.bytes());
            } finally {
                piece.release();
            }
            pause(beganNs);
        }
        return true;
    }

    /**
     * Reads sectors from a source, and returns whether it supplied all of them. The buffer's
     * position is unchanged.
     */
    private boolean read(int source, SectorRun run, ByteBuffer into) throws InterruptedException {
        Fragment fragment = pack.fragments().get(source);
        try {
            var request = new RegisterRequest.Read(fragment.id(), fragment.epoch(), run);
            return calls.ask(fragment.node(), request, reply -> take(source, reply, run, into));
        } catch (ExecutionException | RpcException e) {
            LOG.info("The fragment {} cannot be read: {}", fragment.id(), e.getMessage());
            usable.remove(Integer.valueOf(source)); // Further requests could be as slow.
            return false;
        }
    }

    private boolean take(int source, RegisterReply reply, SectorRun run, ByteBuffer into) {
        int next = run.first();
        if (reply instanceof RegisterReply.Values(var values)) {
            for (ValueRun value : values) {
                if (value.run().first() == next
                        && value.run().end() <= run.end()
                        && value.payload() instanceof PayloadBuffer payload) {
                    into.put(
                            (next - run.first()) * Payload.STORED_SECTOR_BYTES,
                            payload.bytes(),
                            0,
                            payload.length());
                    unpacedBytes += payload.length();
                    next = value.run().end();
                }
            }
        } else if (reply.equals(new RegisterReply.Refused(RegisterReply.Reason.NOT_A_MEMBER))) {
            throw new RpcException(RpcStatus.REFUSED, "the node has not registered yet");
        }
        if (next != run.end()) {
            bad.add(source);
        }
        return next == run.end();
    }
}
