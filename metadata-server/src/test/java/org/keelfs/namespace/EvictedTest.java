package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

class EvictedTest {
    private final Tables tables = StoredTables.inMemory();

    private SessionRow open(long id) {
        var row = SessionRow.open(new SessionId(id), 1, InodePool.EMPTY);
        tables.putSession(row);
        return row;
    }

    private ChunkRow writtenBy(long session) {
        var set = new ReplicaSet(List.of(new NodeId(1), new NodeId(2), new NodeId(3)));
        return ChunkRow.created(new ChunkId(1), new InodeId(2), 0, 1, new byte[0], set, session);
    }

    @Test
    void rowsOfEvictedSessionsAreBounded() {
        assertFalse(Evicted.isAny(tables));
        SessionRow living = open(3);
        for (long id = 10; id < 10 + 3L * Evicted.ROWS_MAX; id++) {
            Evicted.evict(tables, open(id));
        }
        assertEquals(Evicted.ROWS_MAX + 1, tables.sessions().size());
        assertEquals(SessionRow.State.OPEN, tables.session(living.id()).state());
        assertNull(tables.session(new SessionId(10)));
        assertTrue(Evicted.isAny(tables));
    }

    @Test
    void whatTheyCouldReachStaysKnown() {
        SessionRow living = open(3);
        for (long id = 10; id < 20 + Evicted.ROWS_MAX; id++) {
            Evicted.evict(tables, open(id));
        }
        long last = 19 + Evicted.ROWS_MAX;
        assertTrue(Evicted.couldReach(tables, writtenBy(10)));
        assertTrue(Evicted.couldReach(tables, writtenBy(last)));
        assertFalse(Evicted.couldReach(tables, writtenBy(living.id().value())));
        assertFalse(Evicted.couldReach(tables, writtenBy(last + 1)));
        assertFalse(Evicted.couldReach(tables, writtenBy(0)));
    }

    @Test
    void anEpochFromBeforeASuspensionNeedsAFenceAlsoAfterTheReturn() {
        SessionId id = open(3).id();
        assertFalse(Evicted.couldReach(tables, writtenBy(3)));
        assertEquals(9, Suspensions.suspend(tables, id, 9, 1));
        assertTrue(Suspensions.resume(tables, id, List.of(), 2));
        assertTrue(Evicted.couldReach(tables, writtenBy(3)));
        assertTrue(Evicted.isAny(tables));
        assertEquals(0, tables.counter(Counter.SUSPENDED_AT));
    }
}
