package org.keelfs.client.restart;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

final class MountRecordTest {
    private LongBuffer memory = LongBuffer.allocate(0);
    private int wordsMax = Integer.MAX_VALUE;

    /** The record as a new process sees it. */
    private MountRecord next() {
        return new MountRecord(
                wordsMin -> {
                    if (wordsMin > wordsMax) {
                        throw new IOException("no space");
                    }
                    if (wordsMin > memory.capacity()) {
                        memory = LongBuffer.wrap(Arrays.copyOf(memory.array(), wordsMin));
                    }
                    return memory;
                });
    }

    private MountRecord taken() throws IOException {
        MountRecord record = next();
        var _ = record.take();
        return record;
    }

    /** The next release reads these words, so they must not change. */
    @Test
    void eachKindKeepsItsLayout() {
        var inode = new InodeId(22);
        List<Fact> facts =
                List.of(
                        new Fact.ServingProcess(21, 22, 23, 24, 25, 26),
                        new Fact.Identity(21, 22),
                        new Fact.Exported(),
                        new Fact.OpenHandle(21, inode, 23, true, 25, 26),
                        new Fact.ListingEnd(21, 22),
                        new Fact.HeldLock(
                                21, 22, new LockOwner(new SessionId(23), LockKind.FLOCK, 25)),
                        new Fact.LostLock(21),
                        new Fact.UnsavedWrite(new InodeId(21), 22, 23, 24),
                        new Fact.QueuedChange(21, inode, 23, 24),
                        new Fact.WriteError(new InodeId(21), Errno.EINVAL, 23, 24, 25, 26),
                        new Fact.KnownJob(21, 22),
                        new Fact.StartedBy(21, 22),
                        new Fact.JobStop(21, 22),
                        new Fact.LostData(21, 22, new InodeId(23)),
                        new Fact.LockedRange(
                                new InodeId(21),
                                new RangeLock(
                                        new LockOwner(new SessionId(22), LockKind.POSIX, 24),
                                        true,
                                        25,
                                        26,
                                        27)),
                        new Fact.StalePages(new InodeId(21)),
                        new Fact.PendingLock(
                                new InodeId(21),
                                new RangeLock(
                                        new LockOwner(new SessionId(22), LockKind.POSIX, 24),
                                        true,
                                        25,
                                        26,
                                        27)),
                        new Fact.RecentLock(new InodeId(21), 22));
        assertEquals(
                Set.of(Fact.class.getPermittedSubclasses()),
                facts.stream().map(Object::getClass).collect(Collectors.toSet()));
        for (int i = 0; i < facts.size(); i++) {
            Fact fact = facts.get(i);
            int count =
                    switch (fact) {
                        case Fact.HeldLock _ -> 5;
                        case Fact.LockedRange _, Fact.PendingLock _ -> 7;
                        default -> fact.getClass().getRecordComponents().length;
                    };
            long[] words = LongStream.rangeClosed(20, 20L + count).toArray();
            words[0] = i + 1L;
            if (fact instanceof Fact.OpenHandle || fact instanceof Fact.HeldLock) {
                words[4] = 1;
            } else if (count == 7) {
                words[3] = 2;
            }
            assertArrayEquals(words, FactCodec.encode(fact));
            assertEquals(fact, FactCodec.decode(words));
        }
    }

    @Test
    void aSuccessorFindsWhatWasAddedAndNotRemoved() throws IOException {
        MountRecord record = taken();
        LongStream.range(0, 5_000).mapToObj(Fact.LostLock::new).forEach(record::add);
        LongStream.range(1, 4_999).mapToObj(Fact.LostLock::new).forEach(record::remove);
        assertEquals(List.of(new Fact.LostLock(0), new Fact.LostLock(4_999)), next().take().all());
    }

    @Test
    void inheritedFactsStayUntilTheSuccessorHasAddedItsOwn() throws IOException {
        taken().add(new Fact.LostLock(1));
        taken().add(new Fact.LostLock(2)); // This process is killed during its takeover.

        MountRecord last = next();
        assertEquals(List.of(new Fact.LostLock(1), new Fact.LostLock(2)), last.take().all());
        last.add(new Fact.LostLock(1));
        last.forgetInherited();
        assertEquals(List.of(new Fact.LostLock(1)), next().take().all());
    }

    @Test
    void aRecordThatCannotGrowIsIncomplete() throws IOException {
        MountRecord record = taken();
        wordsMax = memory.capacity();
        LongStream.range(0, 5_000).mapToObj(Fact.LostLock::new).forEach(record::add);
        assertFalse(record.isComplete());
        assertFalse(next().take().isComplete());
    }
}
