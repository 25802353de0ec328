package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.keelfs.base.Clock;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.Packs;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/** Tables with the files /a and /b. Each has one chunk with replicas. */
final class PackedTables {
    static final int VOLUME = 1;
    static final int CHUNK_BYTES = 1 << 20;
    static final ReplicaSet NODES =
            new ReplicaSet(List.of(new NodeId(1), new NodeId(2), new NodeId(3)));
    private static final Origin ROOT = new Origin(new SessionId(1), VOLUME, Caller.ROOT, 7);

    final Tables tables = StoredTables.inMemory();
    final InodeId a;
    final InodeId b;

    PackedTables() {
        tables.putVolume(new VolumeRow(VOLUME, "v", CHUNK_BYTES, 3, new byte[0], InodeId.ROOT));
        var _ = RootDirectory.create(tables, VOLUME, 0, 0, 0777, 1);
        a = file("a");
        b = file("b");
    }

    private InodeId file(String name) {
        var create =
                CreateCommand.of(InodeId.ROOT, Name.of(name), FileType.REGULAR.modeBits() | 0777);
        InodeId file = Objects.requireNonNull(apply(create).inode()).inode();
        var _ = new ChunkChange.Create(file, 0, 10, 0, new byte[1], NODES).apply(tables);
        apply(new WriteBackCommand(file, CHUNK_BYTES, 0, 0, 256, false, 0));
        return file;
    }

    <P> CommandOutcome apply(NamespaceCommand<P> command) {
        return command.apply(command.check(tables, ROOT), tables, ROOT);
    }

    /** A pack of 2+1 without references, on the nodes 1 to 3. */
    static PackRow pack(long id) {
        var form = new PackForm(ErasureCode.XOR, 258, 256, new byte[] {1}, new byte[] {(byte) id});
        List<Fragment> fragments =
                IntStream.rangeClosed(1, 3)
                        .mapToObj(
                                i ->
                                        new Fragment(
                                                new ChunkId(id + i),
                                                new NodeId(i),
                                                20,
                                                new byte[] {(byte) i}))
                        .toList();
        return new PackRow(id, VOLUME, 20, 3, form, fragments, 0);
    }

    ChunkId id(InodeId file) {
        return Objects.requireNonNull(tables.chunkAt(file, 0));
    }

    ChunkRow chunk(InodeId file) {
        return Objects.requireNonNull(tables.chunk(id(file)));
    }

    void pack(InodeId file, long pack) {
        if (tables.packs().pack(pack) == null) {
            tables.packs().putPack(pack(pack));
        }
        Packs.replace(tables, chunk(file), pack, file, 0);
    }

    /** Puts an empty chunk over the pack of a file. */
    void overlay(InodeId file) {
        var _ =
                new ChunkChange.OverPack(new ChunkPosition(file, 0), id(file), 30, 0, NODES)
                        .apply(tables);
    }

    List<Finding> check() {
        List<Finding> found = new ArrayList<>();
        new TableCheck(tables, Clock.SYSTEM, _ -> {}, found::add).run();
        return found;
    }
}
