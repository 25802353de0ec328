package org.keelfs.client.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/** What the kernel may have of a file when its lease goes. */
final class KernelInvalidationTest {
    private static final InodeId FILE = new InodeId(7);

    private final LeaseEntry entry = new LeaseEntry(new InodeId(2), MountRecord.NONE);
    private final BusyKernel kernel = new BusyKernel();

    /** A mount with a handle of the file that is cached. */
    private static final class OpenFile extends NothingKept {
        @Override
        public boolean mayFillPages(InodeId inode) {
            return true;
        }
    }

    /** Fills a page again while it drops the others. */
    private final class BusyKernel implements KernelCache {
        private int reads;
        private int rounds;
        private boolean page = true;

        /** Notifications that come before the program takes the answer to its LOOKUP. */
        private int before;

        private boolean attributes;

        @Override
        public boolean invalidateData(InodeId inode, long offset, long length) {
            rounds++;
            if (rounds <= before) {
                attributes = rounds == before;
                return false;
            }
            attributes = false;
            page = false;
            if (reads > 0) {
                reads--;
                LeaseUse use = entry.tryUse(LeaseMode.READ, true);
                assertNotNull(use, "the page stays locked, and the recall waits for it");
                page = true;
                use.close();
            }
            return true;
        }

        @Override
        public boolean invalidateAttributes(InodeId inode) {
            return invalidateData(inode, 0, 0);
        }
    }

    private void grant(LeaseMode mode) {
        try (LeaseEntry _ = entry.lock()) {
            assertTrue(entry.holder.onGrant(mode, 1));
        }
    }

    private void recall(LeaseMode keep) {
        try (LeaseEntry _ = entry.lock()) {
            assertTrue(entry.holder.onRecall(1, keep));
        }
        KernelInvalidation.run(
                kernel, new OpenFile(), FILE, entry, entry.holder.returnNumber(), keep);
    }

    @Test
    void pagesGoInOneRoundWhenNobodyReads() {
        grant(LeaseMode.WRITE);
        recall(LeaseMode.NONE);
        assertEquals(1, kernel.rounds);
        assertFalse(kernel.page);
        assertNull(entry.tryUse(LeaseMode.READ, true), "a page can be filled after the last round");
    }

    @Test
    void whatABusyReaderFillsMeanwhileGoesToo() {
        kernel.reads = 200;
        grant(LeaseMode.READ);
        recall(LeaseMode.NONE);
        assertEquals(201, kernel.rounds);
        assertFalse(kernel.page, "a page is left without a lease");
    }

    @ParameterizedTest
    @EnumSource(names = {"NONE", "READ"})
    void attributesInAnAnswerThatNobodyHasTakenYetGoToo(LeaseMode keep) {
        grant(LeaseMode.WRITE);
        assertTrue(entry.tryLetKernelKeep());
        kernel.before = 30;
        recall(keep);
        assertFalse(kernel.attributes, "the program will see old attributes");
    }

    @Test
    void aFileThatTheKernelHasForgottenHoldsNothingUp() {
        grant(LeaseMode.WRITE);
        kernel.before = Integer.MAX_VALUE;
        recall(LeaseMode.NONE);
        assertEquals(1, kernel.rounds);
    }

    /** For example, this mount has removed its only name of a file that others have open. */
    @Test
    void aFileThatWasJustLookedUpAndForgottenHoldsUpNobodyForLong() {
        grant(LeaseMode.WRITE);
        assertTrue(entry.tryLetKernelKeep());
        entry.onForgotten();
        kernel.before = Integer.MAX_VALUE;
        recall(LeaseMode.NONE);
        assertTrue(kernel.rounds < 100, kernel.rounds + " rounds of a millisecond");
    }

    /** The kernel has no pages of these writes, and an invalidation would make it miss a size. */
    @Test
    @Timeout(value = 10, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aBusyWriterGetsOneTimeSliceAndNoInvalidation() {
        grant(LeaseMode.WRITE);
        try (LeaseEntry _ = entry.lock()) {
            entry.noteContended(LeaseGrant.newBuilder().setContended(true).build());
            assertNotNull(entry.tryUse(LeaseMode.WRITE, true));
            assertTrue(entry.onRecall(1, LeaseMode.NONE, null));
            assertNotNull(entry.tryUse(LeaseMode.WRITE, true));
        }
        long beganNs = System.nanoTime();
        entry.awaitEndOfTimeSlice(null);
        assertTrue(System.nanoTime() - beganNs >= 20_000_000);
        KernelInvalidation.run(
                kernel,
                new NothingKept(),
                FILE,
                entry,
                entry.holder.returnNumber(),
                LeaseMode.NONE);
        assertEquals(0, kernel.rounds);
    }
}
