package org.keelfs.client.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.WouldBlock;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** What the kernel is told of names, and when it has to ask again. */
final class KernelNamesTest {
    private static final InodeId DIRECTORY = new InodeId(7);
    private static final InodeId OTHER = new InodeId(8);
    private static final Name NAME = Name.of("name");
    private static final Name MOVED = Name.of("moved");
    private static final long TERM_NS = 20_000_000_000L;

    private final List<InodeId> leased = new ArrayList<>(List.of(DIRECTORY, OTHER));
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
    private final Kernel kernel = new Kernel();
    private final KernelNames names =
            new KernelNames(
                    inode -> leased.contains(inode) ? TERM_NS : 0,
                    tasks::add,
                    kernel,
                    MountRecord.NONE);

    private static final class Kernel implements KernelCache {
        private final List<String> expired = new ArrayList<>();
        private boolean lockedByAsker;
        private boolean repeats = true;

        @Override
        public boolean repeatsAfterStale(int thread) {
            return repeats;
        }

        @Override
        public void expireNames(InodeId directory, Collection<Name> names) {
            names.forEach(name -> expired.add(directory.value() + "/" + name));
        }

        @Override
        public boolean isLockedByAsker(InodeId directory) {
            return lockedByAsker;
        }
    }

    private void recall(InodeId directory) {
        leased.remove(directory);
        names.takeBack(directory);
    }

    private static Call call(boolean mayBlock) {
        return new Call(Caller.ROOT, Integer.MAX_VALUE, 0, mayBlock);
    }

    @Test
    void attributesAreGoodAgainWhenTheNamesAreExpired() {
        assertEquals(TERM_NS, names.tell(DIRECTORY, NAME));
        recall(DIRECTORY);
        assertFalse(names.areUsable(DIRECTORY));
        assertThrows(WouldBlock.class, () -> names.awaitExpired(call(false), DIRECTORY));

        tasks.remove().run();

        assertEquals(List.of("7/name"), kernel.expired);
        assertTrue(names.areUsable(DIRECTORY));
        names.awaitExpired(call(false), DIRECTORY);
    }

    @Test
    void aDirectoryThatWasJustTakenAwayIsAskedForEachName() {
        assertTrue(names.tell(DIRECTORY, NAME) > 0);
        recall(DIRECTORY);
        leased.add(DIRECTORY);
        assertEquals(0, names.tell(DIRECTORY, MOVED), "while names are expired");
        tasks.remove().run();
        assertEquals(0, names.tell(DIRECTORY, MOVED), "shortly after");
        assertTrue(names.tell(OTHER, MOVED) > 0);
    }

    @Test
    void withoutALeaseNothingIsToldAndNothingToExpire() {
        leased.clear();
        assertEquals(0, names.tell(DIRECTORY, NAME));
        names.takeBack(DIRECTORY);
        assertTrue(tasks.isEmpty() && names.areUsable(DIRECTORY));
    }

    @Test
    void aNameThatMovesTakesItsTimeAlong() {
        assertTrue(names.tell(DIRECTORY, NAME) > 0);
        leased.remove(OTHER);
        names.move(DIRECTORY, NAME, OTHER, MOVED);
        tasks.remove().run();
        assertEquals(List.of("8/moved"), kernel.expired);
    }

    @Test
    void aRenameIsSentBackOnceForBothDirectories() {
        for (InodeId directory : List.of(DIRECTORY, OTHER)) {
            assertTrue(names.tell(directory, NAME) > 0);
            recall(directory);
        }
        kernel.lockedByAsker = true;
        assertThrows(FsException.class, () -> names.awaitExpired(call(true), DIRECTORY));
        kernel.repeats = false;
        names.awaitExpired(call(true), OTHER);
    }

    /** The other mount may have given the old name to another file before the rename. */
    @Test
    void aNameThatMovesWhileItExpiresIsLookedUpAgain() {
        assertTrue(names.tell(DIRECTORY, NAME) > 0);
        recall(DIRECTORY);
        names.move(DIRECTORY, NAME, OTHER, MOVED);
        var first = tasks.remove();
        var again = tasks.remove();
        first.run();
        tasks.remove().run();
        assertEquals(List.of("7/name", "8/moved"), kernel.expired);
        again.run();
        assertTrue(kernel.expired.size() > 2);
    }

    /** The kernel may have applied the answer to a lookup after the name expired. */
    @Test
    void aNameThatWasToldShortlyBeforeExpiresAgain() {
        assertTrue(names.tell(DIRECTORY, NAME) > 0);
        recall(DIRECTORY);
        tasks.remove().run();
        assertEquals(List.of("7/name"), kernel.expired);
        assertTrue(names.areUsable(DIRECTORY), "nobody waits for the rest");
        tasks.remove().run();
        assertEquals(Collections.nCopies(4, "7/name"), kernel.expired);
    }

    /** The kernel repeats a call after ESTALE only once. */
    @Test
    void aCallWithTheDirectoryLockedIsSentBackOnceHoweverOftenNamesExpire() {
        assertTrue(names.tell(DIRECTORY, NAME) > 0);
        recall(DIRECTORY);
        kernel.lockedByAsker = true;
        var e = assertThrows(FsException.class, () -> names.awaitExpired(call(true), DIRECTORY));
        assertEquals(Errno.ESTALE, e.errno());
        kernel.repeats = false;
        tasks.remove().run();

        assertTrue(names.tell(OTHER, NAME) > 0);
        names.move(OTHER, NAME, DIRECTORY, MOVED);
        assertFalse(names.areUsable(DIRECTORY), "names expire once more");
        names.awaitExpired(call(true), DIRECTORY);
        names.awaitExpired(call(true), DIRECTORY);
    }
}
