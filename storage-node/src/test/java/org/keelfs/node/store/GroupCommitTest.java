package org.keelfs.node.store;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Which thread commits. */
final class GroupCommitTest {
    private static final int TRIES = 2_000;

    @Test
    void aCallerThatIsAloneCommitsItselfWhenTheDiskIsQuick() throws Exception {
        var files = new MemoryFiles();
        files.syncsAtOnce = true;
        try (var log = new TestLog(files)) {
            int own = 0;
            for (int i = 0; i < TRIES && own < 100; i++) {
                own += Thread.currentThread().equals(committerOf(log, i)) ? 1 : 0;
            }
            assertEquals(100, own, "commits on this thread");
        }
    }

    @Test
    void theCommitterSyncsASlowDisk() throws Exception {
        var files = new MemoryFiles();
        files.syncMs = 1;
        try (var log = new TestLog(files)) {
            for (int i = 0; i < 20; i++) {
                assertEquals("store-committer", committerOf(log, i).getName());
            }
        }
    }

    /** The log gets its mark although the committer did not commit. */
    @Test
    void aQuietLogIsMarkedOnce() throws Exception {
        var files = new MemoryFiles();
        try (var log = new TestLog(files)) {
            long last = 0;
            for (int i = 0; i < TRIES; i++) {
                last = log.append(i);
                log.commit.onDurable(last, () -> {});
            }
            long unmarked = last;
            await().until(() -> log.commit.appendedPosition() > unmarked);
            long marked = log.commit.appendedPosition();
            await().during(Duration.ofMillis(50))
                    .until(() -> log.commit.appendedPosition() == marked);
        }
    }

    private static Thread committerOf(TestLog log, int number) {
        var thread = new CompletableFuture<Thread>();
        long position = log.append(number);
        log.commit.onDurable(position, () -> thread.complete(Thread.currentThread()));
        return thread.join();
    }
}
