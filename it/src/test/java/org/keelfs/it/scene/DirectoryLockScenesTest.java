package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.FileLock.Type;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.OpenDirectory;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** flock(2) on a directory, which each host's kernel grants without asking its mount. */
@Tag(Tags.EXTENDED)
final class DirectoryLockScenesTest {
    private MountShell first;
    private MountShell second;

    private void prepare(Simulation run) {
        first = MountShell.on(run, 1);
        second = MountShell.on(run, 2);
        first.mkdir("db");
        first.append("db/log", "0");
    }

    private static OpenDirectory lock(MountShell shell, Type type) {
        OpenDirectory directory = shell.process().openDirectory(shell.inode("db"));
        directory.lock(type);
        return directory;
    }

    private static void assertRefused(Runnable call) {
        assertEquals(Errno.EIO, assertThrows(FailedCall.class, call::run).errno());
    }

    @Scene("programs=0")
    void theLockAndItsRefusalOutlastRestartsAndCrashes(Simulation run) {
        prepare(run);
        OpenDirectory held = lock(first, Type.EXCLUSIVE);
        first.append("db/log", "1");
        assertEquals("", run.faults().restart(run.cluster().mounts().getFirst()));
        run.faults().crash(run.cluster().mounts().getFirst());
        run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
        VirtualTime.sleep(20 * S);
        try (var _ = lock(second, Type.EXCLUSIVE)) {
            assertRefused(() -> second.mkdir("db/second"));
            first.append("db/log", "2");
            held.close();
            run.faults().crash(run.cluster().mounts().get(1));
            VirtualTime.sleep(5 * S);
            assertRefused(() -> second.mkdir("db/second"));
            MountShell.on(run, 2).mkdir("other job");
        }
        try (var _ = lock(second, Type.EXCLUSIVE)) {
            assertEquals("012", second.text("db/log"));
        }
    }

    @Scene("programs=0")
    void aLockWithoutAnyCallIsNoticedAndSoIsItsEnd(Simulation run) {
        prepare(run);
        try (OpenDirectory idle = lock(first, Type.SHARED);
                OpenDirectory other = lock(second, Type.SHARED)) {
            VirtualTime.sleep(3 * S);
            assertEquals("0", second.text("db/log"));
            other.lock(Type.EXCLUSIVE);
            assertRefused(() -> second.mkdir("db/early"));
            other.lock(Type.UNLOCK);
            second.mkdir("unlocked");
            idle.lock(Type.UNLOCK);
            other.lock(Type.EXCLUSIVE);
            second.mkdir("db/late");
        }
    }

    @Scene("programs=0")
    void aShortLockOnADirectoryThatHasLongBeenOpenIsNoticed(Simulation run) {
        prepare(run);
        try (var _ = lock(first, Type.EXCLUSIVE)) {
            first.mkdir("db/first");
            for (boolean lists : List.of(false, true)) {
                InodeId db = second.inode("db");
                try (OpenDirectory open =
                        lists ? second.process().openAndList(db) : lock(second, Type.UNLOCK)) {
                    for (int i = 0; i < 100; i++) {
                        second.append("beside", "x");
                    }
                    open.lock(Type.EXCLUSIVE);
                    assertRefused(() -> second.mkdir("db/second"));
                }
            }
        }
    }

    @Scene("programs=0")
    void theJobsOfOneHostTakeTurnsAtOnce(Simulation run) {
        prepare(run);
        MountShell neighbour = MountShell.on(run, 1);
        try (OpenDirectory one = lock(first, Type.UNLOCK);
                OpenDirectory two = lock(neighbour, Type.UNLOCK)) {
            for (int i = 0; i < 4; i++) {
                OpenDirectory directory = List.of(one, two).get(i % 2);
                directory.lock(Type.EXCLUSIVE);
                List.of(first, neighbour).get(i % 2).append("db/log", "x");
                try (var _ = lock(second, Type.SHARED)) {
                    assertRefused(() -> second.text("db/log"));
                }
                directory.lock(Type.UNLOCK);
            }
        }
    }

    /** The second job has read the counter before its mount could know of its lock. */
    @Scene("programs=0")
    void aJobDoesNotGoOnWithWhatItReadBesideAnotherHolder(Simulation run) {
        prepare(run);
        try (Descriptor counter = second.open("db/log")) {
            OpenDirectory held = lock(first, Type.EXCLUSIVE);
            first.mkdir("begun");
            try (var _ = lock(second, Type.EXCLUSIVE)) {
                byte[] next = {(byte) (counter.read(0, 1)[0] + 1)};
                try (var _ =
                        new BackgroundLoop(
                                100 * MS,
                                () -> {
                                    if (held.flock() != null) {
                                        VirtualTime.sleep(100 * MS);
                                        first.write("db/log", 0, new byte[] {'1'});
                                        held.close();
                                    }
                                })) {
                    assertRefused(() -> counter.write(0, next, true));
                }
            }
        }
    }

    /** The other host wants the lease of the counter before the second job's first request. */
    @Scene("programs=0")
    void theJobThatHasLockedAndReadFirstWins(Simulation run) {
        prepare(run);
        first.append("log", "0");
        try (Descriptor counter = second.open("log")) {
            try (var _ = lock(second, Type.EXCLUSIVE)) {
                assertEquals("0", first.text("log"));
                counter.write(0, new byte[] {'1'}, true);
            }
            VirtualTime.sleep(2 * S);
            try (var _ = lock(second, Type.EXCLUSIVE)) {
                byte[] next = {(byte) (counter.read(0, 1)[0] + 1)};
                try (var _ = lock(first, Type.EXCLUSIVE)) {
                    assertRefused(() -> first.write("log", 0, next));
                }
                counter.write(0, next, true);
            }
            assertEquals("2", first.text("log"));
        }
    }

    /** Both jobs do some work unless a marker exists. The second sees its absence in the cache. */
    @Scene("programs=0")
    void aJobDoesNotActOnACachedNameThatAnotherHolderHasChanged(Simulation run) {
        prepare(run);
        first.mkdir("elsewhere");
        for (String marker : List.of("db/done", "elsewhere/done")) {
            assertFalse(second.exists(marker));
            try (var _ = lock(second, Type.EXCLUSIVE)) {
                assertFalse(second.exists(marker));
                try (var _ = lock(first, Type.EXCLUSIVE)) {
                    first.mkdir(marker);
                }
                VirtualTime.sleep(100 * MS);
                assertRefused(() -> second.mkdir("db/again"));
            }
        }
    }

    /** The second job locks and reads while another job's lock holds up a lease's return. */
    @Scene("programs=0")
    void everyIncrementThatSucceedsCounts(Simulation run) {
        prepare(run);
        InodeId db = second.inode("db");
        InodeId log = second.inode("db/log");
        var size = new AtomicLong(1);
        Thread late;
        try (var _ = lock(first, Type.EXCLUSIVE);
                OpenDirectory beside = lock(MountShell.on(run, 2), Type.UNLOCK)) {
            assertEquals("0", first.text("db/log"));
            assertEquals("0", second.text("db/log"));
            beside.lock(Type.SHARED);
            late =
                    Thread.startVirtualThread(
                            () -> {
                                VirtualTime.sleep(100 * MS);
                                try (var open = second.process().openDirectory(db)) {
                                    open.lock(Type.EXCLUSIVE);
                                    increment(second, log, size);
                                } catch (FailedCall refused) {
                                    assertEquals(Errno.EIO, refused.errno());
                                }
                            });
            increment(first, log, size);
        }
        VirtualTime.await(Long.MAX_VALUE, () -> !late.isAlive());
        assertEquals(size.get(), first.process().stat(log).size());
    }

    private static void increment(MountShell shell, InodeId file, AtomicLong successes) {
        long size = shell.process().stat(file).size();
        shell.process().setAttributes(file, "count", AttributeChange.ofSize(size + 1, 0));
        successes.incrementAndGet();
    }

    @Scene("programs=0")
    void aWaitingJobDoesNotHoldUpTheHolder(Simulation run) {
        prepare(run);
        try (var _ = lock(first, Type.EXCLUSIVE)) {
            for (int i = 0; i < 3; i++) {
                first.mkdir("db/before" + i);
                assertFalse(second.exists("db/done"));
                try (var _ = lock(second, Type.EXCLUSIVE)) {
                    long beganNs = VirtualTime.now();
                    first.mkdir("db/beside" + i);
                    assertTrue(VirtualTime.now() - beganNs < 500 * MS);
                    assertRefused(() -> second.mkdir("db/second"));
                }
            }
        }
    }

    @Scene("programs=0")
    void aLookupWaitsForTheOtherHolder(Simulation run) {
        prepare(run);
        InodeId db = second.inode("db");
        OpenDirectory held = lock(first, Type.EXCLUSIVE);
        try (OpenDirectory waiting = lock(second, Type.UNLOCK)) {
            first.mkdir("db/half");
            VirtualTime.sleep(100 * MS);
            waiting.lock(Type.EXCLUSIVE);
            var _ =
                    Thread.startVirtualThread(
                            () -> {
                                VirtualTime.sleep(300 * MS);
                                first.mkdir("db/done");
                                held.close();
                            });
            assertNotNull(second.process().lookup(db, Name.of("done")));
            second.mkdir("db/next");
        }
    }

    @Scene("programs=0")
    void aHostThatHasUnlockedStopsNoJob(Simulation run) {
        prepare(run);
        for (int i = 0; i < 2; i++) {
            try (var _ = lock(first, Type.EXCLUSIVE)) {
                first.append("db/log", "1");
            }
            VirtualTime.sleep(100 * MS);
            assertFalse(second.exists("db/mail"));
            try (var _ = lock(second, Type.EXCLUSIVE)) {
                first.mkdir("db/mail");
                second.rename("db/mail", "db/read" + i);
            }
        }
    }

    /** The kernel reports a close(2) after it has returned. */
    @Scene("programs=0")
    void anUnlockThatIsOnItsWayStopsNoJob(Simulation run) {
        prepare(run);
        OpenDirectory held = lock(first, Type.EXCLUSIVE);
        first.append("db/log", "1");
        assertFalse(second.exists("unrelated"));
        try (var _ = lock(second, Type.EXCLUSIVE)) {
            var _ =
                    Thread.startVirtualThread(
                            () -> {
                                VirtualTime.sleep(50 * MS);
                                held.close();
                            });
            MountShell.on(run, 1).mkdir("unrelated");
            second.append("db/log", "2");
        }
    }

    @Scene("programs=0")
    void anUnreachableHolderLosesTheLockAndIsStopped(Simulation run) {
        prepare(run);
        try (var _ = lock(first, Type.EXCLUSIVE)) {
            first.append("db/log", "1");
            try (var _ = run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst())) {
                second.append("db/log", "2");
                try (var _ = lock(second, Type.EXCLUSIVE)) {
                    second.append("db/log", "3");
                }
            }
            VirtualTime.sleep(10 * S);
            assertRefused(() -> first.mkdir("late"));
        }
        VirtualTime.sleep(2 * S);
        first.append("db/log", "4");
        assertEquals("01234", second.text("db/log"));
    }
}
