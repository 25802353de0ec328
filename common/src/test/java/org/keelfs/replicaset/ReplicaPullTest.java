package org.keelfs.replicaset;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;

/** What a member takes from sources that disagree (R7). */
class ReplicaPullTest {
    private final ReplicaPull pull =
            new ReplicaPull(new RegisterRequest.Stamps(new ChunkId(1), 5, new SectorRun(0, 8)));

    private static StampRun hole(int sector, long epoch, long counter) {
        return new StampRun(new SectorRun(sector, 1), new Timestamp(epoch, counter, 1), true);
    }

    private void answer(int node, long sealed, StampRun... stamps) {
        pull.onStamps(
                new NodeId(node),
                new RegisterReply.StampsAnswer(List.of(stamps), sealed, Digest.EMPTY));
    }

    @Test
    void oneOfTwoSourcesCannotInventAValue() {
        answer(1, 5, hole(0, 5, 1), hole(1, 5, 99));
        answer(2, 5, hole(0, 5, 1), hole(1, 5, 2));
        assertEquals(List.of(hole(0, 5, 1)), pull.plan(List.of()));
        assertEquals(
                List.of(),
                pull.take(
                        List.of(new ValueRun(new SectorRun(0, 2), new Timestamp(5, 99, 1), null))));
    }

    @Test
    void theOnlySourceGivesNeitherOlderNorImpossibleValues() {
        answer(1, 5, hole(0, 5, 1), hole(1, 5, 2), hole(2, 6, 1));
        answer(2, 4, hole(3, 4, 7));
        assertEquals(List.of(hole(1, 5, 2)), pull.plan(List.of(hole(0, 5, 3))));
    }
}
