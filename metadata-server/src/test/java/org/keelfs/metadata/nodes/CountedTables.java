package org.keelfs.metadata.nodes;

import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.tables.Family;
import org.keelfs.metadata.tables.KeySpace;
import org.keelfs.metadata.tables.MemoryKeys;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;

/** Tables in memory that count the rows which are read and written. */
public final class CountedTables implements KeySpace {
    private final MemoryKeys keys = new MemoryKeys();
    public final Tables tables = new StoredTables(this);
    private long reads;
    private long writes;

    public static ReplicaSet set(int... nodes) {
        return new ReplicaSet(IntStream.of(nodes).mapToObj(NodeId::new).toList());
    }

    /** Adds chunks with the ids from {@code first} on. The epoch of each is its id. */
    public void addChunks(long first, int count, int... nodes) {
        for (long id = first; id < first + count; id++) {
            tables.putChunk(
                    ChunkRow.created(
                            new ChunkId(id), new InodeId(1), id, id, new byte[0], set(nodes), 0));
        }
    }

    /** Gives a chunk another replica set, as a move does. */
    public void move(long id, long epoch, int... nodes) {
        tables.putChunk(
                Objects.requireNonNull(tables.chunk(new ChunkId(id)))
                        .withEpoch(epoch)
                        .withReplicas(set(nodes)));
    }

    /** Adds a pack of 2+1. A fragment has the pack's id plus its node's number. */
    public void addPack(long id, int... nodes) {
        byte[] none = {};
        var fragments =
                IntStream.of(nodes)
                        .mapToObj(
                                node ->
                                        new Fragment(
                                                new ChunkId(id + node), new NodeId(node), 1, none))
                        .toList();
        tables.packs()
                .putPack(
                        new PackRow(
                                id,
                                1,
                                1,
                                3,
                                new PackForm(ErasureCode.XOR, 2, 0, none, none),
                                fragments,
                                1));
    }

    /** Rows that were read since the last call. */
    public long takeReads() {
        long all = reads;
        reads = 0;
        return all;
    }

    /** Rows that were written or deleted since the last call. */
    public long takeWrites() {
        long all = writes;
        writes = 0;
        return all;
    }

    @Override
    public byte @Nullable [] get(Family family, byte[] key) {
        reads++;
        return keys.get(family, key);
    }

    @Override
    public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
        keys.scan(
                family,
                prefix,
                from,
                (key, value) -> {
                    reads++;
                    return visitor.visit(key, value);
                });
    }

    @Override
    public void put(Family family, byte[] key, byte[] value) {
        writes++;
        keys.put(family, key, value);
    }

    @Override
    public void delete(Family family, byte[] key) {
        writes++;
        keys.delete(family, key);
    }
}
