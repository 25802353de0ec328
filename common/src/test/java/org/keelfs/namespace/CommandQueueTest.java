package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;

/** What commands that replace files wait for. */
class CommandQueueTest {
    private final CommandQueue<String> queue = new CommandQueue<>();

    /** A rename that waits for the bytes of one file and takes the last name of another. */
    private void replace(InodeId by, @Nullable InodeId victim) {
        Attributes left =
                victim == null
                        ? null
                        : new Attributes(
                                victim, FileType.REGULAR, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1);
        var outcome = new CommandOutcome(null, left, null, null, null, 1, null);
        long _ = queue.add("rename", outcome, List.of(by), null, by, 100, 0);
    }

    @Test
    void aFileThatIsReplacedInTheSameBatchIsNotWaitedFor() {
        replace(new InodeId(2), null);
        replace(new InodeId(3), new InodeId(2));
        replace(new InodeId(4), new InodeId(3));
        queue.want(3);
        assertEquals(Set.of(new InodeId(4)), Objects.requireNonNull(queue.next(0)).flushes());
    }

    /** Another mount that wants the directory waits for all of them. */
    @Test
    void programsWaitWhenManyFilesAreWaitedFor() {
        for (int i = 1; i < CommandQueue.FILES_MAX; i++) {
            replace(new InodeId(i), null);
        }
        assertFalse(queue.isFull());
        replace(new InodeId(CommandQueue.FILES_MAX), null);
        assertTrue(queue.isFull());
        queue.want(queue.lastNumber());
        queue.onAnswered(Objects.requireNonNull(queue.next(0)));
        assertFalse(queue.isFull());
        queue.invariants();
    }

    private long truncate(InodeId file) {
        var outcome = new CommandOutcome(null, null, null, null, null, 0, null);
        return queue.add("truncate", outcome, List.of(file), file, null, 100, 0);
    }

    /**
     * The bytes of the renamed file may wait for one LAYOUT together with those of the truncated
     * one.
     */
    @Test
    void aTruncationLeavesBeforeAnyBytesAreWaitedFor() {
        long _ = truncate(new InodeId(2));
        replace(new InodeId(3), null);
        queue.want(2);
        assertEquals(Set.of(), Objects.requireNonNull(queue.next(0)).flushes());
    }

    @Test
    void layoutsWaitForTheLastTruncation() {
        var file = new InodeId(2);
        queue.want(truncate(file));
        var first = Objects.requireNonNull(queue.next(0));
        long second = truncate(file);
        queue.onAnswered(first);
        assertEquals(second, queue.lastTruncation(file));
    }
}
