package org.keelfs.it.scene;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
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
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * A laptop takes locks by name and makes markers, and loses its network just afterwards. A desktop
 * must then get the right result or an error (docs/operations/outages.md).
 */
@Tag(Tags.EXTENDED)
final class AbsentHostScenesTest {
    private static final String TEXT = "complete";

    private MountShell laptop;
    private MountShell desktop;
    private Runnable reconnectNodes = () -> {};

    @Scene("programs=0")
    void aLockInABusyDirectoryHasOneHolder(Simulation run) {
        prepare(run);
        for (int i = 0; i < 20; i++) {
            laptop.open("old/" + i).close();
        }
        laptop.mkdir("old/lock");
        try (var _ = disconnectLaptop(run)) {
            assertFails(Errno.EEXIST, () -> desktop.mkdir("old/lock"));
        }
    }

    @Scene("programs=0 servers=3")
    void aLockInANewDirectoryOutlastsAFailover(Simulation run) {
        prepare(run);
        laptop.mkdir("new");
        laptop.mkdir("new/lock");
        try (var _ = disconnectLaptop(run)) {
            assertFails(Errno.EBUSY, () -> desktop.mkdir("new/lock"));
            run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
            assertFails(Errno.EBUSY, () -> desktop.mkdir("new/lock"));
            String status = run.cluster().keelfs("status").output();
            assertTrue(
                    status.matches("(?s).*EBUSY in main:/new, .*keelfs session evict \\d+.*"),
                    status);
        }
        assertFails(Errno.EEXIST, () -> desktop.mkdir("new/lock"));
        assertFalse(run.cluster().keelfs("status").output().contains("EBUSY"));
    }

    /** The names reach the server, and the directory becomes idle, but the data stays behind. */
    @Scene("programs=0")
    void anIncompleteFileBesideItsMarkerCannotBeOpened(Simulation run) {
        prepare(run);
        buildWithoutNodes(run);
        try (var _ = disconnectLaptop(run)) {
            assertEquals(List.of("done", "part"), desktop.list("new"));
            assertFails(Errno.EBUSY, () -> desktop.read("new/part"));
            // tar does not open an empty file, and would archive it without an error.
            assertEquals(1, size("new/part"));
            assertEquals(1, size("new/done"));
            InodeId directory = desktop.inode("new");
            InodeId file = desktop.inode("new/part");
            Name name = Name.of("part");
            assertFails(Errno.EBUSY, () -> desktop.process().link(file, InodeId.ROOT, name));
            assertFails(
                    Errno.EBUSY,
                    () -> desktop.process().rename(directory, name, InodeId.ROOT, name, 0));
            run.cluster().keelfs("snapshot create during");
        }
        assertEquals(TEXT, desktop.text("new/part"));
        assertEquals(0, size("new/done"));
        assertFails(Errno.EIO, () -> desktop.read(".snapshots/during/new/part"));
        assertEquals(1, size(".snapshots/during/new/part"));
        String error =
                assertThrows(FailedCall.class, () -> desktop.read(".snapshots/during/new/done"))
                        .getMessage();
        assertTrue(error.contains("an unreachable host was building its directory"), error);
    }

    @Scene("programs=0")
    void packingLeavesOutTheFilesOfAnAbsentBuilder(Simulation run) {
        prepare(run);
        run.cluster().require("pack rule / --after 0s --parity 2+1 --min-size 1B");
        laptop.mkdir("new");
        writeWithoutSync("new/part");
        for (int second = 0; second < 8; second++) {
            laptop.mkdir("new/" + second);
            VirtualTime.sleep(S);
        }
        try (var _ = disconnectLaptop(run)) {
            assertFails(Errno.EBUSY, () -> desktop.read("new/part"));
            run.cluster().require("pack run");
            run.cluster().require("pack status /");
        }
    }

    @Scene("programs=0")
    void aFileThatMovesBetweenNewDirectoriesStaysProtected(Simulation run) {
        prepare(run);
        InodeId top = laptop.mkdir("new");
        cutLaptopFromNodes(run);
        InodeId temporary = laptop.mkdir("new/tmp");
        writeWithoutSync("new/tmp/part");
        laptop.process().rename(temporary, Name.of("part"), top, Name.of("part"), 0);
        laptop.process().remove(top, Name.of("tmp"), true);
        VirtualTime.sleep(6 * S);
        try (var _ = disconnectLaptop(run)) {
            assertFails(Errno.EBUSY, () -> desktop.read("new/part"));
        }
        assertEquals(TEXT, desktop.text("new/part"));
    }

    @Scene("programs=0")
    void aMarkerInAnEstablishedDirectoryWaitsForClosedFiles(Simulation run) {
        prepare(run);
        laptop.mkdir("new");
        writeWithoutSync("new/part");
        writeWithoutSync("old/part");
        laptop.open("old/done").close();
        try (var _ = disconnectLaptop(run)) {
            assertTrue(desktop.exists("old/done"));
            assertEquals(TEXT, desktop.text("old/part"));
            evictLaptop(run);
            assertEquals(TEXT, desktop.text("new/part"));
        }
    }

    @Scene("programs=0")
    void onlyItsOwnJobWaitsForAStalledFile(Simulation run) {
        prepare(run);
        laptop.mkdir("new");
        CompletableFuture<Void> marked;
        try (var _ =
                run.faults().begin(FaultKind.CUT_DATA_PATH, run.cluster().mounts().getFirst())) {
            writeWithoutSync("old/part");
            marked =
                    CompletableFuture.runAsync(
                            () -> laptop.open("new/done").close(), Thread::startVirtualThread);
            MountShell.on(run, 1).mkdir("old/of another job");
            VirtualTime.sleep(3 * S);
            assertFalse(marked.isDone());
        }
        marked.join();
    }

    @Scene("programs=0")
    void aDirectoryIsEstablishedByIdlenessByFsyncAndByAnotherHost(Simulation run) {
        prepare(run);
        laptop.mkdir("idle");
        writeWithoutSync("idle/part");
        VirtualTime.sleep(5 * S);
        laptop.mkdir("listed");
        writeWithoutSync("listed/part");
        assertEquals(List.of("part"), desktop.list("listed"));
        VirtualTime.sleep(S);
        laptop.mkdir("synced");
        writeWithoutSync("synced/part");
        laptop.append("synced/other", TEXT);
        try (var _ = disconnectLaptop(run)) {
            for (String directory : List.of("idle", "listed", "synced")) {
                assertEquals(TEXT, desktop.text(directory + "/part"));
                desktop.mkdir(directory + "/lock");
            }
        }
    }

    @Scene("programs=0")
    void anotherHostRemovesAndRepeatsTheWorkOfAnAbsentOne(Simulation run) {
        prepare(run);
        buildWithoutNodes(run);
        try (var _ = disconnectLaptop(run)) {
            desktop.list("new").forEach(name -> desktop.remove("new/" + name));
            desktop.process().remove(InodeId.ROOT, Name.of("new"), true);
            desktop.mkdir("new");
            desktop.append("new/part", "again");
        }
        assertEquals("again", desktop.text("new/part"));
    }

    @Scene("programs=0")
    void anEvictionEndsTheConstructionAndFailsTheNextChangeOfItsJob(Simulation run) {
        prepare(run);
        laptop.mkdir("new");
        var child = new MountShell(laptop.process().fork(false));
        cutLaptopFromNodes(run);
        try (Descriptor file = child.open("new/part")) {
            file.write(0, TEXT.getBytes(UTF_8), true);
        }
        child.process().exit();
        VirtualTime.sleep(S);
        try (var _ = disconnectLaptop(run)) {
            assertFails(Errno.EBUSY, () -> desktop.mkdir("new/lock"));
            evictLaptop(run);
            desktop.mkdir("new/lock");
        }
        assertFails(Errno.EIO, () -> laptop.open("old/done"));
        laptop.mkdir("old/next");
    }

    /** sync(2) does not reach such a mount, and may be followed by a power failure at any time. */
    @Scene("programs=0 sync-close=1")
    void aMountInCloseModeQueuesNothingThatOutlastsAClose(Simulation run) {
        prepare(run);
        laptop.mkdir("new");
        List<Runnable> changes =
                List.of(
                        () -> laptop.mkdir("new/directory"),
                        () -> laptop.rename("new/directory", "new/moved"),
                        this::beginRemovals,
                        () -> laptop.append("new/last", TEXT));
        for (Runnable change : changes) {
            change.run();
            assertEquals(
                    List.of(),
                    run.cluster().mounts().getFirst().stack().vfs().finalFlush().unsaved());
        }
        try (var _ = disconnectLaptop(run)) {
            assertEquals(TEXT, desktop.text("new/last"));
        }
    }

    /** The removal of a journal commits a transaction, also if it is the third in a row. */
    @Scene("programs=0")
    void theRemovalOfASyncedFileCommits(Simulation run) {
        prepare(run);
        laptop.append("old/journal", TEXT);
        beginRemovals();
        laptop.remove("old/journal");
        try (var _ = disconnectLaptop(run)) {
            assertFalse(desktop.exists("old/journal"));
        }
    }

    @Scene("programs=0")
    void anOverwriteDoesNotOvertakeAQueuedRemoval(Simulation run) {
        prepare(run);
        laptop.append("old/data", "original");
        laptop.open("old/valid").close();
        try (Descriptor data = laptop.open("old/data")) {
            beginRemovals();
            laptop.remove("old/valid");
            data.write(0, TEXT.getBytes(UTF_8), true);
            try (var _ = disconnectLaptop(run)) {
                assertFalse(desktop.exists("old/valid"));
            }
        }
    }

    /** Removes so many files in a row that the laptop queues the next removal. */
    private void beginRemovals() {
        List<String> names = List.of("old/a", "old/b", "old/c");
        names.forEach(name -> laptop.open(name).close());
        names.forEach(laptop::remove);
    }

    private long size(String path) {
        return desktop.process().stat(desktop.inode(path)).size();
    }

    private void prepare(Simulation run) {
        laptop = MountShell.on(run, 1);
        desktop = MountShell.on(run, 2);
        laptop.process().fsyncDirectory(laptop.mkdir("old"));
    }

    private void buildWithoutNodes(Simulation run) {
        cutLaptopFromNodes(run);
        laptop.mkdir("new");
        writeWithoutSync("new/part");
        laptop.open("new/done").close();
        VirtualTime.sleep(6 * S);
    }

    private void writeWithoutSync(String path) {
        try (Descriptor file = laptop.open(path)) {
            file.write(0, TEXT.getBytes(UTF_8), true);
        }
    }

    /** Lasts until the laptop is disconnected, because it could not resume without the nodes. */
    private void cutLaptopFromNodes(Simulation run) {
        VirtualHost host = run.cluster().mounts().getFirst().host();
        List<VirtualHost> nodes = run.cluster().nodes().stream().map(ServerHost::host).toList();
        reconnectNodes =
                SeededScheduler.active()
                        .network()
                        .partition((from, to) -> from.equals(host) && nodes.contains(to));
    }

    private Injected disconnectLaptop(Simulation run) {
        Injected outage = run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst());
        reconnectNodes.run();
        return outage;
    }

    private static void evictLaptop(Simulation run) {
        run.cluster().status().getMountsList().stream()
                .filter(mount -> mount.getSuspended())
                .forEach(mount -> run.cluster().require("session evict " + mount.getSession()));
    }

    private static void assertFails(Errno expected, Executable call) {
        assertEquals(expected, assertThrows(FailedCall.class, call).errno());
    }
}
