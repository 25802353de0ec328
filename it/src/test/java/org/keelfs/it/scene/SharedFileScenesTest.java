package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.api.OpenFlags.DATA_SYNC;
import static org.keelfs.client.api.OpenFlags.DIRECT;
import static org.keelfs.client.api.OpenFlags.READ_WRITE;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.lease.Leases;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Several hosts have one file open for writing. They share it under READ leases while they only
 * read, and under DIRECT leases once they write with O_DIRECT (docs/design/sharing.md).
 */
@Tag(Tags.EXTENDED)
final class SharedFileScenesTest {
    private static final int SECTORS = 8;

    private final List<MountShell> hosts = new ArrayList<>();
    private final List<Descriptor> files = new ArrayList<>();
    private InodeId inode;

    @Scene("programs=0")
    void readersWithWritableHandlesShareTheFile(Simulation run) {
        open(run);
        readEverywhere(run);
        close();
    }

    @Scene("programs=0")
    void aStoreIntoAMappingReachesTheOtherReader(Simulation run) {
        open(run);
        readEverywhere(run);
        files.getFirst().store(0, page -> page[0] = 7);
        assertEquals(7, read(1, 0));
        close();
    }

    /** Each fault keeps its page locked while it waits for WRITE, and so for the other's READ. */
    @Scene("programs=0")
    void twoHostsBeginToUseAMappingAtOnce(Simulation run) {
        open(run);
        readEverywhere(run);
        var other = later(() -> files.getLast().store(PAGE_BYTES, page -> page[0] = 8));
        files.getFirst().store(0, page -> page[0] = 7);
        other.join();
        assertEquals(7, read(1, 0));
        assertEquals(8, read(0, 1));
        close();
    }

    /** The kernel asks for the attributes before a read, and drops its pages at a new time. */
    @Scene("programs=0")
    void onlyStatSeesTheTimeOfACachedWrite(Simulation run) {
        UserProcess process = MountShell.on(run, 1).process();
        try (Descriptor file = process.create(InodeId.ROOT, Name.of("data"), READ_WRITE)) {
            long beforeNs = process.stat(file.inode()).mtimeNs();
            VirtualTime.sleep(MS);
            file.write(0, page(1), true);
            CachedAttributes forRead =
                    process.ask(
                            file.inode(),
                            "getattr",
                            (fs, call) -> fs.getAttributes(call, file.inode(), true));
            assertEquals(beforeNs, forRead.attributes().mtimeNs());
            assertEquals(0, forRead.validNs());
            assertNotEquals(beforeNs, process.stat(file.inode()).mtimeNs());
        }
    }

    @Scene("programs=0 preemption-spacing=8")
    void statSeesTheTimeOfAWriteWhileItIsWrittenBack(Simulation run) {
        UserProcess process = MountShell.on(run, 1).process();
        try (Descriptor file = process.create(InodeId.ROOT, Name.of("data"), READ_WRITE)) {
            var writtenNs = new AtomicLong();
            Runnable look =
                    () -> {
                        long leastNs = writtenNs.get();
                        assertTrue(process.stat(file.inode()).mtimeNs() >= leastNs);
                    };
            try (var _ = new BackgroundLoop(MS / 100, look)) {
                for (int i = 0; i < 20; i++) {
                    file.fallocate(0, 0, i + 1);
                    writtenNs.set(process.stat(file.inode()).mtimeNs());
                    file.fsync(false);
                }
            }
        }
    }

    @Scene("programs=0 mounts=3")
    void aLateWriteDoesNotLandBehindItsLostLock(Simulation run) throws InterruptedException {
        openDirect(run);
        MountHost cutOff = run.cluster().mounts().getFirst();
        files.getFirst().lock(true, FileLock.Type.EXCLUSIVE, true);
        Injected noServers = run.faults().begin(FaultKind.CUT_FROM_SERVERS, cutOff);
        Injected noNodes = run.faults().begin(FaultKind.CUT_DATA_PATH, cutOff);
        var late = later(() -> write(0, 0, 50));
        try (var _ = new BackgroundLoop(100 * MS, () -> write(1, 1, 1));
                var _ = new BackgroundLoop(100 * MS, () -> write(2, 2, 1))) {
            files.get(1).lock(true, FileLock.Type.EXCLUSIVE, true);
            write(1, 0, 60);
            assertEquals(LeaseMode.DIRECT, mode(run, 1));

            Thread healing = Thread.startVirtualThread(noNodes::close);
            VirtualTime.sleep(30 * S);
            assertEquals(60, read(2, 0));
            noServers.close();
            healing.join();
        }
        assertEquals(
                Errno.EIO,
                ((FailedCall) assertThrows(CompletionException.class, late::join).getCause())
                        .errno());
        assertEquals(60, read(2, 0));
        close();
    }

    /** The host is suspended because a reader needs its lease, but it has lost no lock. */
    @Scene("programs=0")
    void aWriteWithoutALockSurvivesASuspension(Simulation run) {
        openDirect(run);
        CompletableFuture<Void> late;
        try (var _ = run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst())) {
            late = later(() -> write(0, 0, 50));
            hosts.getLast().read("data");
        }
        late.join();
        assertEquals(50, read(1, 0));
        close();
    }

    @Scene("programs=0 servers=3 nodes=4")
    void writesOnlyPauseWhenAServerOrANodeDies(Simulation run) {
        openDirect(run);
        int[] last = new int[2];
        try (var _ = new BackgroundLoop(50 * MS, () -> write(0, 0, ++last[0]));
                var _ = new BackgroundLoop(50 * MS, () -> write(1, 1, ++last[1]))) {
            for (ServerHost victim :
                    List.of(run.cluster().leader(), run.cluster().nodes().getFirst())) {
                try (var _ = run.faults().begin(FaultKind.KILL, victim)) {
                    VirtualTime.sleep(15 * S);
                    assertModes(run, LeaseMode.DIRECT);
                }
            }
        }
        assertEquals((byte) last[0], read(1, 0));
        assertEquals((byte) last[1], read(0, 1));
        close();
    }

    /**
     * The leases look idle during the outage, so both mounts begin to return them. Their last
     * reports then arrive without a lease, and must not wait for each other.
     */
    @Scene("programs=0 servers=1 mounts=2")
    void callsContinueAfterALongOutageOfTheServer(Simulation run) {
        openDirect(run);
        try (var _ = new BackgroundLoop(50 * MS, () -> read(0, 0));
                var _ = new BackgroundLoop(50 * MS, () -> read(1, 1))) {
            for (int seconds = 14; seconds <= 26; seconds += 4) {
                switchToDirect(run);
                try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
                    VirtualTime.sleep(seconds * S);
                }
                VirtualTime.sleep(60 * S);
                assertEquals(0, run.journal().count("is suspended"));
            }
        }
        close();
    }

    /** A restarted server does not know the DIRECT lease, so it recalls nothing for the removal. */
    @Scene("programs=0 servers=1 mounts=3")
    void aFileThatWasJustOpenedSurvivesItsRemovalAfterARestart(Simulation run) {
        open(run);
        files.removeLast().close();
        switchToDirect(run);
        try (Descriptor late = hosts.getLast().process().open(inode, READ_WRITE | DIRECT)) {
            assertEquals(1, late.read(0, PAGE_BYTES)[0]);
            assertEquals(LeaseMode.DIRECT, mode(run, 2));
            close();
            assertTrue(hosts.getFirst().exists("data"));
            CompletableFuture<Void> removal;
            try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
                removal = later(() -> hosts.getFirst().remove("data"));
            }
            removal.join();
            VirtualTime.sleep(20 * S);
            assertEquals(1, late.read(0, PAGE_BYTES)[0]);
        }
    }

    @Scene("programs=0")
    void readersAloneEndTheMode(Simulation run) {
        openDirect(run);
        long writtenNs = hosts.getFirst().process().stat(inode).mtimeNs();
        try (var _ = new BackgroundLoop(50 * MS, () -> read(0, 0));
                var _ = new BackgroundLoop(50 * MS, () -> read(1, 1))) {
            VirtualTime.sleep(10 * S);
            assertModes(run, LeaseMode.READ);
            assertTrue(hosts.getFirst().process().stat(inode).mtimeNs() < writtenNs + 2 * S);
        }
        close();
    }

    @Scene("programs=0")
    void readersKeepATimeThatWasSet(Simulation run) {
        openDirect(run);
        UserProcess first = hosts.getFirst().process();
        try (var _ = new BackgroundLoop(50 * MS, () -> read(0, 0));
                var _ = new BackgroundLoop(50 * MS, () -> read(1, 1))) {
            first.setAttributes(
                    inode,
                    "utime",
                    new AttributeChange(null, null, null, null, null, S, null, 0, false));
            VirtualTime.sleep(S);
            assertEquals(S, first.stat(inode).mtimeNs());
        }
        close();
        VirtualTime.sleep(5 * S);
        assertEquals(S, hosts.getLast().process().stat(inode).mtimeNs());
    }

    @Scene("programs=0")
    void aSnapshotDoesNotChange(Simulation run) {
        openDirect(run);
        write(0, 0, 50);
        run.cluster().require("snapshot create before");
        write(0, 0, 60);
        write(1, 1, 60);
        assertModes(run, LeaseMode.DIRECT);
        assertEquals(50, hosts.getLast().read(".snapshots/before/data")[0]);
        assertEquals(60, read(1, 0));
        close();
    }

    @Scene("programs=0 mounts=3")
    void noCacheOutlivesAChangeOfTheMode(Simulation run) {
        open(run);
        files.removeLast().close();
        MountShell reader = hosts.getLast();
        reader.read("data");
        switchToDirect(run);
        write(0, 0, 50);
        assertEquals(50, reader.read("data")[0]);

        reader.write("data", SECTORS * PAGE_BYTES, page(70));
        VirtualTime.sleep(3 * S);
        switchToDirect(run);
        assertEquals(70, read(0, SECTORS));
        assertArrayEquals(
                new byte[] {70, 70}, files.getFirst().read((SECTORS + 1) * PAGE_BYTES - 2, 10));
        close();
    }

    @Scene("programs=0")
    void statShowsTheWritesWithoutDisturbingThem(Simulation run) {
        openDirect(run);
        UserProcess other = hosts.getLast().process();
        long beforeNs = other.stat(inode).mtimeNs();
        VirtualTime.sleep(100 * MS);
        write(0, SECTORS - 1, 50);
        long duringNs = other.stat(inode).mtimeNs();
        assertTrue(duringNs >= beforeNs + 100 * MS);
        assertModes(run, LeaseMode.DIRECT);

        close();
        VirtualTime.sleep(3 * S);
        assertEquals(LeaseMode.NONE, mode(run, 0));
        Attributes after = other.stat(inode);
        assertTrue(after.mtimeNs() >= beforeNs + 100 * MS);
        assertEquals(SECTORS, after.allocatedSectors(), "no host can confirm the count");
    }

    @Scene("programs=0")
    void theLastWriterGetsItsBuffersBack(Simulation run) {
        openDirect(run);
        try (var _ = new BackgroundLoop(100 * MS, () -> write(0, 0, 50))) {
            assertTrue(VirtualTime.await(15 * S, () -> mode(run, 0) == LeaseMode.WRITE));
        }
        close();
    }

    /** Opens a sparse file with O_DIRECT on every host. */
    private void open(Simulation run) {
        for (int i = 1; i <= run.cluster().mounts().size(); i++) {
            hosts.add(MountShell.on(run, i));
        }
        try (Descriptor file = hosts.getFirst().open("data")) {
            inode = file.inode();
            file.truncate(SECTORS * PAGE_BYTES);
            file.write(0, page(1), false);
            file.fsync(false);
        }
        hosts.forEach(
                host -> files.add(host.process().open(inode, READ_WRITE | DIRECT | DATA_SYNC)));
    }

    /** The creator keeps no lease when it returns WRITE, and gets READ in the second round. */
    private void readEverywhere(Simulation run) {
        for (int round = 0; round < 2; round++) {
            files.forEach(file -> file.read(0, PAGE_BYTES));
        }
        assertModes(run, LeaseMode.READ);
    }

    private void openDirect(Simulation run) {
        open(run);
        switchToDirect(run);
    }

    private void switchToDirect(Simulation run) {
        for (int i = 0; i < 4 * files.size(); i++) {
            write(i % files.size(), i % files.size(), 1);
        }
        assertModes(run, LeaseMode.DIRECT);
    }

    private void close() {
        files.forEach(Descriptor::close);
    }

    private LeaseMode mode(Simulation run, int host) {
        return run.cluster().mounts().get(host).process().newest(Leases.class).mode(inode);
    }

    private void assertModes(Simulation run, LeaseMode expected) {
        for (int i = 0; i < files.size(); i++) {
            assertEquals(expected, mode(run, i));
        }
    }

    private void write(int host, long sector, int version) {
        assertEquals(PAGE_BYTES, files.get(host).write(sector * PAGE_BYTES, page(version), false));
    }

    private byte read(int host, long sector) {
        return files.get(host).read(sector * PAGE_BYTES, PAGE_BYTES)[0];
    }

    private static byte[] page(int version) {
        byte[] bytes = new byte[PAGE_BYTES];
        Arrays.fill(bytes, (byte) version);
        return bytes;
    }

    private static CompletableFuture<Void> later(Runnable call) {
        return CompletableFuture.runAsync(call, Thread::startVirtualThread);
    }
}
