package org.keelfs.client.kernel;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.TransferProgress;
import org.keelfs.client.api.Call;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;

/** stat(2) beside a truncation. SeveralMountsTest shows the same with a real kernel. */
class TruncateBarrierTest {
    private static final InodeId FILE = new InodeId(7);
    private static final Call TRUNCATING = new Call(Caller.ROOT, 1, 0, true);
    private static final Call LOOKING = new Call(Caller.ROOT, 2, 0, true);

    private final TruncateBarrier truncationCount =
            new TruncateBarrier(new Deadlines(10, TransferProgress.NONE));

    @Test
    void othersWaitUntilTheProgramHasItsAnswerEvenIfThatIsAnError() {
        assertThrows(
                FsException.class,
                () ->
                        truncationCount.run(
                                TRUNCATING,
                                FILE,
                                () -> {
                                    var late =
                                            assertThrows(
                                                    FsException.class,
                                                    () -> truncationCount.await(LOOKING, FILE));
                                    assertEquals(Errno.EIO, late.errno());
                                    assertFalse(truncationCount.await(LOOKING, new InodeId(8)));
                                    throw new FsException(Errno.EPERM);
                                }));
        await().ignoreExceptions().until(() -> !truncationCount.await(LOOKING, FILE));
    }

    @Test
    void aTruncationThatTheKernelNeverAppliesDelaysOnlyOneRead() {
        var pages = new KernelPages();
        pages.onTruncation(() -> false);
        assertTrue(TruncateBarrier.awaitKernelSize(LOOKING, pages));
        assertFalse(TruncateBarrier.awaitKernelSize(LOOKING, pages));
    }

    @Test
    void aCallerWithoutAProcessIdEndsNoTruncation() {
        var unknown = new Call(Caller.ROOT, 0, 0, true);
        var late =
                assertThrows(
                        FsException.class,
                        () ->
                                truncationCount.run(
                                        unknown,
                                        FILE,
                                        () -> {
                                            boolean _ = truncationCount.await(unknown, FILE);
                                            throw new FsException(Errno.EPERM);
                                        }));
        assertEquals(Errno.EIO, late.errno());
    }
}
