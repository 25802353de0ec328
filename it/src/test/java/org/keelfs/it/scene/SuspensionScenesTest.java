package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.api.OpenFlags.EXCLUSIVE;
import static org.keelfs.client.api.OpenFlags.READ_ONLY;
import static org.keelfs.client.api.OpenFlags.READ_WRITE;
import static org.keelfs.client.api.OpenFlags.WRITE_ONLY;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
import org.keelfs.client.api.FileLock;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * A laptop loses its network while it has unsent changes or locks, and a desktop goes on working
 * with the same files. The desktop's first call waits until the laptop's session is suspended.
 */
@Tag(Tags.EXTENDED)
final class SuspensionScenesTest {
    private static final Name DATA = Name.of("data");
    private static final Name LOCK = Name.of("lock");

    // The versions of the data file, which is one page that is filled with its version.
    private static final byte ORIGINAL = 1;
    private static final byte OF_LAPTOP = 2;
    private static final byte OF_DESKTOP = 3;

    private UserProcess laptop;
    private UserProcess desktop;

    private InodeId directory;

    @Scene("programs=0")
    void readingElsewhereCostsNoUnsentData(Simulation run) {
        prepare(run);
        try (Descriptor pendingChanges = write(laptop, OF_LAPTOP)) {
            try (var _ = disconnectLaptop(run)) {
                read(desktop);
            }
            pendingChanges.fsync(false);
        }
        assertEquals(OF_LAPTOP, read(desktop));
    }

    @Scene("programs=0")
    void aReturningHostReadsWhatOthersHaveWritten(Simulation run) throws InterruptedException {
        prepare(run);
        assertEquals(ORIGINAL, read(laptop));
        Injected outage = disconnectLaptop(run);
        writeAndSync(desktop, OF_DESKTOP);

        // The end of the fault waits for the resumption, which the read must not depend on.
        Thread reconnecting = Thread.startVirtualThread(outage::close);
        VirtualTime.sleep(5 * S);
        assertEquals(OF_DESKTOP, read(laptop));
        reconnecting.join();
    }

    @Scene("programs=0")
    void lateDataDoesNotReplaceSyncedData(Simulation run) {
        prepare(run);
        try (Descriptor pendingChanges = write(laptop, OF_LAPTOP)) {
            try (var _ = disconnectLaptop(run)) {
                writeAndSync(desktop, OF_DESKTOP);
            }
            assertDesktopWins(() -> pendingChanges.fsync(false));
        }
    }

    @Scene("programs=0")
    void aConflictOutlastsARestartOfTheServer(Simulation run) {
        prepare(run);
        try (Descriptor pendingChanges = write(laptop, OF_LAPTOP)) {
            try (var _ = disconnectLaptop(run)) {
                writeAndSync(desktop, OF_DESKTOP);
                run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
            }
            assertDesktopWins(() -> pendingChanges.fsync(false));
        }
    }

    /**
     * The data of both hosts stays in their buffers until the resumption. A write that the laptop
     * had begun to send could land before the desktop's, and would then be no conflict.
     */
    @Scene("programs=0 mount.dirty-age=30s")
    void lateDataDoesNotReplaceNewerBufferedData(Simulation run) {
        prepare(run);
        try (Descriptor pendingChanges = write(laptop, OF_LAPTOP)) {
            Injected outage = disconnectLaptop(run);
            try (Descriptor newer = write(desktop, OF_DESKTOP)) {
                outage.close();
                newer.fsync(false);
            }
            assertDesktopWins(() -> pendingChanges.fsync(false));
        }
    }

    @Scene("programs=0")
    void aJobThatHasLostItsLockChangesNothing(Simulation run) {
        prepare(run);
        try (var _ = lock(laptop)) {
            try (var _ = disconnectLaptop(run);
                    var _ = lock(desktop)) {
                writeAndSync(desktop, OF_DESKTOP);
            }
            assertDesktopWins(() -> writeAndSync(laptop, OF_LAPTOP));
        }
    }

    /** The laptop has the lock's delegation, so its unlock neither stores nor sends anything. */
    @Scene("programs=0")
    void aWriteUnderALockDoesNotAppearAfterTheNextHolder(Simulation run) {
        prepare(run);
        try (var _ = lock(laptop)) {
            var _ = write(laptop, OF_LAPTOP); // A close would store it.
        }
        byte seenUnderLock;
        try (var _ = disconnectLaptop(run);
                var _ = lock(desktop)) {
            seenUnderLock = read(desktop);
        }
        assertEquals(seenUnderLock, read(desktop));
    }

    /** The laptop queues the last of these removals. */
    @Scene("programs=0")
    void aLateRemovalDoesNotRemoveANewerFile(Simulation run) {
        prepare(run);
        List<Name> names = Stream.of("a", "b", "c", "d").map(Name::of).toList();
        names.forEach(name -> laptop.create(directory, name, WRITE_ONLY).close());
        names.forEach(name -> laptop.remove(directory, name, false));
        try (var _ = disconnectLaptop(run)) {
            desktop.remove(directory, names.getLast(), false);
            create(desktop, names.getLast(), OF_DESKTOP);
        }
        assertNotNull(desktop.lookup(directory, names.getLast()));
    }

    /** Another host breaks a lock in a directory under construction, which only removes a name. */
    @Scene("programs=0")
    void aQueuedCommandIsLostWithAnEarlierOne(Simulation run) {
        prepare(run);
        InodeId disturbed = laptop.mkdir(InodeId.ROOT, Name.of("disturbed"));
        InodeId undisturbed = laptop.mkdir(InodeId.ROOT, Name.of("undisturbed"));
        laptop.mkdir(disturbed, LOCK);
        laptop.fsyncDirectory(InodeId.ROOT);
        UserProcess otherJob = run.cluster().mounts().getFirst().kernel().startProcess();
        laptop.mkdir(disturbed, Name.of("earlier"));
        otherJob.mkdir(undisturbed, Name.of("later"));
        try (var _ = disconnectLaptop(run)) {
            desktop.remove(disturbed, LOCK, true);
        }
        assertNull(desktop.resolve("disturbed/earlier"));
        assertNull(desktop.resolve("undisturbed/later"));
    }

    /** The leader loses its peers just when it decides to suspend the laptop. */
    @Scene("programs=0 servers=3")
    void aSuspensionThatIsNotCommittedBreaksNoLease(Simulation run) {
        prepare(run);
        ServerHost leader = run.cluster().leader();
        try (Descriptor pendingChanges = write(laptop, OF_LAPTOP)) {
            Injected outage = disconnectLaptop(run);
            try (var _ = cutFromPeersAtSuspension(run, leader)) {
                var seen =
                        CompletableFuture.supplyAsync(
                                () -> read(desktop), Thread::startVirtualThread);
                assertTrue(VirtualTime.await(60 * S, () -> !run.cluster().leader().equals(leader)));
                outage.close();
                boolean wasSuspended = run.journal().count("has resumed") > 0;
                assertTrue(
                        seen.join() == OF_LAPTOP || wasSuspended,
                        "a read has missed the write of a session that was never suspended");
            }
            pendingChanges.fsync(false);
        }
        assertEquals(OF_LAPTOP, read(desktop));
    }

    private static Injected cutFromPeersAtSuspension(Simulation run, ServerHost leader) {
        List<VirtualHost> peers = run.cluster().followers().stream().map(ServerHost::host).toList();
        Runnable repair =
                SeededScheduler.active()
                        .network()
                        .partition(
                                (from, to) ->
                                        from.equals(leader.host())
                                                && peers.contains(to)
                                                && run.journal().count("is suspended") > 0);
        return run.faults().beginCustom(FaultKind.CUT_FROM_SERVERS, leader, repair);
    }

    private void prepare(Simulation run) {
        laptop = run.cluster().mounts().getFirst().kernel().startProcess();
        desktop = run.cluster().mounts().getLast().kernel().startProcess();
        directory = laptop.mkdir(InodeId.ROOT, Name.of("work"));
        laptop.create(directory, LOCK, WRITE_ONLY).close();
        create(laptop, DATA, ORIGINAL);
    }

    private static Injected disconnectLaptop(Simulation run) {
        return run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst());
    }

    /** The laptop's call must report the conflict, and leave the desktop's version in the file. */
    private void assertDesktopWins(Executable callOfLaptop) {
        assertEquals(OF_DESKTOP, read(desktop));
        assertEquals(Errno.EIO, assertThrows(FailedCall.class, callOfLaptop).errno());
        assertEquals(OF_DESKTOP, read(desktop));
    }

    /** Closing the result releases the lock. */
    private Descriptor lock(UserProcess process) {
        Descriptor lock = process.open(directory, LOCK, READ_WRITE);
        lock.lock(true, FileLock.Type.EXCLUSIVE, true);
        return lock;
    }

    private byte read(UserProcess process) {
        try (Descriptor file = process.open(directory, DATA, READ_ONLY)) {
            return file.read(0, PAGE_BYTES)[0];
        }
    }

    /** Overwrites the data file, and leaves it open and unsynced. */
    private Descriptor write(UserProcess process, byte version) {
        Descriptor file = process.open(directory, DATA, WRITE_ONLY);
        file.write(0, page(version), false);
        return file;
    }

    private void writeAndSync(UserProcess process, byte version) {
        try (Descriptor file = process.open(directory, DATA, WRITE_ONLY)) {
            file.write(0, page(version), false);
            file.fsync(false);
        }
    }

    private void create(UserProcess process, Name name, byte version) {
        try (Descriptor file = process.create(directory, name, WRITE_ONLY | EXCLUSIVE)) {
            file.write(0, page(version), true);
            file.fsync(false);
        }
    }

    private static byte[] page(byte version) {
        byte[] bytes = new byte[PAGE_BYTES];
        Arrays.fill(bytes, version);
        return bytes;
    }
}
