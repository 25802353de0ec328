package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.host.VirtualTime.US;
import static org.keelfs.model.InodeId.ROOT;

import java.io.File;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;

/**
 * The leader of the metadata servers is replaced at a bad moment. A leader that is cut off from its
 * followers still takes calls for up to a second, but can commit none of them.
 */
@Tag(Tags.EXTENDED)
final class LeaderCutScenesTest {
    private static final String GROUP = "servers=3 programs=0";
    private static final int CHUNK_BYTES = 1 << 20;

    @Scene(GROUP)
    void syncedNamesSurviveTheCutOfTheLeader(Simulation run) {
        duringCut(run, () -> makeDirectory(first(run), "once"));
        assertNotNull(process(second(run)).resolve("once"), "a synced directory");

        duringCut(
                run,
                () -> {
                    // The mount then sends its batch again, to the same leader.
                    var made = inBackground(() -> makeDirectory(first(run), "twice"));
                    VirtualTime.sleep(100 * MS);
                    for (int i = 0; i < 30; i++) {
                        run.faults().resetSoon(first(run).host(), 20 * US);
                    }
                    return made.join();
                });
        assertNotNull(process(second(run)).resolve("twice"), "a directory that was sent twice");
    }

    @Scene(GROUP)
    void bytesInANewChunkSurviveTheCutOfTheLeader(Simulation run) {
        var file = VersionedFile.create(first(run), "f");
        byte[] bytes = VersionedFile.bytesOf(1);
        try (Descriptor writer = file.open(first(run), OpenFlags.READ_WRITE)) {
            writer.truncate(3 * CHUNK_BYTES);
            writer.fsync(false);
            duringCut(
                    run,
                    () -> {
                        int written = writer.write(2 * CHUNK_BYTES, bytes, false);
                        writer.fsync(true);
                        return written;
                    });
        }
        try (Descriptor reader = file.open(second(run), OpenFlags.READ_ONLY)) {
            assertArrayEquals(bytes, reader.read(2 * CHUNK_BYTES, bytes.length), "synced bytes");
        }
    }

    /** The mount dies, because it would otherwise repeat the truncation at the next leader. */
    @Scene(GROUP + " metadata.heartbeat=200ms")
    void aFileWhoseTruncationIsNotCommittedKeepsItsBytes(Simulation run) {
        var file = VersionedFile.create(first(run), "f");
        Descriptor writer = file.open(first(run), OpenFlags.READ_WRITE);
        Executable truncate =
                () -> {
                    writer.truncate(0);
                    writer.fsync(false);
                };
        duringCut(
                run,
                () -> {
                    var failure = inBackground(() -> assertThrows(FailedCall.class, truncate));
                    VirtualTime.sleep(500 * MS);
                    run.faults().begin(FaultKind.KILL, first(run)).close();
                    return failure.join();
                });
        file.assertHas(second(run), 1);
    }

    @Scene(GROUP + " mounts=1")
    void confirmedCommandsSurviveTheCutOfTheLeader(Simulation run) {
        run.cluster().require("snapshot create older");
        assertLasts(run, "group add staff", "group list", list -> list.contains("staff"));
        assertLasts(
                run,
                "quota set --user 1000 --files 1234567",
                "quota list --json",
                list -> list.contains("1234567"));
        assertLasts(run, "snapshot create newer", "snapshot list", list -> list.contains("newer"));
        assertLasts(run, "snapshot remove older", "snapshot list", list -> !list.contains("older"));
    }

    /** The command may fail. If it succeeds, the next leader must list its effect. */
    private static void assertLasts(
            Simulation run, String command, String listing, Predicate<String> showsEffect) {
        if (duringCut(run, () -> run.cluster().keelfs(command)).exitCode() == 0) {
            assertTrue(showsEffect.test(run.cluster().require(listing)), command + " is lost");
        }
    }

    @Scene(GROUP)
    void aServerThatLeadsAgainHasForgottenItsLastTerm(Simulation run) {
        ServerHost original = run.cluster().leader();
        var file = VersionedFile.create(first(run), "f");
        duringCut(run, () -> makeDirectory(first(run), "gone"));
        UserProcess remover = process(second(run));
        remover.remove(ROOT, Name.of("gone"), true);
        remover.fsyncDirectory(ROOT);
        try (Descriptor writer = file.open(second(run), OpenFlags.READ_WRITE)) {
            elect(run, original, () -> writer.write(0, VersionedFile.bytesOf(2), true));
            writer.fsync(false);
        }
        assertNull(process(first(run)).resolve("gone"), "a removed directory");
        file.assertHas(first(run), 2);
    }

    /** Lets the third server fall behind, so that only the wanted one can win the election. */
    private static void elect(Simulation run, ServerHost wanted, Runnable beforeCut) {
        do {
            ServerHost leader = run.cluster().leader();
            VirtualTime.sleep(2 * S);
            var third = run.cluster().followers().stream().filter(each -> !each.equals(wanted));
            var lag = run.faults().begin(FaultKind.CUT_FROM_SERVERS, third.toList());
            VirtualTime.sleep(700 * MS);
            beforeCut.run();
            try (var _ = run.faults().begin(FaultKind.CUT_FROM_SERVERS, leader)) {
                lag.close();
                awaitSuccessor(run, leader);
            }
        } while (!run.cluster().leader().equals(wanted));
    }

    /**
     * Each new directory inherits the ACL, so that one batch changes more rows than one entry of
     * the log carries. The followers get the first entry, and the leader's disk stops the others.
     */
    @Scene(GROUP)
    void aRecordInSeveralEntriesIsAppliedWholeOrNotAtAll(Simulation run) {
        byte[] acl = largeAcl();
        UserProcess maker = process(first(run));
        InodeId parent = maker.mkdir(ROOT, Name.of("parent"));
        maker.setXattr(parent, Acl.DEFAULT, acl);
        maker.mkdir(parent, Name.of("first"));
        VirtualTime.sleep(100 * MS); // An fsync would end the construction, and so the batching.
        int count = 12;
        duringFault(
                run,
                FaultKind.HUNG_DISK,
                0,
                () -> {
                    for (int i = 0; i < count; i++) {
                        maker.mkdir(parent, Name.of("d" + i));
                    }
                    maker.fsyncDirectory(parent);
                    return parent;
                });
        UserProcess reader = process(second(run));
        for (int i = 0; i < count; i++) {
            InodeId child = Objects.requireNonNull(reader.lookup(parent, Name.of("d" + i)), "lost");
            assertEquals(acl.length, reader.xattrLength(child, Acl.DEFAULT), "an inherited ACL");
        }
    }

    /** 60 KB in the format of linux/posix_acl_xattr.h: the owner, many users, and the rest. */
    private static byte[] largeAcl() {
        int users = 7_500;
        var acl = ByteBuffer.allocate(4 + 8 * (users + 4)).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
        for (int tag : new int[] {0x01, 0x02, 0x04, 0x10, 0x20}) {
            for (int i = 0; i < (tag == 0x02 ? users : 1); i++) {
                acl.putShort((short) tag).putShort((short) 7).putInt(tag == 0x02 ? i : -1);
            }
        }
        return acl.array();
    }

    /** After the third round, each server has once fallen silent because of its disk. */
    @Scene(GROUP + " mounts=1")
    void serversThatHaveGivenWayLeadAgainWhenTheyAreNeeded(Simulation run) {
        for (int round = 0; round < 3; round++) {
            String name = "round" + round;
            duringFault(run, FaultKind.HUNG_DISK, 3 * S, () -> makeDirectory(first(run), name));
        }
    }

    @Scene(GROUP)
    void aDeposedLeaderRenewsNoLeases(Simulation run) {
        var file = VersionedFile.create(first(run), "f");
        assertEquals(1, file.versionAt(first(run)));
        CompletableFuture<Long> seen;
        try (var _ = run.faults().begin(FaultKind.SPLIT, first(run))) {
            seen = saveAndLook(run, file, 2);
        }
        assertEquals(2, seen.join(), "the version after another mount's fsync");
    }

    /**
     * The leader is paused at the very end of a commit. It may then learn of the commit only after
     * its successor has given the first mount's lease away.
     */
    @Scene(GROUP + " metadata.lease-term=3s metadata.renew=400ms")
    void aCommitThatEndsAfterAPauseRenewsNoLeases(Simulation run) {
        var file = VersionedFile.create(first(run), "f");
        for (int version = 2; version <= 3; version++) {
            assertEquals(version - 1, file.versionAt(first(run)));
            ServerHost leader = run.cluster().leader();
            String name = "round" + version;
            var made = inBackground(() -> makeDirectory(second(run), name));
            awaitWriteToTables(run, leader);
            CompletableFuture<Long> seen;
            try (var _ = run.faults().begin(FaultKind.SPLIT, first(run))) {
                try (var _ = run.faults().begin(FaultKind.PAUSE, leader)) {
                    seen = saveAndLook(run, file, version);
                }
                VirtualTime.sleep(1_500 * MS);
            }
            assertEquals(version, seen.join(), "the version after another mount's fsync");
            made.join();
        }
    }

    /** Looks at RocksDB's write-ahead log after nearly every step of the scheduler. */
    private static void awaitWriteToTables(Simulation run, ServerHost server) {
        File store = run.cluster().files().data(server.toString()).resolve("store").toFile();
        File[] logs = Objects.requireNonNull(store.listFiles((_, name) -> name.endsWith(".log")));
        File newest = Collections.max(List.of(logs));
        long lengthBefore = newest.length();
        long endNs = VirtualTime.now() + 100 * MS;
        while (newest.length() == lengthBefore && VirtualTime.now() < endNs) {
            Thread.yield();
        }
    }

    /** The first leader has promised the absent mount a longer term than its successor would. */
    @Scene(GROUP + " metadata1.lease-term=25s")
    void theNextLeaderWaitsForTheWholeTermOfAnAbsentMount(Simulation run) {
        var file = VersionedFile.create(first(run), "f");
        assertEquals(1, file.versionAt(first(run)));
        CompletableFuture<Long> seen;
        try (var _ = run.faults().begin(FaultKind.ISOLATE, first(run));
                var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
            seen = saveAndLook(run, file, 2);
        }
        assertEquals(2, seen.join(), "the version after another mount's fsync");
    }

    /**
     * The second mount saves a version. The first one, which may have to wait, then asks for it.
     */
    private static CompletableFuture<Long> saveAndLook(
            Simulation run, VersionedFile file, int version) {
        file.save(second(run), version);
        var seen = inBackground(() -> file.versionAt(first(run)));
        VirtualTime.sleep(100 * MS);
        return seen;
    }

    /** The next leader does not know the lease in that reply, and so would never recall it. */
    @Scene(GROUP)
    void aLateReplyOfTheLastLeaderGrantsNoLease(Simulation run) {
        var file = VersionedFile.create(first(run), "f");
        file.save(second(run), 2);
        ServerHost leader = run.cluster().leader();
        VirtualHost reader = first(run).host();
        Runnable deliver =
                SeededScheduler.active()
                        .network()
                        .partition((from, to) -> from.equals(leader.host()) && to.equals(reader));
        CompletableFuture<Long> seen;
        try (var _ = run.faults().beginCustom(FaultKind.ONE_WAY, leader, deliver)) {
            seen = inBackground(() -> file.versionAt(first(run)));
            // This call ends when both mounts have reclaimed their leases.
            duringFault(
                    run,
                    FaultKind.CUT_FROM_SERVERS,
                    200 * MS,
                    () -> makeDirectory(second(run), "later"));
        }
        assertEquals(2, seen.join());
        file.save(second(run), 3);
        assertEquals(3, file.versionAt(first(run)), "the version after another mount's fsync");
    }

    /**
     * A mount recognizes a new server by its higher incarnation. The one that it gets when it
     * resumes is an epoch which no row of the tables records.
     */
    @Scene("programs=0")
    void aMountThatHasResumedReclaimsItsLeasesAfterARestart(Simulation run) {
        assertNull(process(first(run)).resolve("before"));
        try (var _ = run.faults().begin(FaultKind.ISOLATE, first(run))) {
            makeDirectory(second(run), "before");
        }
        assertNotNull(process(first(run)).resolve("before"));
        long suspensions = run.journal().count("suspended");
        run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
        makeDirectory(first(run), "after");
        assertEquals(suspensions, run.journal().count("suspended"), "lines about suspensions");
    }

    /** Waits first, because most replies would wait for the pending records of earlier calls. */
    private static <T> T duringCut(Simulation run, Supplier<T> calls) {
        return duringFault(run, FaultKind.CUT_FROM_SERVERS, 4 * S, calls);
    }

    /** Begins the calls together with a fault of the leader, which lasts until another leads. */
    private static <T> T duringFault(
            Simulation run, FaultKind kind, long delayNs, Supplier<T> calls) {
        VirtualTime.sleep(delayNs);
        ServerHost leader = run.cluster().leader();
        CompletableFuture<T> result;
        try (var _ = run.faults().begin(kind, leader)) {
            result = inBackground(calls);
            awaitSuccessor(run, leader);
        }
        return result.join();
    }

    private static void awaitSuccessor(Simulation run, ServerHost leader) {
        assertTrue(
                VirtualTime.await(30 * S, () -> !run.cluster().leader().equals(leader)),
                "no other server leads");
    }

    private static InodeId makeDirectory(MountHost mount, String name) {
        UserProcess process = process(mount);
        InodeId made = process.mkdir(ROOT, Name.of(name));
        process.fsyncDirectory(ROOT);
        return made;
    }

    private static <T> CompletableFuture<T> inBackground(Supplier<T> calls) {
        return CompletableFuture.supplyAsync(calls, Thread::startVirtualThread);
    }

    private static UserProcess process(MountHost mount) {
        return mount.kernel().startProcess();
    }

    private static MountHost first(Simulation run) {
        return run.cluster().mounts().get(0);
    }

    private static MountHost second(Simulation run) {
        return run.cluster().mounts().get(1);
    }
}
