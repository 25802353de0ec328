package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.heal.SwapFragmentTransaction;
import org.keelfs.metadata.layout.rules.FragmentSwap;
import org.keelfs.metadata.layout.rules.FragmentSwaps;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;

/** The census counts fragments, and follows a swap. */
class PackCensusTest {

    private static final int PACKS = 600;

    private static final byte[] HASH = {1};
    private static final List<NodeId> NODES =
            IntStream.rangeClosed(1, 4).mapToObj(NodeId::new).toList();

    @TempDir Path scratch;
    private final List<Throwable> fatal = new ArrayList<>();
    private final NodeTable nodes =
            new NodeTable(
                    NODES.stream()
                            .map(node -> NodeRows.of(node.value(), "node" + node.value()))
                            .toList(),
                    1,
                    Clock.SYSTEM.nanoTime());
    private LocalLog log;

    @BeforeEach
    void fill() {
        log = LocalLog.open(scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add);
        var form = new PackForm(ErasureCode.XOR, 2, 0, new byte[0], new byte[0]);
        var _ =
                log.submit(
                                tables -> {
                                    for (int pack = 1; pack <= PACKS; pack++) {
                                        long id = pack * 10L;
                                        var fragments =
                                                NODES.subList(0, 3).stream()
                                                        .map(
                                                                node ->
                                                                        new Fragment(
                                                                                new ChunkId(
                                                                                        id
                                                                                                + node
                                                                                                        .value()),
                                                                                node,
                                                                                1,
                                                                                HASH))
                                                        .toList();
                                        tables.packs()
                                                .putPack(
                                                        new PackRow(
                                                                id, 1, 1, 3, form, fragments, 1));
                                    }
                                    return PACKS;
                                })
                        .join();
    }

    @AfterEach
    void close() {
        log.close();
        assertEquals(List.of(), fatal);
    }

    private PackCensus count() {
        var census =
                new ReplicaCensus(
                        new ServiceContext(log, Runnable::run, Clock.SYSTEM), nodes, Runnable::run);
        census.tick();
        assertTrue(census.isComplete());
        return census.packs();
    }

    @Test
    void aBadFragmentDoesNotCountTowardsK() {
        nodes.badFragments().add(new ChunkId(12));
        PackCensus packs = count();
        assertEquals(PACKS, packs.heldBy(NODES.get(1)));
        assertEquals(1, packs.unreadableWithout(NODES.getFirst(), Set.copyOf(NODES)));
        assertEquals(0, packs.unreadableWithout(NODES.get(1), Set.copyOf(NODES)));
        assertEquals(PACKS, packs.unreadableWithout(NODES.getFirst(), Set.of(NODES.get(2))));
        assertEquals(0, packs.unreadableWithout(NODES.getLast(), Set.of()));
    }

    private void swap(NodeId target, byte[] hash) {
        var swap =
                new FragmentSwap(
                        10,
                        0,
                        new ChunkId(11),
                        new Fragment(new ChunkId(9), target, 2, new byte[0]));
        var _ = log.submit(new SwapFragmentTransaction(new FragmentSwaps(), swap, hash)).join();
    }

    private Errno refusal(NodeId target, byte[] hash) {
        return ((FsException)
                        assertThrows(CompletionException.class, () -> swap(target, hash))
                                .getCause())
                .errno();
    }

    @Test
    void theOldFragmentGoesOnlyForOneWithItsHash() {
        assertEquals(Errno.EIO, refusal(NODES.getLast(), new byte[] {2}));
        assertEquals(Errno.ESTALE, refusal(NODES.get(1), HASH));
        assertNull(log.read(tables -> tables.garbage(new ChunkId(11))));
        swap(NODES.getLast(), HASH);
        assertNotNull(log.read(tables -> tables.garbage(new ChunkId(11))));
        assertEquals(Errno.ESTALE, refusal(NODES.getLast(), HASH));
        assertEquals(1, count().heldBy(NODES.getLast()));
    }
}
