package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.model.Timestamp;
import org.keelfs.register.RegisterReply.Reason;
import org.keelfs.register.RegisterReply.Refused;
import org.keelfs.register.RegisterRequest.Install;
import org.keelfs.register.RegisterRequest.Probe;
import org.keelfs.register.RegisterRequest.Promise;
import org.keelfs.register.RegisterRequest.Read;
import org.keelfs.register.RegisterRequest.Stamps;
import org.keelfs.register.RegisterRequest.Write;

/**
 * R12: a node that lost data neither votes nor shows what it has, until healing commits its set
 * again.
 */
class NonVotingReplicaTest {
    private static final long CREATED = 5;
    private static final long NON_VOTING = 10;
    private static final Membership BEFORE = new Membership(true, CREATED, 0, null);

    private final TestReplicas.Replica node = new TestReplicas(1).node(1);

    @BeforeEach
    void writeAndLose() {
        assertEquals(1, TestReplicas.allocated(node.ask(write(CREATED), CREATED)));
        node.table.setNonVoting(NonVoting.since(NON_VOTING));
    }

    private static Write write(long epoch) {
        var run = TestReplicas.FIRST;
        return new Write(
                TestReplicas.CHUNK,
                epoch,
                run,
                new Timestamp(epoch, 1, 1),
                TestReplicas.Bytes.of("a", run));
    }

    @Test
    void itGivesNoVoteAndEndsNoEpoch() {
        for (boolean known : List.of(true, false)) {
            for (long epoch : List.of(CREATED, NON_VOTING + 1)) {
                var reason = new Refused(Reason.NON_VOTING);
                assertEquals(reason, ask(new Promise(TestReplicas.CHUNK, epoch, null)));
                assertEquals(reason, ask(new Probe(TestReplicas.CHUNK, epoch)));
                assertEquals(
                        reason, ask(new Stamps(TestReplicas.CHUNK, epoch, TestReplicas.WHOLE)));
                var unsealed = new RegisterReply.Unsealed(0);
                assertEquals(unsealed, ask(write(epoch)));
                assertEquals(
                        unsealed, ask(new Read(TestReplicas.CHUNK, epoch, TestReplicas.FIRST)));
            }
            if (known) {
                assertEquals(CREATED, node.state().sealed(), "what is here stays");
                assertInstanceOf(DropOutcome.Dropped.class, node.drop(0, false));
            }
        }
        assertNull(node.state());
    }

    @Test
    void onlyHealingInstallsAndOnlyItsCommitGivesTheVoteBack() {
        var fix = new ValueRun(TestReplicas.FIRST, new Timestamp(CREATED, 9, 1), null);
        var digest = SectorHash.of(fix.run(), fix.timestamp());
        var install = new Install(TestReplicas.CHUNK, NON_VOTING + 1, List.of(fix), digest);
        assertEquals(new Refused(Reason.NON_VOTING), ask(install));
        var healing = new Membership(true, CREATED, 0, null, true);
        assertEquals(new RegisterReply.Applied(-1), node.ask(install, healing));
        assertEquals(new RegisterReply.Stale(NON_VOTING + 1), ask(write(CREATED)));

        var promise = new Promise(TestReplicas.CHUNK, NON_VOTING + 2, null);
        assertEquals(new Refused(Reason.NON_VOTING), node.ask(promise, healing));
        var committed = new Membership(true, NON_VOTING + 1, 0, null);
        assertEquals(
                new RegisterReply.Promised(NON_VOTING + 1, digest), node.ask(promise, committed));
    }

    @Test
    void aRescueTakesTheNewestSectorsOfAllVoters() {
        var replicas = new TestReplicas(3);
        var session = replicas.open(CREATED, ChunkGrant.Mode.WRITE);
        var _ = replicas.write(session, TestReplicas.FIRST, "old");
        replicas.down(1, 2);
        var _ = replicas.write(session, TestReplicas.FIRST, "new");
        replicas.down();
        Digest newest = replicas.node(3).state().digest();
        var grant = replicas.grant(NON_VOTING, ChunkGrant.Mode.READ);
        var plan =
                new SealPlan(grant, grant.set(), grant.set().nodes(), null, TestReplicas.times());
        assertEquals(
                new SealOutcome.Sealed(NON_VOTING, grant.set().nodes(), newest),
                replicas.run(new RescueSeal(plan)));
    }

    @Test
    void aMemberSinceThenWasNeverWithoutData() {
        var _ = node.drop(0, false);
        long created = NON_VOTING + 1;
        var membership = new Membership(true, created, created, null);
        assertEquals(1, TestReplicas.allocated(node.ask(write(created), membership)));
    }

    private RegisterReply ask(RegisterRequest request) {
        return node.ask(request, BEFORE);
    }
}
