package org.keelfs.client.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;

/** Who may use a file that has no name any more. */
final class LatestLookupsTest {
    private static final InodeId FILE = new InodeId(7);
    private static final InodeId OTHER = new InodeId(8);
    private static final Call ONE = new Call(Caller.ROOT, 1, 0, true);
    private static final Call TWO = new Call(Caller.ROOT, 2, 0, true);

    private final LatestLookups lookups = new LatestLookups(KernelCache.NONE);

    private static void assertStale(Executable check) {
        assertEquals(Errno.ESTALE, assertThrows(FsException.class, check).errno());
    }

    @Test
    void whoHasJustFoundTheFileGetsIt() {
        lookups.onFound(ONE, FILE);
        lookups.onAttributes(ONE, FILE, true);
        lookups.onOpen(ONE, FILE, true);
        lookups.onFound(ONE, FILE);
        lookups.onOpen(ONE, FILE, true);
    }

    @Test
    void theLookupOfAnotherThreadChangesNothing() {
        lookups.onFound(ONE, FILE);
        lookups.onFound(new Call(Caller.ROOT, 1 + 4096, 0, true), OTHER);
        lookups.onOpen(ONE, FILE, true);
    }

    @Test
    void whoComesByAnOldNameLooksAgain() {
        assertStale(() -> lookups.onOpen(ONE, FILE, true));
        lookups.onFound(ONE, FILE);
        assertStale(() -> lookups.onAttributes(TWO, FILE, true));
        lookups.onFound(ONE, OTHER);
        assertStale(() -> lookups.onAttributes(ONE, FILE, true));
        assertStale(() -> lookups.onOpen(ONE, FILE, true));
    }

    @Test
    void aFileWithANameIsForAllAndEndsTheLookup() {
        lookups.onFound(ONE, FILE);
        lookups.onOpen(ONE, FILE, false);
        lookups.onAttributes(TWO, FILE, false);
        assertStale(() -> lookups.onOpen(ONE, FILE, true));
    }

    /** The kernel looks the name up for each call, or uses an old one. */
    @Test
    void aLookupIsGoodForOneCall() {
        lookups.onFound(ONE, FILE);
        lookups.onAttributes(ONE, FILE, true);
        assertStale(() -> lookups.onAttributes(ONE, FILE, true));
        lookups.onFound(ONE, FILE);
        lookups.onOpen(ONE, FILE, true);
        assertStale(() -> lookups.onOpen(ONE, FILE, true));
    }
}
