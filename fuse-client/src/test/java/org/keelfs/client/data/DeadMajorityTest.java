package org.keelfs.client.data;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.client.quorum.MemoryNode.Mood;
import org.keelfs.model.InodeId;

/**
 * Two of three nodes are gone: whatever needs a quorum waits to its deadline and ends with EIO, and
 * the same call works when one of them is back.
 */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class DeadMajorityTest {
    private static final InodeId FILE = new InodeId(7);
    private static final int SIZE = 3_000_000;

    /** For calls that must fail. */
    private static final long TIMEOUT_MS = 1_200;

    /** For calls that must succeed. */
    private static final long LONG_TIMEOUT_MS = 30_000;

    /** Beyond the deadline: who waits is a second more patient than the rounds it waits for. */
    private static final long GRACE_MS = 1_000 + 1_500;

    /** Calls of the data path that cannot be answered without the nodes. */
    enum Call {
        READ {
            @Override
            void run(BufferedFileData data) {
                assertTrue(data.read(FILE, 1_000_000, ByteBuffer.allocate(100_000), true));
            }
        },
        WRITE_IN_PART {
            @Override
            void run(BufferedFileData data) {
                assertTrue(data.write(FILE, 5_000, ByteBuffer.allocate(10), SIZE, true));
            }
        },
        WRITE_INTO_A_FULL_BUFFER {
            @Override
            void run(BufferedFileData data) {
                // The buffer holds four.
                for (int i = 0; i < 6; i++) {
                    var piece = ByteBuffer.allocate(1 << 20);
                    assertTrue(data.write(FILE, (long) i << 20, piece, SIZE, true));
                }
            }
        },
        FLUSH {
            @Override
            void run(BufferedFileData data) {
                assertTrue(data.write(FILE, 0, ByteBuffer.allocate(1 << 20), SIZE, true));
                data.flush(FILE);
            }
        },
        FLUSH_OF_A_NEW_CHUNK {
            @Override
            void run(BufferedFileData data) {
                long at = 16L << 20;
                assertTrue(data.write(FILE, at, ByteBuffer.allocate(2 << 20), SIZE, true));
                data.flush(FILE);
            }
        },
        TRUNCATE {
            @Override
            void run(BufferedFileData data) {
                data.truncate(FILE, SIZE, 2_000_001);
                data.trim(FILE, 2_000_001, SIZE);
            }
        },
        PUNCH {
            @Override
            void run(BufferedFileData data) {
                data.punch(FILE, 1_001, 2_000_001);
            }
        },
        TRIM {
            @Override
            void run(BufferedFileData data) {
                data.trim(FILE, 2_097_152, SIZE);
            }
        },
        SEEK {
            @Override
            void run(BufferedFileData data) {
                assertEquals(0, data.seek(FILE, 0, SIZE, true));
            }
        };

        abstract void run(BufferedFileData data);
    }

    private final MemoryCluster cluster = new MemoryCluster(3);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);
    private BufferedFileData data;

    @BeforeEach
    void writeAFileAndComeAnew() {
        byte[] bytes = new byte[SIZE];
        new Random(5).nextBytes(bytes);
        data = mounts.mount(5_000, LONG_TIMEOUT_MS);
        assertTrue(data.write(FILE, 0, ByteBuffer.wrap(bytes), 0, true));
        data.flush(FILE);
        mounts.unmountAll();
        data = mounts.mount(5_000, LONG_TIMEOUT_MS);
    }

    private void useShortTimeout() {
        mounts.unmountAll();
        data = mounts.mount(5_000, TIMEOUT_MS);
    }

    /** A busy host may use up the short timeout. Only such a failure gets a second attempt. */
    private static void succeeds(Runnable call) {
        long start = System.nanoTime();
        try {
            call.run();
        } catch (FsException e) {
            if (TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start) < TIMEOUT_MS) {
                throw e;
            }
            call.run();
        }
    }

    private void endsWithEio(Call call, Mood mood) {
        useShortTimeout();
        cluster.nodes.get(0).mood = mood;
        cluster.nodes.get(2).mood = mood;
        long start = System.nanoTime();
        var e = assertThrows(FsException.class, () -> call.run(data));
        var took = Duration.ofNanos(System.nanoTime() - start);
        assertEquals(Errno.EIO, e.errno(), e::toString);
        assertTrue(took.toMillis() >= TIMEOUT_MS, took + ": " + e);
        assertTrue(took.toMillis() < TIMEOUT_MS + GRACE_MS, took + ": " + e);
        cluster.nodes.get(0).mood = Mood.WELL;
        succeeds(() -> call.run(data));
        succeeds(() -> data.flush(FILE));
        assertFalse(data.isInDoubt(FILE));
    }

    /** One after the other, while no program used the file. The mount learns it from the server. */
    @Test
    void aMountFindsTheNodesThatHaveReplacedAllOthers() {
        byte[] before = new byte[1 << 20];
        Arrays.fill(before, (byte) 1);
        assertTrue(data.write(FILE, 0, ByteBuffer.wrap(before), SIZE, true));
        data.flush(FILE);
        cluster.replaceNodes();
        byte[] after = new byte[1 << 20];
        Arrays.fill(after, (byte) 2);
        assertTrue(data.write(FILE, 0, ByteBuffer.wrap(after), SIZE, true));
        data.flush(FILE);
        assertFalse(data.isInDoubt(FILE));
    }

    /** A program has not used the file for longer than a capability lives. */
    @Test
    void anEpochThatHasPassedIsNoticedWithoutAGoodCapability() throws Exception {
        cluster.capabilityMs = 200;
        assertTrue(data.write(FILE, 0, ByteBuffer.allocate(1 << 20), SIZE, true));
        data.flush(FILE);
        cluster.timer.schedule(() -> {}, 300, TimeUnit.MILLISECONDS).get(); // it expires
        cluster.capabilityMs = 60_000;
        cluster.newEpochs();
        // The nodes refuse the write before the server has answered.
        var answer = new CompletableFuture<Boolean>();
        cluster.leaseGranted = answer;
        var _ = cluster.timer.schedule(() -> answer.complete(true), 200, TimeUnit.MILLISECONDS);
        assertTrue(data.write(FILE, 0, ByteBuffer.allocate(1 << 20), SIZE, true));
        data.flush(FILE);
        assertFalse(data.isInDoubt(FILE));
    }

    @Test
    void noNodeRefusesAProgramThatHadALongPause() throws Exception {
        cluster.capabilityMs = 200;
        assertTrue(data.write(FILE, 0, ByteBuffer.allocate(5_000), SIZE, true));
        data.flush(FILE);
        cluster.timer.schedule(() -> {}, 300, TimeUnit.MILLISECONDS).get(); // it expires
        cluster.capabilityMs = 60_000;
        var answer = new CompletableFuture<Boolean>();
        cluster.leaseGranted = answer;
        // On a busy host the first write outlasts its capability.
        long before = refusals();
        var _ = cluster.timer.schedule(() -> answer.complete(true), 50, TimeUnit.MILLISECONDS);
        assertTrue(data.write(FILE, 0, ByteBuffer.allocate(5_000), SIZE, true));
        data.flush(FILE);
        assertEquals(before, refusals());
    }

    private long refusals() {
        return cluster.nodes.stream().mapToLong(node -> node.refused.get()).sum();
    }

    @ParameterizedTest
    @EnumSource(Call.class)
    @Tag("extended")
    void silentNodes(Call call) {
        endsWithEio(call, Mood.SILENT);
    }

    @ParameterizedTest
    @EnumSource(Call.class)
    @Tag("extended")
    void deadNodes(Call call) {
        endsWithEio(call, Mood.DOWN);
    }

    @ParameterizedTest
    @EnumSource(Call.class)
    void whoWaitsIsAnsweredWhenANodeReturns(Call call) {
        cluster.nodes.get(0).mood = Mood.DOWN;
        cluster.nodes.get(2).mood = Mood.SILENT;
        var _ =
                cluster.timer.schedule(
                        () -> cluster.nodes.get(0).mood = Mood.WELL,
                        TIMEOUT_MS / 4,
                        TimeUnit.MILLISECONDS);
        call.run(data);
        data.flush(FILE);
        assertFalse(data.isInDoubt(FILE));
    }

    @Test
    void underAValidLeaseOneReplicaIsEnoughForARead() {
        useShortTimeout();
        var other = new InodeId(8);
        byte[] bytes = TestMounts.random(1, 100_000);
        cluster.nodes.get(0).mood = Mood.DOWN;
        assertTrue(data.write(other, 0, ByteBuffer.wrap(bytes), 0, true));
        data.flush(other);
        data.forgetClean(other);
        cluster.nodes.get(2).mood = Mood.DOWN;
        var target = ByteBuffer.allocate(bytes.length);
        assertTrue(data.read(other, 0, target, true));
        assertArrayEquals(bytes, target.array());
        data.forgetClean(other);
        cluster.nodes.get(1).mood = Mood.DOWN;
        var e = assertThrows(FsException.class, () -> data.read(other, 0, target.clear(), true));
        assertEquals(Errno.EIO, e.errno());
    }
}
