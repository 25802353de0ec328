package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class CheckWaitsTest {
    @Test
    @Timeout(value = 10, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void theEndOfATermEndsTheWaitForATaskThatWasDropped() {
        var dropped = CompletableFuture.runAsync(() -> {}, _ -> {});
        Thread.currentThread().interrupt();
        assertThrows(CancellationException.class, () -> CheckWaits.await(dropped));
        assertTrue(Thread.interrupted(), "the next step has to end too");
    }
}
