package org.keelfs.node.store;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The log is written while a sync runs. */
@Timeout(60)
final class OverlappedCommitTest {
    /** Holds three large records. */
    private static final int SEGMENT_BYTES = 256 << 10;

    private final MemoryFiles files = new MemoryFiles();
    private final Semaphore gate = new Semaphore(0);
    private final Set<Integer> answered = ConcurrentHashMap.newKeySet();

    private interface Scene {
        void play(TestLog log) throws Exception;
    }

    /** Plays a scene that begins while the sync of record 0 is held. */
    private void duringFirstSync(Scene scene) throws Exception {
        files.syncGate = gate;
        try (var log = new TestLog(files, SEGMENT_BYTES)) {
            try {
                send(log, 0);
                until(() -> files.syncsBegun.get() == 1);
                scene.play(log);
            } finally {
                gate.release(1_000);
            }
        }
    }

    private long send(TestLog log, int number) {
        long position = log.appendLarge(number);
        log.commit.onDurable(position, () -> answered.add(number));
        return position;
    }

    private void sendAndAwaitWrite(TestLog log, int number) {
        long position = send(log, number);
        until(
                () ->
                        files.bytes(Segment.name(LogPosition.segment(position))).length
                                >= LogPosition.offset(position));
    }

    private static void until(Callable<Boolean> condition) {
        await().pollInterval(Duration.ofMillis(1)).until(condition);
    }

    @Test
    void aSyncDoesNotAnswerARecordThatWasWrittenDuringIt() throws Exception {
        duringFirstSync(
                log -> {
                    sendAndAwaitWrite(log, 1);
                    // Writes run one after another, so the write of record 1 has ended after this.
                    sendAndAwaitWrite(log, 2);
                    assertEquals(Set.of(), answered);
                    gate.release();
                    until(() -> files.syncsBegun.get() == 2 || answered.size() > 1);
                    assertEquals(Set.of(0), answered);
                    gate.release(2);
                    until(() -> answered.size() == 3);
                    assertEquals(0, log.commit.inFlightBytes());
                });
    }

    @Test
    void aRecordThatIsWrittenDuringASyncDoesNotProveIt() throws Exception {
        duringFirstSync(
                log -> {
                    sendAndAwaitWrite(log, 1);
                    var torn = files.copy();
                    byte[] bytes = torn.bytes(Segment.name(1));
                    bytes[RecordCodec.SEGMENT_HEADER_BYTES] = 0;
                    torn.put(Segment.name(1), bytes);
                    var replayed = new ArrayList<LogRecord>();
                    assertFalse(TestLog.recover(torn, replayed).damaged());
                    assertEquals(List.of(), replayed);
                });
    }

    @Test
    void aSegmentIsCreatedDuringTheLastSyncOfTheOneBeforeAndWrittenAfterIt() throws Exception {
        duringFirstSync(
                log -> {
                    sendAndAwaitWrite(log, 1);
                    sendAndAwaitWrite(log, 2);
                    assertEquals(2, LogPosition.segment(send(log, 3)));
                    until(() -> files.hasDurableName(Segment.name(2)));
                    gate.release();
                    until(() -> files.syncsBegun.get() == 2);
                    assertEquals(0, files.bytes(Segment.name(2)).length);
                    // The header of the segment needs no sync of its own.
                    gate.release(2);
                    until(() -> answered.size() == 4);
                });
    }

    @Test
    void aSegmentWithATornHeaderIsDeletedWithItsRecords() throws Exception {
        duringFirstSync(
                log -> {
                    var torn = files.copy();
                    byte[] bytes = torn.bytes(Segment.name(1));
                    bytes[0] = 0;
                    torn.put(Segment.name(1), bytes);
                    assertFalse(TestLog.recover(torn, new ArrayList<>()).damaged());
                    assertEquals(List.of(), torn.list());
                });
    }

    @Test
    void aWriteThatFailsDuringASyncEndsAllAnswers() throws Exception {
        duringFirstSync(
                log -> {
                    files.writeBudget = 0;
                    long _ = log.appendLarge(1);
                    until(() -> log.failure.get() != null);
                });
        assertEquals(Set.of(), answered);
    }

    @Test
    void aPowerCutAmongOverlappingWritesLosesNothingThatWasAnswered() throws Exception {
        for (int seed = 0; seed < 60; seed++) {
            var random = new Random(seed);
            var disk = new MemoryFiles();
            disk.syncMs = seed % 2;
            var durable = new AtomicInteger();
            MemoryFiles left;
            try (var log = new TestLog(disk, SEGMENT_BYTES)) {
                var positions = new ArrayList<Long>();
                for (int i = 0; i < 16; i++) {
                    int count = i + 1;
                    positions.add(random.nextInt(3) == 0 ? log.append(i) : log.appendLarge(i));
                    log.commit.onDurable(
                            positions.getLast(), () -> durable.accumulateAndGet(count, Math::max));
                }
                log.commit.awaitDurable(positions.get(random.nextInt(positions.size())));
                left = disk.crash(random);
            }
            var replayed = new ArrayList<LogRecord>();
            var outcome = TestLog.recover(left, replayed);
            assertFalse(outcome.damaged(), "seed " + seed);
            assertEquals(List.of(), outcome.badSectors(), "seed " + seed);
            assertTrue(replayed.size() >= durable.get(), "seed " + seed);
            for (int i = 0; i < replayed.size(); i++) {
                assertEquals(i, replayed.get(i).chunk(), "seed " + seed);
            }
        }
    }
}
