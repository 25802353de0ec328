package org.keelfs.metadata.raft;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.FileTrees;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.log.replicated.Proposer;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.RpcException;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.pki.CertificateAuthority;

/** Three members in this process. A record is a volume row, whose key material is its ballast. */
class RaftMemberTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    @TempDir Path scratch;
    private final List<Throwable> fatal = new CopyOnWriteArrayList<>();
    private TestMember first;
    private TestMember second;
    private TestMember third;
    private RatisLog log;

    private record Put(int from, int count, int bytes) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            for (int id = from; id < from + count; id++) {
                tables.putVolume(
                        new VolumeRow(id, "v" + id, 1 << 20, 3, new byte[bytes], InodeId.ROOT));
            }
            return true;
        }
    }

    /** Volume 1 is from the time of the local log. */
    @BeforeEach
    void found() throws IOException {
        var authority = CertificateAuthority.create(scratch.resolve("pki"));
        first = new TestMember(authority, "m1", scratch.resolve("m1"), fatal::add);
        second = new TestMember(authority, "m2", scratch.resolve("m2"), fatal::add);
        third = new TestMember(authority, "m3", scratch.resolve("m3"), fatal::add);
        try (var local = RocksStore.open(first.directory.resolve("store"), StoreBudget.SMALL)) {
            local.change(new Put(1, 1, 0)::apply);
        }
        log = first.found();
        first.add(second);
    }

    @AfterEach
    void close() throws IOException {
        third.close();
        second.close();
        first.close();
        assertEquals(List.of(), fatal);
    }

    private static void commit(MetadataLog to, Put put) {
        to.submitSynced(put).orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
    }

    private static int volumes(TestMember member) {
        return member.raft().read(tables -> tables.volumes().size());
    }

    private static void awaitVolumes(int count, TestMember member) {
        await().atMost(PATIENCE).until(() -> volumes(member) == count);
    }

    @Test
    void aRecordOfSeveralEntriesArrivesWholeAndTheNextLeaderHasIt() throws IOException {
        first.add(third);
        CompletableFuture<Boolean> done = log.submitSynced(new Put(2, 100, 60_000));
        int seen =
                await().atMost(PATIENCE)
                        .pollInterval(Duration.ofMillis(1))
                        .until(() -> volumes(second), count -> count > 1);
        assertEquals(101, seen);
        done.join();
        first.raft().handOver();
        assertTrue(log.submit(new Put(200, 1, 0)).isCompletedExceptionally());
        RatisLog next = TestMember.awaitLeader(second, third).getValue();
        assertEquals(log.appliedPosition(), next.appliedPosition());
        commit(next, new Put(102, 1, 0));
        awaitVolumes(102, first);
    }

    @Test
    void aLeaderWithoutAMajorityCommitsNothingAndStopsLeading() throws IOException {
        second.close();
        CompletableFuture<Boolean> lost = log.submitSynced(new Put(2, 1, 0));
        await().atMost(Duration.ofNanos(2 * Proposer.LEADS_NS))
                .until(() -> !log.mayServe(System.nanoTime()));
        await().atMost(PATIENCE).until(lost::isDone);
        assertTrue(lost.isCompletedExceptionally() && log.hasEnded());
        assertEquals(1, volumes(first));
        assertThrows(RpcException.class, () -> log.read(Tables::volumes));
    }

    @Test
    @Tag("extended")
    void aFollowerThatHasMissedPurgedEntriesGetsASnapshotAndRestartsFromIt() throws IOException {
        first.add(third);
        third.close();
        for (int id = 2; id <= 201; id++) {
            commit(log, new Put(id, 1, 60_000));
        }
        // The leader keeps its snapshot for a while after it has sent one. So another one leads.
        first.raft().handOver();
        RatisLog next = TestMember.awaitLeader(second).getValue();
        second.snapshot();
        await().atMost(PATIENCE)
                .until(
                        () ->
                                segments(second).stream()
                                        .noneMatch(file -> file.toString().contains("log_0-")));
        long before = RaftSnapshot.latest(third.storage()).position();
        third.start();
        commit(next, new Put(202, 1, 0));
        awaitVolumes(202, third);
        assertTrue(RaftSnapshot.latest(third.storage()).position() > before);

        third.close();
        FileTrees.delete(third.directory.resolve("store")); // As after a crash in the replacement.
        third.start();
        awaitVolumes(202, third);
    }

    @Test
    void aFollowerKeepsOnlyTheLatestAttemptToSendASnapshot() throws IOException {
        awaitVolumes(1, second);
        long term = RaftSnapshot.latest(second.storage()).getTerm();
        for (String attempt : List.of("a", "b", "c")) {
            assertEquals(InstallSnapshotResult.SUCCESS, first.sendChunk(second, term, attempt, 0));
        }

        assertThrows(IOException.class, () -> first.sendChunk(second, term, "b", 1));
        assertEquals(InstallSnapshotResult.SUCCESS, first.sendChunk(second, term, "c", 1));
        Path received = second.storage().resolve("tmp");
        assertEquals(List.of(received.resolve("snapshot-c")), RaftSnapshot.children(received));
    }

    @Test
    void aTornLastEntryIsNoDamageButALostConfirmedEntryIs() throws IOException {
        commit(log, new Put(2, 1, 5_000));
        awaitVolumes(2, second);
        second.close();
        Path segment = segments(second).getLast();
        byte[] whole = Files.readAllBytes(segment);
        byte[] damaged = whole.clone();
        damaged[3_000] ^= 1;
        Files.write(segment, damaged);
        IOException refused = assertThrows(IOException.class, second::start);
        assertTrue(
                refused.getMessage().contains("keelfs metadata remove m2"), refused.getMessage());
        assertArrayEquals(damaged, Files.readAllBytes(segment));

        Files.write(segment, whole);
        Files.write(segment, new byte[] {100, 8, 1, 16}, StandardOpenOption.APPEND);
        first.close();
        first.start();
        second.start();
        commit(TestMember.awaitLeader(first, second).getValue(), new Put(3, 1, 0));
        awaitVolumes(3, second);
    }

    @Test
    @Tag("extended")
    void anOlderCopyOfAMemberIsRefused() throws Exception {
        second.close();
        Path copy = scratch.resolve("copy");
        assertEquals(
                0,
                new ProcessBuilder("cp", "-a", second.directory.toString(), copy.toString())
                        .start()
                        .waitFor());
        first.close();
        first.start();
        second.start();
        RatisLog next = TestMember.awaitLeader(first, second).getValue();
        for (int id = 2; id <= 6; id++) {
            commit(next, new Put(id, 1, 0));
        }
        first.close();
        second.close();
        FileTrees.delete(second.directory);
        Files.move(copy, second.directory);

        first.start();
        second.start();

        await().atMost(PATIENCE).until(() -> !fatal.isEmpty());
        second.close();
        assertTrue(fatal.getFirst().getMessage().contains("older copy"), fatal::toString);
        fatal.clear();
        IOException refused = assertThrows(IOException.class, second::start);
        assertTrue(
                refused.getMessage().contains("keelfs metadata remove m2"), refused.getMessage());
    }

    @Test
    void aMemberEndsWithoutItsVoteAndStartsWithTheLastWholeOne() throws IOException {
        commit(log, new Put(2, 1, 0));
        second.close();
        first.close();
        Path file = second.storage().resolve("current/raft-meta");
        String whole = Files.readString(file);
        var failures = new ArrayList<Throwable>();
        var vote = new VoteFile(second.storage(), failures::add);

        leaveEmpty(file);
        assertThrows(IOException.class, vote::keep);
        assertEquals(1, failures.size());
        vote.recover();
        assertEquals(whole, Files.readString(file));

        leaveEmpty(file);
        leaveEmpty(first.storage().resolve("current/raft-meta"));
        first.start();
        second.start();
        commit(TestMember.awaitLeader(first, second).getValue(), new Put(3, 1, 0));
        awaitVolumes(3, second);
    }

    /** As Ratis does on a full disk. */
    private static void leaveEmpty(Path file) throws IOException {
        Files.delete(file);
        Files.createFile(file);
    }

    @Test
    void theLogOfASurvivorCompletesItsDatabase() throws IOException {
        Path older = scratch.resolve("older");
        log.checkpoint(older);
        commit(log, new Put(2, 3, 0));
        first.close();
        second.close();
        try (var store = RocksStore.open(older, StoreBudget.SMALL)) {
            RaftSalvage.applyLog(second.directory, store);
            assertEquals(4, store.read(Tables::volumes).size());
        }
    }

    private static List<Path> segments(TestMember member) throws IOException {
        return RaftSnapshot.children(member.storage().resolve("current")).stream()
                .filter(file -> file.getFileName().toString().startsWith("log_"))
                .toList();
    }
}
