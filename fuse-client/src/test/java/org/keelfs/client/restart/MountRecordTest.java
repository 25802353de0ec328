package org.keelfs.client.restart;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.restart.SharedPages.DirtyPage;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

final class MountRecordTest {
    /** The name "a": its length, and its bytes from the highest of a word on. */
    private static final long A = 0x61L << 56;

    /** The words of one fact of each kind. */
    private static final long[][] LAYOUTS = {
        {1, 21, 22, 23, 24, 25},
        {2, 21, 22},
        {3},
        {4, 21, 22, 23, 1, 25, 26},
        {5, 21, 22},
        {6, 21, 22, 23, 1, 25, 26},
        {7, 21},
        {10, 21, 22, 23, 24, 25, 26, (27L << 32) + 28},
        {11, 21, 22},
        {12, 21, 22},
        {13, 21, 22},
        {14, 21, 22, 23},
        {15, 21, 22, 2, 24, 25, 26, 27},
        {16, 21},
        {17, 21, 22, 2, 24, 25, 26, 27},
        {19, 21, 22, 23, 24, 1, 0},
        {20, 21, 22, 23, 24, 25},
        {21, 0},
        {22, 21, 22, 23},
        {23, 21, 22},
        {24, 21, 22, 23, 24, 25},
        {25, 21},
        {26, 21, 2, 23},
        {27, 21, 22, 23, 1},
        {28, 21, 22, 23, 0},
        {29, 21},
        {30, 21, 22},
        {31, 21, 0},
        {32, 21},
        {33, 21},
        {34, 21, 1, A},
        {35, 21},
        {36, 0},
        {37, 21},
        {38, 21, 22, 23},
        {39, 21, 1, 0},
        {40, 21, 22},
        {41, 21, 22, 23, 24, 25, 26},
        {42, 21},
        {43, 0},
        {44, 0},
        {45, 21},
        {46, 21, 22, 0},
        {47, 21, 22, 2, 1},
    };

    private final PrivateMemory memory = new PrivateMemory();
    private int wordsMax = Integer.MAX_VALUE;

    /** The record as a new process sees it. */
    private MountRecord next() {
        return new MountRecord(
                new SharedMemory() {
                    @Override
                    public LongBuffer words(int wordsMin) throws IOException {
                        if (wordsMin > wordsMax) {
                            throw new IOException("no space");
                        }
                        return memory.words(wordsMin);
                    }

                    @Override
                    public ByteBuffer slab(int index) {
                        return memory.slab(index);
                    }

                    @Override
                    public boolean isFile() {
                        return false;
                    }
                });
    }

    private MountRecord serving() throws IOException {
        MountRecord record = next();
        var _ = record.take();
        record.forgetInherited();
        return record;
    }

    /** What a successor would find if the process were killed now. */
    private Set<Fact> afterKill() {
        try {
            var copy = new MountRecord(new PrivateMemory());
            copy.load(memory.words(0).array().clone());
            return new HashSet<>(copy.take().all());
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static Stream<Class<?>> kinds(Class<?> type) {
        return type.isSealed()
                ? Arrays.stream(type.getPermittedSubclasses()).flatMap(MountRecordTest::kinds)
                : Stream.of(type);
    }

    /** The next release reads these words, so they must not change. */
    @Test
    void eachKindKeepsItsLayout() {
        List<Fact> facts = Arrays.stream(LAYOUTS).flatMap(FactCodec::decode).toList();
        assertEquals(
                kinds(Fact.class).collect(Collectors.toSet()),
                facts.stream().map(Object::getClass).collect(Collectors.toSet()));
        for (int i = 0; i < LAYOUTS.length; i++) {
            assertArrayEquals(LAYOUTS[i], FactCodec.encode(facts.get(i)));
            List<Long> shown =
                    Arrays.stream(facts.get(i).toString().split("\\D+"))
                            .filter(number -> number.matches("2\\d"))
                            .map(Long::valueOf)
                            .toList();
            assertEquals(shown.stream().sorted().toList(), shown, "the order of the components");
        }
    }

    @Test
    void aSuccessorFindsWhatWasAddedAndNotRemoved() throws IOException {
        MountRecord record = serving();
        LongStream.range(0, 5_000).mapToObj(Fact.LostLock::new).forEach(record::add);
        LongStream.range(1, 4_999).mapToObj(Fact.LostLock::new).forEach(record::remove);
        assertEquals(Set.of(new Fact.LostLock(0), new Fact.LostLock(4_999)), afterKill());
    }

    @Test
    void aSuccessorFindsAllOfAChangeOrNothing() throws IOException {
        MountRecord record = serving();
        var old = new Fact.ToldName(InodeId.ROOT, Name.of("o".repeat(255)));
        var next = new Fact.ToldName(InodeId.ROOT, Name.of("n".repeat(200)));
        record.add(old);
        record.change(
                () -> {
                    record.remove(old);
                    assertEquals(Set.of(old), afterKill());
                    record.add(next);
                    record.add(new Fact.LostLock(1));
                    assertEquals(Set.of(old), afterKill());
                });
        assertEquals(Set.of(next, new Fact.LostLock(1)), afterKill());
    }

    @Test
    void inheritedFactsStayUntilTheSuccessorHasAddedItsOwn() throws IOException {
        serving().add(new Fact.LostLock(1));
        MountRecord killed = next();
        var _ = killed.take();
        killed.add(new Fact.LostLock(2));

        MountRecord last = next();
        assertEquals(List.of(new Fact.LostLock(1)), last.take().all());
        last.add(new Fact.LostLock(3));
        last.forgetInherited();
        assertEquals(Set.of(new Fact.LostLock(3)), afterKill());
    }

    @Test
    void aRecordThatCannotGrowIsRefused() throws IOException {
        MountRecord record = serving();
        wordsMax = Slots.FIRST_WORDS;
        LongStream.range(0, 5_000).mapToObj(Fact.LostLock::new).forEach(record::add);
        assertFalse(record.isComplete());
        assertEquals(Errno.ENOSPC, assertThrows(FsException.class, next()::take).errno());
    }

    @Test
    void aSuccessorFindsThePagesThatWereNotStored() throws IOException {
        SharedPages pages = serving().pages();
        var kept = new DirtyPage(300, new InodeId(7), 8);
        var stored = new DirtyPage(2, new InodeId(7), 9);
        var bytes = new byte[SharedPages.PAGE_BYTES];
        Arrays.fill(bytes, (byte) 5);
        pages.write(kept, bytes);
        pages.write(stored, bytes);
        pages.discard(stored);

        SharedPages found = next().pages();
        assertEquals(List.of(kept), found.dirty());
        assertArrayEquals(bytes, found.read(kept));
        assertNull(found.read(stored));
    }

    @Test
    void aResentRequestFindsItsStepsUntilItHasAReply() throws IOException {
        var receipts = new Receipts(serving());
        Fact.Written step = new Fact.Written(7, 100, 10);
        Set<Fact> found = new HashSet<>();
        var _ =
                receipts.serve(
                        7,
                        () -> {
                            Receipt.current().add(_ -> step);
                            return found.addAll(afterKill());
                        });
        assertEquals(Set.of(step), found);
        assertEquals(Set.of(), afterKill());

        var successor = new Receipts(serving());
        successor.inherit(new MountRecord.Facts(List.copyOf(found)));
        var _ =
                successor.serve(
                        7,
                        () -> {
                            assertEquals(
                                    List.of(step), Receipt.current().earlier(Fact.Written.class));
                            return true;
                        });
        assertFalse(successor.awaitsRequests());
    }
}
