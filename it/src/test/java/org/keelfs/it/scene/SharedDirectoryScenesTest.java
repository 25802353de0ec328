package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.api.OpenFlags.EXCLUSIVE;
import static org.keelfs.client.api.OpenFlags.WRITE_ONLY;
import static org.keelfs.it.system.host.VirtualTime.MS;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.lease.Leases;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Two hosts change one directory in turn, until the server shares it and the mounts cache only its
 * permissions (docs/design/sharing.md).
 */
@Tag(Tags.EXTENDED)
final class SharedDirectoryScenesTest {
    private static final Name WORK = Name.of("work");
    private static final Name ONE = Name.of("one");
    private static final Name TWO = Name.of("two");
    private static final Name XATTR = Name.of("user.x");

    private UserProcess first;
    private UserProcess second;
    private InodeId directory;

    @Scene("programs=0")
    void everyChangeOfThePermissionsReachesBothHosts(Simulation run) {
        share(run);
        second.setAttributes(directory, "chmod", AttributeChange.ofMode(0750));
        assertEquals(0750, first.permissions(directory).mode());
        assertEquals(0750, second.permissions(directory).mode());

        share(run);
        second.setXattr(directory, XATTR, new byte[3]);
        assertEquals(3, first.xattrLength(directory, XATTR));

        share(run);
        second.remove(InodeId.ROOT, WORK, true);
        assertEquals(
                Errno.ESTALE,
                assertThrows(FailedCall.class, () -> first.permissions(directory)).errno());
    }

    @Scene("programs=0")
    void statShowsTheChangesOfTheOtherHost(Simulation run) {
        share(run);
        second.mkdir(directory, ONE);
        assertTrue(isShared(run, 0), "a new entry has recalled the lease");
        assertEquals(3, first.stat(directory).linkCount());
    }

    @Scene("programs=0")
    void anAbsenceIsNotCached(Simulation run) {
        share(run);
        assertNull(first.lookup(directory, ONE));
        InodeId made = create(second, ONE);
        assertEquals(made, first.lookup(directory, ONE));
    }

    @Scene("programs=0")
    void nothingShowsAChangeThatIsNotDurable(Simulation run) {
        share(run);
        create(second, TWO);
        List<CompletableFuture<?>> calls;
        try (var _ = run.faults().begin(FaultKind.HUNG_DISK, run.cluster().leader())) {
            var removal = later(() -> remove(second, TWO));
            VirtualTime.sleep(50 * MS);
            calls =
                    List.of(
                            removal,
                            later(() -> process(run, 0).lookup(directory, TWO)),
                            later(() -> process(run, 0).list(directory, true)),
                            later(() -> process(run, 0).stat(directory)));
            VirtualTime.sleep(500 * MS);
            calls.forEach(call -> assertFalse(call.isDone(), "call " + calls.indexOf(call)));
        }
        calls.forEach(CompletableFuture::join);
    }

    @Scene("programs=0")
    void theCreatorGetsTheFirstLease(Simulation run) {
        share(run);
        CompletableFuture<InodeId> made;
        CompletableFuture<InodeId> found;
        try (var _ = run.faults().begin(FaultKind.HUNG_DISK, run.cluster().leader())) {
            made = later(() -> create(second, ONE));
            VirtualTime.sleep(50 * MS);
            found = later(() -> first.lookup(directory, ONE));
            VirtualTime.sleep(50 * MS);
        }
        assertEquals(made.join(), found.join());
        assertEquals(
                LeaseMode.READ,
                leases(run, 0).mode(made.join()),
                "the creator has had to recall the lease");
    }

    @Scene("programs=0")
    void aCachedNameFollowsEveryRename(Simulation run) {
        share(run);
        InodeId one = create(first, ONE);
        first.rename(directory, ONE, directory, TWO, 0);
        assertNull(first.lookup(directory, ONE));
        assertEquals(one, first.lookup(directory, TWO));

        InodeId other = create(second, ONE);
        first.rename(directory, ONE, directory, TWO, UserProcess.RENAME_EXCHANGE);
        assertEquals(one, first.lookup(directory, ONE));
        assertEquals(other, first.lookup(directory, TWO));

        second.rename(directory, TWO, directory, ONE, 0);
        assertNull(first.lookup(directory, TWO));
        assertEquals(other, first.lookup(directory, ONE));
        assertTrue(isShared(run, 0));
    }

    /** The file's lease is broken and granted again, which its mount does not see as a gap. */
    @Scene("programs=0 mount.dirty-age=60s")
    void aCachedNameDoesNotOutliveASuspension(Simulation run) {
        share(run);
        try (Descriptor file = first.create(directory, ONE, WRITE_ONLY | EXCLUSIVE)) {
            file.write(0, new byte[10], true);
            try (var _ = run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst())) {
                second.rename(directory, ONE, directory, TWO, 0);
            }
            file.fsync(false);
            assertNull(first.lookup(directory, ONE));
        }
    }

    /** The rename stores the data first and queues the size, because it replaces a file. */
    @Scene("programs=0")
    void aRenameWaitsForTheSizeOfItsOwnFile(Simulation run) {
        share(run);
        create(second, TWO);
        try (Descriptor file = first.create(directory, ONE, WRITE_ONLY | EXCLUSIVE)) {
            file.write(0, new byte[10], true);
        }
        first.rename(directory, ONE, directory, TWO, 0);
        assertTrue(isShared(run, 0));
        run.faults().begin(FaultKind.KILL, run.cluster().mounts().getFirst()).close();
        assertEquals(10, second.stat(second.resolve("work/two")).size());
    }

    @Scene("programs=0")
    void aRestartOfTheServerEndsTheLeases(Simulation run) {
        share(run);
        run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
        second.setAttributes(directory, "chmod", AttributeChange.ofMode(0750));
        assertEquals(0750, first.permissions(directory).mode());
    }

    /** Leaves the directory empty and shared, with its permissions cached at both hosts. */
    private void share(Simulation run) {
        if (directory == null) {
            first = process(run, 0);
            second = process(run, 1);
            directory = first.mkdir(InodeId.ROOT, WORK);
        }
        for (int i = 0; i < 8; i++) {
            VirtualTime.sleep(5 * MS);
            create(first, ONE);
            remove(second, ONE);
        }
        first.permissions(directory);
        second.permissions(directory);
        assertTrue(isShared(run, 0) && isShared(run, 1), "the directory is not shared");
        VirtualTime.sleep(5 * MS);
    }

    private static UserProcess process(Simulation run, int mount) {
        return run.cluster().mounts().get(mount).kernel().startProcess();
    }

    private static Leases leases(Simulation run, int mount) {
        return run.cluster().mounts().get(mount).process().newest(Leases.class);
    }

    private boolean isShared(Simulation run, int mount) {
        return leases(run, mount).isSharedDirectory(directory);
    }

    private InodeId create(UserProcess process, Name name) {
        try (Descriptor file = process.create(directory, name, WRITE_ONLY | EXCLUSIVE)) {
            return file.inode();
        }
    }

    private Name remove(UserProcess process, Name name) {
        process.remove(directory, name, false);
        return name;
    }

    private static <T> CompletableFuture<T> later(Supplier<T> call) {
        return CompletableFuture.supplyAsync(call, Thread::startVirtualThread);
    }
}
