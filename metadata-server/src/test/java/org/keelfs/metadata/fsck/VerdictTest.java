package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.base.FsException;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.metadata.fsck.Replica.State;
import org.keelfs.metadata.heal.Reseal;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.Digest;
import org.keelfs.schema.ChunkRow;

/** Verdicts about replicas on the nodes 1, 2 and so on, and the repairs that follow. */
final class VerdictTest {
    private static final ReplicaRepair NONE = new ReplicaRepair(false, false);
    private static final ReplicaRepair REPAIR = new ReplicaRepair(true, false);
    private static final ReplicaRepair FROM_ONE = new ReplicaRepair(true, true);

    private static Replica has(long sealed, long version) {
        return new Replica(new NodeId(0), State.VOTES, sealed, new Digest(version, 0));
    }

    private static Replica is(State state) {
        return Replica.of(new NodeId(0), state);
    }

    private static @Nullable Verdict look(Replica... found) {
        return look(row -> row.withLastWriter(3), found);
    }

    private static @Nullable Verdict look(UnaryOperator<ChunkRow> change, Replica... found) {
        List<Replica> replicas =
                IntStream.range(0, found.length)
                        .mapToObj(
                                i ->
                                        new Replica(
                                                new NodeId(i + 1),
                                                found[i].state(),
                                                found[i].sealed(),
                                                found[i].digest()))
                        .toList();
        var set = new ReplicaSet(replicas.stream().map(Replica::node).toList());
        var row =
                ChunkRow.created(new ChunkId(7), new InodeId(5), 0, 1, new byte[0], set, 0)
                        .withEpoch(9)
                        .withOpened();
        return Verdict.of(change.apply(row), replicas, () -> true);
    }

    private static Verdict bad(Kind kind, Replica... found) {
        Verdict verdict = look(found);
        assertNotNull(verdict);
        assertEquals(kind, verdict.kind());
        return verdict;
    }

    private static Reseal plan(Verdict verdict, int... nodes) {
        List<Candidate> candidates =
                Arrays.stream(nodes)
                        .mapToObj(
                                i ->
                                        new Candidate(
                                                new NodeId(i),
                                                "node" + i,
                                                "",
                                                "",
                                                1L << 40,
                                                0,
                                                0,
                                                true))
                        .toList();
        return ReplicaRepair.plan(verdict, candidates, candidates);
    }

    private static List<NodeId> nodes(int... numbers) {
        return Arrays.stream(numbers).mapToObj(NodeId::new).toList();
    }

    @Test
    void equalVersionsAreFineWhateverTheirSeals() {
        assertNull(look(has(9, 4), has(8, 4), has(9, 4)));
    }

    @Test
    void aReplicaThatMissedWritesIsBroughtUpToDateOnlyByARepair() {
        Verdict behind = bad(Kind.UNDER_REPLICATED, has(9, 4), has(9, 4), has(8, 3));
        assertFalse(NONE.isPossible(behind));
        assertTrue(REPAIR.isPossible(behind));
        Reseal reseal = plan(behind, 1, 2, 3, 4);
        assertEquals(nodes(1, 2, 3), reseal.voters());
        assertEquals(nodes(1, 2, 3), reseal.to().nodes());
        assertEquals(nodes(1, 2, 3), reseal.whole());
        assertTrue(REPAIR.isPossible(bad(Kind.DIVERGING, has(9, 4), has(9, 5), has(9, 4))));
    }

    @Test
    void aFindingSaysWhetherOnlyVersionsDiffer() {
        assertTrue(onlyVersions(bad(Kind.UNDER_REPLICATED, has(9, 4), has(9, 4), has(8, 3))));
        assertTrue(onlyVersions(bad(Kind.DIVERGING, has(9, 4), has(9, 5), has(9, 4))));
        assertFalse(onlyVersions(bad(Kind.DIVERGING, has(9, 5), has(9, 4), is(State.DAMAGED))));
        assertFalse(onlyVersions(bad(Kind.LOST, has(9, 0), has(9, 0), has(9, 0))));
    }

    private static boolean onlyVersions(Verdict verdict) {
        return verdict.finding(new NodeNames(List.of()), "").onlyVersionsDiffer();
    }

    private static List<NodeId> badNodes(Verdict verdict) {
        return verdict.bad().stream().map(Replica::node).toList();
    }

    @Test
    void aSealAboveTheEpochOfTheRowIsNoVote() {
        Verdict verdict = bad(Kind.UNUSABLE, has(1L << 50, 0), has(9, 4), is(State.SILENT));
        assertFalse(REPAIR.isPossible(verdict));
    }

    @Test
    void oneReplicaNeverOutweighsTwoThatAgree() {
        Verdict verdict = bad(Kind.DIVERGING, has(9, 0), has(8, 4), has(8, 4));
        assertEquals(nodes(1), badNodes(verdict));
        assertEquals(new NodeId(2), plan(verdict, 1, 2, 3).repairer());
        assertEquals(
                new NodeId(2),
                plan(bad(Kind.DIVERGING, has(9, 0), has(9, 4), has(9, 4)), 1, 2, 3).repairer());
    }

    @Test
    void theDigestOfTheRowDecidesBetweenOneAndOne() {
        Verdict verdict =
                look(
                        row -> row.handedOver(new Digest(4, 0)),
                        has(9, 5),
                        has(8, 4),
                        is(State.SILENT));
        assertNotNull(verdict);
        assertEquals(nodes(3, 1), badNodes(verdict));
        assertEquals(new NodeId(2), plan(verdict, 1, 2, 3).repairer());
    }

    @Test
    void replicasThatDifferInAnEpochWithoutAWriterWaitForTheSilentOne() {
        Verdict verdict = look(row -> row, has(9, 5), has(9, 4), is(State.SILENT));
        assertNotNull(verdict);
        assertFalse(REPAIR.isPossible(verdict));
        assertTrue(REPAIR.isPossible(bad(Kind.DIVERGING, has(9, 5), has(9, 4), is(State.SILENT))));
    }

    private static Replica nonVoting(long sealed, long version) {
        return new Replica(new NodeId(0), State.NON_VOTING, sealed, new Digest(version, 0));
    }

    @Test
    void aNonVotingReplicaWithTheDigestOfTheRowVotesAgain() {
        Verdict verdict =
                look(
                        row -> row.handedOver(new Digest(4, 0)).withEpoch(12).withLastWriter(0),
                        nonVoting(9, 3),
                        nonVoting(9, 4),
                        is(State.SILENT));
        assertNotNull(verdict);
        assertTrue(REPAIR.isPossible(verdict));
        assertEquals(nodes(2), plan(verdict, 1, 2, 3).voters());
        assertEquals(nodes(1, 2), plan(verdict, 1, 2, 3).whole());
    }

    @Test
    void otherNonVotingReplicasAreTakenOnlyOnRequest() {
        Verdict verdict = bad(Kind.UNUSABLE, nonVoting(8, 3), nonVoting(9, 4), nonVoting(9, 5));
        assertFalse(REPAIR.isPossible(verdict));
        assertTrue(FROM_ONE.isPossible(verdict));
        assertEquals(nodes(2, 3), plan(verdict, 1, 2, 3).voters());
        assertFalse(
                FROM_ONE.isPossible(
                        bad(Kind.UNUSABLE, nonVoting(9, 4), nonVoting(9, 4), is(State.SILENT))));
        assertFalse(
                FROM_ONE.isPossible(
                        bad(Kind.LOST, nonVoting(0, 0), nonVoting(0, 0), nonVoting(0, 0))));
    }

    @Test
    void aReplicaIsBadOnlyIfItLooksTheSameAgain() {
        Verdict before = bad(Kind.UNDER_REPLICATED, has(9, 4), has(9, 4), has(8, 3));
        assertTrue(
                bad(Kind.UNDER_REPLICATED, has(9, 5), has(9, 5), has(8, 3))
                        .confirms(before, false));
        assertFalse(bad(Kind.DIVERGING, has(9, 5), has(9, 5), has(9, 4)).confirms(before, false));
    }

    @Test
    void aReplicaThatChangesAloneIsBad() {
        Verdict before = bad(Kind.DIVERGING, has(9, 4), has(9, 4), has(9, 7));
        assertTrue(bad(Kind.DIVERGING, has(9, 4), has(9, 4), has(9, 8)).confirms(before, false));
    }

    @Test
    void aDamagedReplicaIsReplacedOnItsNode() {
        Verdict damaged = bad(Kind.UNDER_REPLICATED, is(State.DAMAGED), has(9, 4), has(9, 4));
        assertFalse(NONE.isPossible(damaged));
        assertTrue(REPAIR.isPossible(damaged));
        assertEquals(nodes(1, 2, 3), plan(damaged, 1, 2, 3).whole());
    }

    @Test
    void aRemovedNodeIsReplacedAndASilentOneKeepsItsVote() {
        Verdict removed = bad(Kind.UNDER_REPLICATED, is(State.REMOVED), has(9, 4), has(9, 4));
        assertTrue(REPAIR.isPossible(removed));
        assertEquals(nodes(2, 3, 4), plan(removed, 2, 3, 4).to().nodes());
        assertEquals(nodes(1, 2, 3), plan(removed, 2, 3, 4).voters());
        assertThrows(FsException.class, () -> plan(removed, 2, 3));
        Verdict unresponsive = bad(Kind.UNDER_REPLICATED, is(State.SILENT), has(9, 4), has(9, 4));
        assertFalse(FROM_ONE.isPossible(unresponsive));
    }

    @Test
    void aChunkIsOpenedFromOneReplicaOnlyWhenTheOthersAreLostForGood() {
        Verdict lost = bad(Kind.UNUSABLE, is(State.REMOVED), has(9, 4), is(State.REMOVED));
        assertFalse(REPAIR.isPossible(lost));
        assertTrue(FROM_ONE.isPossible(lost));
        Reseal reseal = plan(lost, 2, 3, 4, 5);
        assertEquals(nodes(2), reseal.voters());
        assertEquals(3, reseal.whole().size());
        for (State state : List.of(State.SILENT, State.UNANSWERED)) {
            assertFalse(FROM_ONE.isPossible(bad(Kind.UNUSABLE, is(state), has(9, 4), is(state))));
            assertFalse(
                    FROM_ONE.isPossible(
                            bad(
                                    Kind.UNUSABLE,
                                    is(State.REMOVED),
                                    is(State.REMOVED),
                                    is(State.REMOVED),
                                    is(state),
                                    has(9, 4))));
        }
    }

    @Test
    void aChunkWithoutAnyBytesIsLostIfItsFileHasSome() {
        Replica empty = Replica.of(new NodeId(0), State.VOTES);
        assertFalse(FROM_ONE.isPossible(bad(Kind.LOST, empty, empty, empty)));
        Replica removed = is(State.REMOVED);
        assertFalse(FROM_ONE.isPossible(bad(Kind.LOST, removed, removed, removed)));
        assertFalse(FROM_ONE.isPossible(bad(Kind.LOST, removed, empty, removed)));
        assertFalse(FROM_ONE.isPossible(bad(Kind.UNUSABLE, is(State.SILENT), empty, removed)));
    }

    @Test
    void aBusyChunkIsRepairedOnlyAfterAMissedWrite() {
        for (long writer : new long[] {ChunkRow.SHARED, 3}) {
            Verdict first =
                    look(row -> row.withLastWriter(writer), has(9, 1), has(9, 2), has(9, 3));
            Verdict second =
                    look(row -> row.withLastWriter(writer), has(9, 4), has(9, 5), has(9, 6));
            assertNotNull(second);
            assertFalse(second.confirms(first, false));
            assertTrue(second.confirms(first, true));
        }
    }
}
