package org.keelfs.it.scene;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.report.SessionReport;

/**
 * A lock is lost only if another host has had it. The metadata server restarts while the holder is
 * away, so that only the stamps can tell.
 */
@Tag(Tags.EXTENDED)
final class KeptLockScenesTest {
    private MountShell holder;
    private MountShell other;

    @Scene("programs=0 mount.dirty-age=30s")
    void aLockOutlastsChangesOfItsFile(Simulation run) {
        prepare(run);
        try (var _ = lockAndWrite()) {
            whileAway(
                    run,
                    () -> {
                        other.process()
                                .setAttributes(
                                        other.inode("lock"), "chmod", AttributeChange.ofMode(0600));
                        other.append("lock", "text");
                    });
            assertNothingIsLost();
            try (Descriptor second = other.open("lock")) {
                assertFalse(second.lock(true, FileLock.Type.EXCLUSIVE, false));
            }
        }
    }

    @Scene("programs=0 mount.dirty-age=30s limited=1 private=0")
    void aLockOutlastsTheRemovalOfItsFile(Simulation run) {
        prepare(run);
        try (var _ = lockAndWrite()) {
            whileAway(run, () -> other.remove("lock"));
            assertNothingIsLost();
        }
    }

    @Scene("programs=0 mount.dirty-age=30s")
    void changesUnderAReleasedLockOutlastTheRemovalOfItsFile(Simulation run) {
        prepare(run);
        Descriptor lock = lockAndWrite();
        try (Descriptor data = holder.open("data")) {
            VirtualTime.sleep(4 * S);
            data.write(0, "new".getBytes(UTF_8), true);
            lock.close();
            VirtualTime.sleep(2 * S);
            whileAway(run, () -> other.remove("lock"));
            assertNothingIsLost();
        }
    }

    @Scene("programs=0 mount.dirty-age=30s")
    void aLockThatWasTakenBeforeTheRemovalIsLostAndItsJobIsReported(Simulation run) {
        prepare(run);
        var watch = new ClusterWatch(run);
        String line = "stopped: job ";
        try (var _ = lockAndWrite()) {
            whileAway(
                    run,
                    () -> {
                        try (Descriptor second = other.open("lock")) {
                            assertTrue(second.lock(true, FileLock.Type.SHARED, false));
                            other.remove("lock");
                        }
                    });
            assertEquals(
                    Errno.EIO, assertThrows(FailedCall.class, () -> holder.mkdir("late")).errno());
            watch.await(
                    "an alert",
                    status ->
                            SessionReport.alerts(status).stream()
                                    .anyMatch(alert -> alert.text().startsWith(line)));
        }
        watch.await(
                "the end of the stop",
                status -> !SessionReport.lines(status).toString().contains(line));
        assertEquals("old", other.text("data"));
    }

    @Scene("programs=0 metadata.abandon=20s metadata.evict-after=1m")
    void aSuspendedHostIsEvictedAfterTheConfiguredTime(Simulation run) {
        prepare(run);
        var watch = new ClusterWatch(run);
        whileAway(
                run,
                () -> {
                    VirtualTime.sleep(30 * S);
                    assertEquals(2, run.cluster().status().getMountsCount());
                    watch.await("the eviction", status -> status.getMountsCount() == 1);
                });
    }

    private void prepare(Simulation run) {
        holder = MountShell.on(run, 1);
        other = MountShell.on(run, 2);
        other.open("lock").close();
        other.append("data", "old");
    }

    /** Closing the result releases the lock. */
    private Descriptor lockAndWrite() {
        Descriptor lock = holder.process().open(holder.inode("lock"), OpenFlags.READ_ONLY);
        assertTrue(lock.lock(true, FileLock.Type.EXCLUSIVE, true));
        holder.open("data").write(0, "new".getBytes(UTF_8), true); // A close would store it.
        return lock;
    }

    private void whileAway(Simulation run, Runnable steps) {
        try (var _ = run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getFirst())) {
            run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
            other.mkdir("back");
            steps.run();
            // A removed file is kept for some seconds.
            VirtualTime.sleep(10 * S);
        }
    }

    private void assertNothingIsLost() {
        holder.append("data", "er");
        assertEquals("newer", other.text("data"));
    }
}
