package org.keelfs.node.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.keelfs.base.FsException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.parity.Parity;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ValueRun;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;

/** A node gets the rows of a fragment from the other nodes. */
@DisabledIfSystemProperty(named = "keelfs.without.libisal2", matches = "true")
class FragmentSourcesTest {
    private static final ErasureCode CODE = new ErasureCode(4, 2);
    private static final int ROWS = 150;
    private static final int STORED = Payload.STORED_SECTOR_BYTES;

    private final BufferPool pool = new BufferPool("test", 16 << 20);
    private final List<ByteBuffer> stored = new ArrayList<>();
    private final List<Fragment> fragments = new ArrayList<>();
    private final Set<Integer> unresponsive = new HashSet<>();
    private final Map<Integer, Integer> damagedSector = new HashMap<>();
    private final Set<Integer> asked = new HashSet<>();

    @BeforeEach
    void encode() {
        var bytes = new byte[ROWS * STORED];
        for (int i = 0; i < CODE.fragments(); i++) {
            new SplittableRandom(i).nextBytes(bytes);
            stored.add(ByteBuffer.allocateDirect(bytes.length).put(0, bytes));
            Parity.putChecksums(stored.get(i));
        }
        Parity.encode(CODE, stored);
        for (int i = 0; i < CODE.fragments(); i++) {
            MessageDigest digest = Sha256.begin();
            digest.update(stored.get(i).duplicate());
            fragments.add(new Fragment(new ChunkId(10 + i), new NodeId(i + 1), 1, digest.digest()));
        }
    }

    @AfterEach
    void noBufferIsKept() {
        assertEquals(0, pool.bytesInUse());
        pool.close();
    }

    private boolean answer(
            NodeId node, RegisterRequest.Read request, Predicate<RegisterReply> take) {
        int i = node.value() - 1;
        asked.add(i);
        SectorRun run = request.run();
        if (unresponsive.contains(i)) {
            throw new RpcException(RpcStatus.UNREACHABLE, "silent");
        }
        int damaged = damagedSector.getOrDefault(i, -1);
        if (damaged >= run.first() && damaged < run.end()) {
            return take.test(new RegisterReply.Refused(RegisterReply.Reason.DAMAGED));
        }
        PayloadBuffer bytes = pool.allocate(run.count() * STORED);
        try {
            bytes.bytes().put(0, stored.get(i), (run.first() - 1) * STORED, bytes.length());
            return take.test(
                    new RegisterReply.Values(
                            List.of(new ValueRun(run, Timestamp.ofPack(1), bytes))));
        } finally {
            bytes.release();
        }
    }

    private FragmentSources sources(int wanted, Integer... bad) {
        var form =
                new PackForm(
                        CODE, ROWS * CODE.data(), ROWS * CODE.data(), new byte[0], new byte[0]);
        var order =
                RebuildRequest.newBuilder()
                        .setPack(PackCodec.encode(new PackRow(9, 1, 1, 3, form, fragments, 1)))
                        .setIndex(wanted)
                        .setId(20)
                        .addAllBad(List.of(bad))
                        .setBytesPerSecond(Long.MAX_VALUE);
        fragments.forEach(_ -> order.addSources(MetadataProto.Replica.newBuilder().setAlive(true)));
        return new FragmentSources(
                order.build(), this::answer, pool, new CopyPace(System.nanoTime()), () -> {});
    }

    private static ByteBuffer rebuilt(FragmentSources sources) throws InterruptedException {
        ByteBuffer all = ByteBuffer.allocateDirect(ROWS * STORED);
        for (SectorRun run : sources.pieces()) {
            sources.fill(run, all.slice((run.first() - 1) * STORED, run.count() * STORED));
        }
        return all;
    }

    @Test
    void aGoodFragmentIsOnlyCopied() throws InterruptedException {
        assertEquals(stored.get(3), rebuilt(sources(3)));
        assertEquals(Set.of(3), asked);
    }

    @Test
    void eachFragmentIsDecodedAfterEachLossOfTwo() throws InterruptedException {
        for (int wanted = 0; wanted < CODE.fragments(); wanted++) {
            for (int other = 0; other < CODE.fragments(); other++) {
                unresponsive.clear();
                unresponsive.addAll(List.of(wanted, other));
                FragmentSources sources = sources(wanted);
                assertEquals(stored.get(wanted), rebuilt(sources), "without " + unresponsive);
                assertEquals(Set.of(), sources.bad(), "silence is no damage");
            }
        }
    }

    @Test
    void allFragmentsMayBeDamagedInDifferentRows() throws InterruptedException {
        IntStream.range(0, CODE.fragments()).forEach(i -> damagedSector.put(i, 20 + i));
        unresponsive.add(0);
        assertEquals(stored.getFirst(), rebuilt(sources(0, 1, 2, 3, 4, 5)));
    }

    @Test
    void aRowThatTooFewFragmentsHaveEndsTheRebuild() {
        List.of(0, 1, 2).forEach(i -> damagedSector.put(i, 70));
        FragmentSources sources = sources(0);
        assertEquals(
                "too few fragments have sector 70",
                assertThrows(FsException.class, () -> rebuilt(sources)).getMessage());
        assertEquals(Set.of(0, 1, 2), sources.bad());
    }

    @Test
    void aSourceWithWrongBytesIsNamedAndThenLeftOut() throws InterruptedException {
        ByteBuffer right =
                ByteBuffer.allocate(ROWS * STORED).put(0, stored.get(2), 0, ROWS * STORED);
        stored.get(2).put(5_000, (byte) ~right.get(5_000));
        Parity.putChecksums(stored.get(2));
        FragmentSources first = sources(2);
        assertNotEquals(right, rebuilt(first));
        first.findBad();
        assertEquals(Set.of(2), first.bad());
        assertEquals(right, rebuilt(sources(2, 2)));
        unresponsive.add(0);
        assertEquals(stored.getFirst(), rebuilt(sources(0, 2)));
    }
}
