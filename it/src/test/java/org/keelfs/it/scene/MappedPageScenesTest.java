package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.api.FileLock.Type.EXCLUSIVE;
import static org.keelfs.client.api.FileLock.Type.SHARED;
import static org.keelfs.client.api.FileLock.Type.UNLOCK;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.host.VirtualTime.US;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;

/**
 * Host A stores into a mapped file, and is then cut off while host B goes on. The locks are those
 * of SQLite's WAL index: each user keeps one byte shared, and a writer locks another one.
 */
@Tag(Tags.EXTENDED)
final class MappedPageScenesTest {
    private static final String INDEX = "index";
    private static final long WRITER_BYTE = 120;
    private static final long USERS_BYTE = 128;

    private MountShell a;
    private MountShell b;

    @Scene("programs=0")
    void aSnapshotHasAStoreIntoAWrittenPage(Simulation run) {
        try (Descriptor file = create(run)) {
            file.storeIntoCached(0, page('a'));
            run.cluster().require("snapshot create now");
            assertEquals('a', b.read(".snapshots/now/" + INDEX)[0]);
        }
    }

    /** The mount has forgotten the file since it filled the page, but the kernel has not. */
    @Scene("programs=0")
    void aSnapshotHasAStoreIntoAPageOfAnEarlierReader(Simulation run) {
        create(run).close();
        b.read(INDEX);
        a.read(INDEX);
        VirtualTime.sleep(5 * S);
        try (Descriptor file = a.open(INDEX)) {
            file.storeIntoCached(0, page('a'));
            run.cluster().require("snapshot create now");
            assertEquals('a', b.read(".snapshots/now/" + INDEX)[0]);
        }
    }

    @Scene("programs=0")
    void aStaleWrittenPageDoesNotReplaceSyncedData(Simulation run) {
        try (Descriptor file = create(run)) {
            file.storeIntoCached(0, page('a'));
            try (var _ = cutOff(run)) {
                b.write(INDEX, 0, page('b'));
            }
            VirtualTime.sleep(2 * S);
            assertEquals(
                    Errno.EIO, assertThrows(FailedCall.class, () -> file.fsync(false)).errno());
        }
        assertEquals('b', b.read(INDEX)[0]);
    }

    @Scene("programs=0")
    void busyMappersDoNotUndoTheWritesOfAnotherHost(Simulation run) {
        int pages = 16;
        try (Descriptor file = create(run)) {
            file.truncate((long) pages * PAGE_BYTES);
            var next = new AtomicInteger();
            Runnable store =
                    () ->
                            file.store(
                                    (long) (next.getAndIncrement() % pages) * PAGE_BYTES,
                                    page -> page[0] = 'a');
            try (var _ = new BackgroundLoop(10 * US, store);
                    var _ = new BackgroundLoop(10 * US, store)) {
                for (int i = 0; i < pages; i++) {
                    b.write(INDEX, (long) i * PAGE_BYTES + 1, new byte[] {'b'});
                }
            }
            file.fsync(false);
        }
        byte[] all = b.read(INDEX);
        for (int i = 0; i < pages; i++) {
            assertEquals('b', all[i * PAGE_BYTES + 1], "page " + i);
        }
    }

    /** The lease expires during the outage, and its recall arrives before the next renewal. */
    @Scene("programs=0")
    void aFaultUnderAnExpiredLeaseDoesNotHoldUpItsRecall(Simulation run) {
        try (Descriptor file = create(run)) {
            Thread reader;
            Thread mapper;
            try (var _ = cutOff(run)) {
                reader = Thread.startVirtualThread(() -> b.read(INDEX));
                VirtualTime.sleep(8_200 * MS);
                mapper = Thread.startVirtualThread(() -> file.store(0, page -> page[0] = 'a'));
                VirtualTime.sleep(100 * MS);
            }
            VirtualTime.sleep(10 * S);
            assertFalse(reader.isAlive() || mapper.isAlive());
            file.fsync(false);
        }
        assertEquals('a', b.read(INDEX)[0]);
    }

    @Scene("programs=0")
    void aContendedUnlockStoresMappedPages(Simulation run) {
        Descriptor ofA = join(create(run));
        try (Descriptor ofB = join(b.open(INDEX))) {
            change(ofA, 'a');
            ofA.lockByte(WRITER_BYTE, UNLOCK);
            assertNextWriterSees(run, ofB, 'a');
        }
        closeAfterConflict(ofA);
    }

    /** Host A has the delegation, so its unlock stores nothing. */
    @Scene("programs=0")
    void aHandOverStoresMappedPages(Simulation run) {
        Descriptor ofA = join(create(run));
        try (Descriptor ofB = b.open(INDEX)) {
            change(ofA, 'a');
            ofA.lockByte(WRITER_BYTE, UNLOCK);
            VirtualTime.sleep(2 * S);
            assertNextWriterSees(run, join(ofB), 'a');
        }
        closeAfterConflict(ofA);
    }

    @Scene("programs=0")
    void aLockCoversTheMappedPagesOfAnotherFile(Simulation run) {
        Descriptor data = create(run);
        Descriptor ofA = join(a.open("lock"));
        try (Descriptor ofB = join(b.open("lock"))) {
            ofA.lockByte(WRITER_BYTE, EXCLUSIVE);
            data.store(0, page -> page[0] = 'a');
            ofA.lockByte(WRITER_BYTE, UNLOCK);
            assertNextWriterSees(run, ofB, 'a');
        }
        closeAfterConflict(ofA);
        closeAfterConflict(data);
    }

    /** An application may ignore the result of an unlock, and report its change as done. */
    @Scene("programs=0")
    void aProcessDoesNotOutliveTheUnlockOfLostStores(Simulation run) throws InterruptedException {
        Descriptor ofA = join(create(run));
        try (Descriptor ofB = join(b.open(INDEX))) {
            change(ofA, 'a');
            Thread unlocking;
            try (var _ = cutOff(run)) {
                unlocking = Thread.startVirtualThread(() -> unlockAndIgnoreErrors(ofA));
                change(ofB, 'b');
                ofB.lockByte(WRITER_BYTE, UNLOCK);
            }
            unlocking.join();
        }
        assertTrue(a.process().isKilled());
        closeAfterConflict(ofA);
        assertEquals('b', b.read(INDEX)[0]);
    }

    /** Host A has the delegation, but cannot know whether that is still so. */
    @Scene("programs=0")
    void aProcessDoesNotOutliveAnUnlockAfterItsLeasesHaveExpired(Simulation run)
            throws InterruptedException {
        Descriptor ofA = join(create(run));
        change(ofA, 'a');
        Thread unlocking;
        try (var _ = cutOff(run);
                Descriptor ofB = join(b.open(INDEX))) {
            change(ofB, 'b');
            unlocking = Thread.startVirtualThread(() -> unlockAndIgnoreErrors(ofA));
            VirtualTime.sleep(S);
        }
        unlocking.join();
        assertTrue(a.process().isKilled());
        closeAfterConflict(ofA);
        assertEquals('b', b.read(INDEX)[0]);
    }

    /** Host B writes the file without asking for a lock. */
    @Scene("programs=0")
    void aLostStoreEndsTheLockThatNobodyHasTaken(Simulation run) {
        Descriptor ofA = join(create(run));
        change(ofA, 'a');
        try (var _ = cutOff(run)) {
            b.write(INDEX, 0, page('b'));
        }
        VirtualTime.sleep(2 * S);
        unlockAndIgnoreErrors(ofA);
        assertTrue(a.process().isKilled());
        closeAfterConflict(ofA);
    }

    @Scene("programs=0")
    void anOutageWithoutAConflictKillsNoProcess(Simulation run) {
        try (Descriptor ofA = join(create(run));
                var _ = join(b.open(INDEX))) {
            change(ofA, 'a');
            try (var _ = cutOff(run)) {
                VirtualTime.sleep(20 * S);
            }
            ofA.lockByte(WRITER_BYTE, UNLOCK);
        }
        assertFalse(a.process().isKilled());
        assertEquals('a', b.read(INDEX)[0]);
    }

    /** The file is open, so the mount cannot know that nothing was stored under the lock. */
    @Scene("programs=0")
    void anOldLockCostsNoLaterWrite(Simulation run) {
        try (Descriptor data = create(run)) {
            try (Descriptor lock = a.open("lock")) {
                lock.lockByte(WRITER_BYTE, EXCLUSIVE);
            }
            VirtualTime.sleep(10 * S);
            data.write(0, page('a'), false);
            try (var _ = cutOff(run);
                    Descriptor lock = b.open("lock")) {
                lock.lockByte(WRITER_BYTE, EXCLUSIVE);
            }
            data.fsync(false);
        }
        assertEquals('a', b.read(INDEX)[0]);
    }

    /** Host A fills a new file with write(2), and keeps it open. */
    private Descriptor create(Simulation run) {
        a = MountShell.on(run, 1);
        b = MountShell.on(run, 2);
        Descriptor file = a.open(INDEX);
        file.write(0, page('0'), true);
        file.fsync(false);
        return file;
    }

    private static Descriptor join(Descriptor file) {
        file.lockByte(USERS_BYTE, SHARED);
        return file;
    }

    private static void change(Descriptor file, char version) {
        file.lockByte(WRITER_BYTE, EXCLUSIVE);
        file.store(0, page -> page[0] = (byte) version);
    }

    private void assertNextWriterSees(Simulation run, Descriptor lockOfB, char version) {
        try (var _ = cutOff(run)) {
            lockOfB.lockByte(WRITER_BYTE, EXCLUSIVE);
            assertEquals(version, b.read(INDEX)[0]);
        }
    }

    private static Injected cutOff(Simulation run) {
        return run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst());
    }

    private static void unlockAndIgnoreErrors(Descriptor file) {
        try {
            file.lockByte(WRITER_BYTE, UNLOCK);
        } catch (FailedCall e) {
            assertEquals(Errno.EIO, e.errno());
        }
    }

    private static void closeAfterConflict(Descriptor file) {
        try {
            file.close();
        } catch (FailedCall e) {
            assertEquals(Errno.EIO, e.errno());
        }
    }

    private static byte[] page(char version) {
        byte[] bytes = new byte[PAGE_BYTES];
        Arrays.fill(bytes, (byte) version);
        return bytes;
    }

    /** The kernel may drop the last page during an append, and its reader would then get zeros. */
    @Scene("programs=0")
    void onlyTheReaderOfAGrowingFileBypassesThePageCache(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("log", "old");
        try (Descriptor log = shell.open("log")) {
            log.write(3, new byte[] {'x'}, true);
            try (Descriptor reader = shell.process().open(log.inode(), OpenFlags.READ_ONLY)) {
                assertFalse(reader.isCached());
            }
            VirtualTime.sleep(2 * S);
            try (Descriptor reader = shell.process().open(log.inode(), OpenFlags.READ_ONLY)) {
                assertTrue(reader.isCached());
            }
        }
    }
}
