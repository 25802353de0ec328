package org.keelfs.client.pack;

import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.quorum.FragmentIo;
import org.keelfs.client.quorum.NodeResult;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Stripes;
import org.keelfs.parity.Parity;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.keelfs.schema.Fragment;

/**
 * One round of parallel reads from fragments of an erasure-coded chunk (pack), with at most one
 * read per fragment. It tracks which fragments have returned data, refused or not responded, and
 * can decode missing rows from k good fragments. Sets of fragments are bit masks. Confined to one
 * thread.
 */
final class FragmentReads implements AutoCloseable {
    private final OpenPack pack;
    private final OpenPack.Places places;
    private final List<CompletableFuture<NodeResult>> calls = new ArrayList<>();
    private final BlockingQueue<Arrived> arrivals = new LinkedBlockingQueue<>();
    private final Map<Integer, FragmentRows> rows = new TreeMap<>();
    private final Arena arena = Arena.ofConfined();
    private int asked;
    private int good;
    private int refused;
    private int unresponsive;

    /** Stored sectors of a fragment, from the row {@code first} on. */
    record FragmentRows(int first, ByteBuffer bytes) {}

    private record Arrived(int fragment, SectorRun rows, NodeResult answer) {}

    FragmentReads(OpenPack pack, OpenPack.Places places) {
        this.pack = pack;
        this.places = places;
    }

    void ask(int i, SectorRun wanted) {
        asked |= 1 << i;
        Fragment fragment = places.fragment(i);
        var call =
                pack.parts()
                        .io()
                        .ask(
                                places.holders().get(i),
                                new RegisterRequest.Read(
                                        fragment.id(),
                                        fragment.epoch(),
                                        Stripes.sectorsOf(wanted)));
        calls.add(call);
        var _ = call.thenAccept(answer -> arrivals.add(new Arrived(i, wanted, answer)));
    }

    /**
     * Processes the next reply. Returns false if none has arrived within the hedging delay, after
     * which another node should be asked too.
     */
    boolean awaitOne() {
        FragmentIo io = pack.parts().io();
        try {
            do {
                if (arrivals.poll(io.config().hedgeMs(), TimeUnit.MILLISECONDS)
                        instanceof Arrived next) {
                    take(next);
                    return true;
                }
            } while (places.nodes(pending()).stream().anyMatch(io::isTransferring));
            for (int left = pending(); left != 0; left &= left - 1) {
                pack.onFailed(Integer.numberOfTrailingZeros(left));
            }
            return false;
        } catch (InterruptedException e) {
            throw PackParts.interrupted();
        }
    }

    private void take(Arrived arrived) {
        int i = arrived.fragment;
        RegisterReply reply = arrived.answer.reply();
        if (reply instanceof RegisterReply.Values(var values)
                && isWhole(values, Stripes.sectorsOf(arrived.rows), places.fragment(i))) {
            good |= 1 << i;
            rows.put(
                    i,
                    new FragmentRows(arrived.rows.first(), joined(values, arrived.rows.count())));
            return;
        }
        pack.onFailed(i);
        if (reply == null) {
            unresponsive |= 1 << i;
        } else {
            refused |= 1 << i;
        }
    }

    private static boolean isWhole(List<ValueRun> values, SectorRun run, Fragment fragment) {
        return FragmentIo.joined(
                        values.stream()
                                .map(
                                        each ->
                                                new StampRun(
                                                        each.run(),
                                                        each.timestamp(),
                                                        each.isHole()))
                                .toList())
                .equals(List.of(new StampRun(run, fragment.timestamp(), false)));
    }

    private ByteBuffer joined(List<ValueRun> values, int count) {
        List<ByteBuffer> parts =
                values.stream()
                        .map(
                                each ->
                                        ((PayloadBuffer) Objects.requireNonNull(each.payload()))
                                                .bytes())
                        .toList();
        if (parts.size() == 1 && parts.getFirst().isDirect()) {
            return parts.getFirst().slice();
        }
        ByteBuffer all = allocate(count);
        parts.forEach(all::put);
        return all.flip();
    }

    private ByteBuffer allocate(int sectors) {
        return arena.allocate((long) sectors * Payload.STORED_SECTOR_BYTES).asByteBuffer();
    }

    int asked() {
        return asked;
    }

    int good() {
        return good;
    }

    /**
     * Returns the fragments whose node replied without the data, because they are damaged or gone.
     */
    int refused() {
        return refused;
    }

    int pending() {
        return asked & ~(good | refused | unresponsive);
    }

    /** Returns the rows that have been received, by fragment. */
    Map<Integer, FragmentRows> rows() {
        return rows;
    }

    /**
     * The rows of {@code sources}, and those of {@code wanted} computed from them.
     *
     * @param sources k good fragments that were asked for the same rows
     */
    Map<Integer, FragmentRows> decode(int sources, int wanted) {
        var all = new TreeMap<>(rows);
        all.keySet().removeIf(i -> (sources >> i & 1) == 0);
        FragmentRows sample = all.firstEntry().getValue();
        var from = new TreeMap<Integer, ByteBuffer>();
        all.forEach((i, each) -> from.put(i, each.bytes));
        var to = new TreeMap<Integer, ByteBuffer>();
        for (int left = wanted & ~sources; left != 0; left &= left - 1) {
            to.put(
                    Integer.numberOfTrailingZeros(left),
                    allocate(sample.bytes.remaining() / Payload.STORED_SECTOR_BYTES));
        }
        if (!to.isEmpty()) {
            Parity.recover(places.row().form().code(), from, to);
        }
        to.forEach((i, bytes) -> all.put(i, new FragmentRows(sample.first, bytes)));
        return all;
    }

    /** Releases the replies, including those that arrive later. */
    @Override
    public void close() {
        calls.forEach(
                call -> {
                    var _ = call.thenAccept(NodeResult::release);
                });
        arena.close();
    }
}
