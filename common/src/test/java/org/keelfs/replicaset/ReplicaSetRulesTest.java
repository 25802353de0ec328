package org.keelfs.replicaset;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.register.TestReplicas.CHUNK;
import static org.keelfs.register.TestReplicas.WHOLE;
import static org.keelfs.register.TestReplicas.n;
import static org.keelfs.register.TestReplicas.times;

import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.StaleEpoch;
import org.keelfs.register.TestReplicas;
import org.keelfs.register.WriteOutcome;

/** R7 and R9 of DESIGN, "Rules". */
class ReplicaSetRulesTest {
    private static final SectorRun FIRST = new SectorRun(0, 1);
    private static final SectorRun SECOND = new SectorRun(1, 2);

    @Nested
    class R7 {
        private final TestReplicas three = new TestReplicas(3);

        @Test
        void aReplicaThatMissedTheSealIsInstalledFromOneThatMissedNothing() {
            three.down(3);
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            three.down();
            assertEquals(List.of(n(3)), session.behind());
            var outcome = three.run(new CatchUp(session, n(3), times()));
            assertEquals(new CatchUpOutcome.CaughtUp(1), outcome);
            assertTrue(session.readable(n(3), WHOLE));
            assertEquals(List.of(), session.behind());
        }

        @Test
        void whatTheSourceMissedTheTargetHasMissedToo() {
            var five = new TestReplicas(5);
            five.down(4, 5);
            var session = five.open(5, Mode.WRITE);
            five.down(1, 5);
            // n1 misses the run; n4 is asked but not sealed: a majority needs n2, n3 and n4
            var lost = five.write(session, FIRST, "a");
            assertInstanceOf(QuorumLost.class, lost);
            five.down();
            session.beginCatchUp(n(4), n(1));
            session.onCaughtUp(n(4));
            assertFalse(session.readable(n(4), FIRST));
        }

        @Test
        void runsWrittenMeanwhileCountAsMissed() {
            three.down(3);
            var session = three.open(5, Mode.WRITE);
            session.beginCatchUp(n(3), n(1));
            assertInstanceOf(WriteOutcome.Stored.class, three.write(session, FIRST, "a"));
            session.onCaughtUp(n(3));
            assertFalse(session.readable(n(3), FIRST));
            assertTrue(session.readable(n(3), SECOND));
        }

        @Test
        void aSealedReplicaGetsWhatItMissedUnderTheOriginalTimestamp() {
            var session = three.open(5, Mode.WRITE);
            three.down(3);
            var _ = three.write(session, SECOND, "b");
            three.down();
            assertInstanceOf(
                    CatchUpOutcome.CaughtUp.class, three.run(new CatchUp(session, n(3), times())));
            assertEquals(
                    three.node(1).table.stamps(CHUNK, WHOLE),
                    three.node(3).table.stamps(CHUNK, WHOLE));
            assertTrue(session.readable(n(3), WHOLE));
        }

        @Test
        void anInstallThatFoundTheReplicaSealedIsNotTakenForApplied() {
            three.down(3);
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            three.down();
            session.onSealed(n(3));
            assertFalse(session.readable(n(3), FIRST));
        }
    }

    @Nested
    class R9 {
        private final TestReplicas four = new TestReplicas(4);
        private final ReplicaSet old = new ReplicaSet(List.of(n(1), n(2), n(3)));
        private final ReplicaSet changed = new ReplicaSet(List.of(n(2), n(3), n(4)));

        private SealOutcome change() {
            var grant = new ChunkGrant(CHUNK, 6, changed, WHOLE, Mode.READ, new SessionId(7));
            return four.run(new SealRound(new SealPlan(grant, old, null, times())));
        }

        /** Otherwise the new set would have one replica less than it counts. */
        @Test
        void whoJoinsHasTheChunkBeforeItIsOpen() {
            four.down(4);
            var _ = four.write(four.open(5, Mode.WRITE), FIRST, "a");
            four.down();
            assertEquals(
                    changed.nodes(), assertInstanceOf(SealOutcome.Sealed.class, change()).sealed());
            assertEquals(
                    four.node(2).table.stamps(CHUNK, WHOLE),
                    four.node(4).table.stamps(CHUNK, WHOLE));
        }

        @Test
        void withoutTheNodeThatJoinsNothingChanges() {
            var _ = four.open(5, Mode.WRITE);
            four.down(4);
            assertInstanceOf(QuorumLost.class, change());
        }

        @Test
        void whoCopiedTheChunkBeforeHasNoVoteAndGetsOnlyWhatChangedSince() {
            four.down(4);
            var session = four.open(5, Mode.WRITE);
            var _ = four.write(session, SECOND, "b");
            assertTrue(four.node(4).fill(four.node(1)));
            var _ = four.write(session, FIRST, "a");
            four.down();
            var promised = four.node(4).ask(new RegisterRequest.Promise(CHUNK, 5, null));
            assertEquals(0, assertInstanceOf(RegisterReply.Promised.class, promised).sealed());
            assertInstanceOf(SealOutcome.Sealed.class, change());
            assertEquals(
                    four.node(2).table.stamps(CHUNK, WHOLE),
                    four.node(4).table.stamps(CHUNK, WHOLE));
            assertEquals(1, four.node(4).sectorsInstalled());
            assertFalse(four.node(4).fill(four.node(1)), "it has a replica of its own now");
        }

        @Test
        void aNewerEpochEndsTheChange() {
            var _ = four.open(7, Mode.READ);
            assertInstanceOf(StaleEpoch.class, change());
        }
    }
}
