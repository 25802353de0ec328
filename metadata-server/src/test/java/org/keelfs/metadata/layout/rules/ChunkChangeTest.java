package org.keelfs.metadata.layout.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.register.NonVoting;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/** Changes of chunks that follow a truncation or a clone. */
class ChunkChangeTest {
    private static final int VOLUME = 1;
    private static final int CHUNK_BYTES = 1 << 20;
    private static final SessionId SESSION = new SessionId(1);
    private static final long NO_WRITER = 0;

    private final Tables tables = StoredTables.inMemory();

    @BeforeEach
    void makeRoot() {
        tables.putVolume(new VolumeRow(VOLUME, "v", CHUNK_BYTES, 3, new byte[0], InodeId.ROOT));
        assertEquals(InodeId.ROOT, RootDirectory.create(tables, VOLUME, 0, 0, 0777, 1).id());
    }

    @Test
    void theTrimBoundStaysUntilThePartialChunkHasNoWriter() {
        InodeId f = file("f");
        for (int i = 0; i < 4; i++) {
            putChunk(f, i, SESSION.value());
        }
        done(new WriteBackCommand(f, 4L * CHUNK_BYTES, 0, 0, 1024, false, 0));
        done(SetAttributesCommand.truncate(f, CHUNK_BYTES + 5));
        assertNull(new ChunkChange.Trimmed(f).apply(tables));
        assertEquals(2L * CHUNK_BYTES, tables.inode(f).trimBound(), "its writer may go on");
        tables.putChunk(tables.chunk(tables.chunkAt(f, 1)).withLastWriter(NO_WRITER));
        assertNull(new ChunkChange.Trimmed(f).apply(tables));
        assertEquals(0, tables.inode(f).trimBound());
    }

    /** The nodes make the copy from what they have of the origin. */
    @Test
    void neitherACopyNorItsOriginLeavesItsNodesBeforeTheCopyIsOpen() {
        InodeId f = file("f");
        InodeId g = file("g");
        ChunkId chunk = putChunk(f, 0, NO_WRITER);
        done(new CloneCommand(f, g, 0, 0, 1, 0, 0, false));
        assertTrue(moves(chunk), "a frozen chunk without copies");
        ChunkRow copy = tables.chunk(chunk).copy(new ChunkId(77), g, 0, 20, 21, 5);
        Copies.put(tables, copy);
        assertFalse(moves(chunk));
        assertFalse(moves(copy.id()));
        Copies.opened(tables, tables.chunk(copy.id()));
        assertTrue(moves(chunk));
        assertTrue(moves(copy.id()));
    }

    @Test
    void noChangeGivesACertificateASecondReplica() {
        List<String> names = List.of("a", "b", "c", "c", "c");
        for (int id = 1; id <= names.size(); id++) {
            tables.putNode(
                    new NodeRow(
                            new NodeId(id),
                            new byte[16],
                            names.get(id - 1),
                            "h",
                            1,
                            "",
                            false,
                            0,
                            0,
                            0,
                            NonVoting.NONE,
                            List.of(),
                            false,
                            "",
                            0,
                            0,
                            NodeRow.Comparison.NONE,
                            DiskClass.NONE));
        }
        ChunkId chunk = putChunk(file("f"), 0, NO_WRITER);
        tables.putChunk(tables.chunk(chunk).withReplicas(set(3, 4, 5)));
        assertTrue(moves(chunk, set(1, 4, 5)), "a set of release 0.2.0 is repaired in steps");
        assertTrue(moves(chunk, set(1, 2, 5)));
        assertFalse(moves(chunk, set(1, 4, 5)));
        assertFalse(moves(chunk, set(1, 2, 4, 5)));
        assertTrue(moves(chunk, set(1, 2, 4)), "a new disk takes over from the old one");
    }

    private static ReplicaSet set(int... numbers) {
        return new ReplicaSet(IntStream.of(numbers).mapToObj(NodeId::new).toList());
    }

    /** Moves the chunk from whatever node it is on to the next one. */
    private boolean moves(ChunkId id) {
        return moves(id, set(tables.chunk(id).replicas().nodes().getFirst().value() + 1));
    }

    private boolean moves(ChunkId id, ReplicaSet to) {
        ChunkRow row = tables.chunk(id);
        var sealed = WholeChunk.forReaders(id, row.epoch(), null);
        return new ChunkChange.ChangeReplicas(sealed, row.replicas(), to).apply(tables) != null;
    }

    @CanIgnoreReturnValue
    private CommandOutcome done(NamespaceCommand<?> command) {
        CommandOutcome outcome = command.run(tables, new Origin(SESSION, VOLUME, Caller.ROOT, 100));
        assertNull(outcome.errno());
        return outcome;
    }

    private InodeId file(String name) {
        int mode = FileType.REGULAR.modeBits() | 0644;
        return done(CreateCommand.of(InodeId.ROOT, Name.of(name), mode)).inode().inode();
    }

    @CanIgnoreReturnValue
    private ChunkId putChunk(InodeId inode, long index, long writer) {
        ChunkId id = new ChunkId(tables.draw(Counter.CHUNK));
        var set = new ReplicaSet(List.of(new NodeId(1)));
        tables.putChunk(ChunkRow.created(id, inode, index, 1, new byte[0], set, writer));
        tables.putChunkAt(inode, index, id);
        tables.addTo(Counter.LIVE_CHUNKS, 1);
        return id;
    }
}
