package org.keelfs.metadata.tables;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.namespace.RootDirectory;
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
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.Orphans;
import org.keelfs.namespace.Packs;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/** Random changes of one volume by one session. The tables refuse many of them. */
final class RandomChanges {
    static final int POSITIONS = 6;

    /** Prefixes of each other, and the bytes that the keys of old rows escape. */
    static final List<Name> NAMES =
            Stream.of("a", "a\0", "a\0\0", "a\0\u00ff", "\u00ff").map(RandomChanges::name).toList();

    static final List<Name> XATTRS =
            Stream.of("user.a", "user.a\0", "user.a\0\0\0\0\0\1", "user.a\0\u00ff", "user.\u00ff")
                    .map(RandomChanges::name)
                    .toList();

    private static final int CHUNK_BYTES = 1 << 20;
    private static final int POOL = 100_000;
    private static final ReplicaSet NODES = new ReplicaSet(List.of(new NodeId(1)));

    final int volume;
    final InodeId root;

    /** All inodes that the volume ever had. */
    final List<InodeId> made = new ArrayList<>();

    private final SessionId session;
    private final Random random;
    private long nowNs;

    RandomChanges(Tables tables, int volume, Random random) {
        this.volume = volume;
        this.random = random;
        this.session = new SessionId(volume);
        this.root = RootDirectory.create(tables, volume, 0, 0, 0777, 1).id();
        tables.putVolume(new VolumeRow(volume, "v" + volume, CHUNK_BYTES, 1, new byte[0], root));
        tables.putSession(
                SessionRow.open(
                        session,
                        volume,
                        new InodePool((long) volume * POOL, (volume + 1L) * POOL, 0, 0)));
        made.add(root);
    }

    private static Name name(String bytes) {
        return Name.of(bytes.getBytes(StandardCharsets.ISO_8859_1));
    }

    private <T> T pick(List<T> from) {
        return from.get(random.nextInt(from.size()));
    }

    /** An inode that exists, or else the root. */
    private InodeId any(Tables tables, Predicate<InodeRow> wanted) {
        List<InodeId> found =
                made.stream()
                        .filter(id -> tables.inode(id) instanceof InodeRow row && wanted.test(row))
                        .toList();
        return found.isEmpty() ? root : pick(found);
    }

    private InodeId file(Tables tables) {
        return any(tables, row -> row.attributes().isRegular());
    }

    private InodeId directory(Tables tables) {
        return random.nextBoolean() ? root : any(tables, InodeRow::isDirectory);
    }

    private InodeId inode(Tables tables) {
        return any(tables, _ -> true);
    }

    CommandOutcome run(Tables tables, NamespaceCommand<?> command) {
        CommandOutcome outcome =
                command.run(tables, new Origin(session, volume, Caller.ROOT, ++nowNs));
        if (command instanceof CreateCommand && outcome.errno() == null) {
            made.add(outcome.inodeOrThrow().inode());
        }
        return outcome;
    }

    /** Makes one change. */
    void next(Tables tables) {
        switch (random.nextInt(12)) {
            case 0, 1 -> write(tables, file(tables));
            case 2 -> finishCopyOrPack(tables, file(tables));
            case 3 -> addEarlyChunk(tables);
            default -> run(tables, command(tables));
        }
    }

    private NamespaceCommand<?> command(Tables tables) {
        return switch (random.nextInt(20)) {
            case 0, 1, 2, 3 -> create(tables);
            case 4 -> new LinkCommand(inode(tables), directory(tables), pick(NAMES));
            case 5, 6, 7, 8 -> unlink(tables, directory(tables), pick(NAMES));
            case 9, 10 ->
                    new RenameCommand(
                            directory(tables),
                            pick(NAMES),
                            directory(tables),
                            pick(NAMES),
                            pick(List.of(0, 0, RenameCommand.EXCHANGE, RenameCommand.WHITEOUT)));
            case 11, 12 ->
                    new SetXattrCommand(
                            inode(tables), pick(XATTRS), new byte[random.nextInt(3)], 0, false);
            case 13 ->
                    new SetXattrCommand(
                            inode(tables),
                            pick(List.of(Acl.ACCESS, Acl.DEFAULT)),
                            Acl.ofMode(0750).withGroup(random.nextInt(9), 5).encode(),
                            0,
                            false);
            case 14 ->
                    new RemoveXattrCommand(
                            inode(tables), random.nextInt(4) == 0 ? Acl.ACCESS : pick(XATTRS));
            case 15 ->
                    SetAttributesCommand.truncate(
                            file(tables), (long) random.nextInt(POSITIONS) * CHUNK_BYTES);
            case 16 ->
                    new SetAttributesCommand(
                            inode(tables),
                            random.nextInt(0777),
                            null,
                            null,
                            null,
                            null,
                            null,
                            null,
                            false,
                            false,
                            false,
                            false,
                            0);
            case 17 -> new PinCommand(inode(tables), random.nextBoolean());
            default -> cloneChunks(tables);
        };
    }

    private CreateCommand create(Tables tables) {
        FileType type =
                pick(
                        List.of(
                                FileType.REGULAR,
                                FileType.REGULAR,
                                FileType.REGULAR,
                                FileType.DIRECTORY,
                                FileType.SYMLINK));
        boolean unnamed = type == FileType.REGULAR && random.nextInt(6) == 0;
        byte[] target = type == FileType.SYMLINK ? new byte[] {'t'} : InodeRow.NO_TARGET;
        return new CreateCommand(
                directory(tables),
                unnamed ? Name.of("") : pick(NAMES),
                type.modeBits() | 0755,
                0,
                0,
                target,
                unnamed,
                false,
                random.nextBoolean() ? 0 : tables.session(session).pool().first());
    }

    private static UnlinkCommand unlink(Tables tables, InodeId directory, Name name) {
        return new UnlinkCommand(
                directory,
                name,
                tables.entry(directory, name) instanceof EntryRow entry
                        && entry.type() == FileType.DIRECTORY);
    }

    /** The source may be an old file, also one that is deleted by now. */
    private CloneCommand cloneChunks(Tables tables) {
        List<SnapshotRow> snapshots = tables.snapshots().of(volume);
        InodeId source =
                snapshots.isEmpty() || random.nextBoolean()
                        ? file(tables)
                        : pick(made).inSnapshot(pick(snapshots).number());
        int count = 1 + random.nextInt(2);
        long to = random.nextInt(POSITIONS - 1);
        return new CloneCommand(
                source,
                file(tables),
                random.nextInt(POSITIONS - 1),
                to,
                count,
                (to + count) * CHUNK_BYTES,
                0,
                false);
    }

    private static ChunkId newChunk(Tables tables) {
        return new ChunkId(tables.draw(Counter.CHUNK));
    }

    /** As the layouts of a writer do. Only the simulator has their epochs. */
    private void write(Tables tables, InodeId file) {
        int end = 1 + random.nextInt(POSITIONS);
        if (run(tables, new WriteBackCommand(file, (long) end * CHUNK_BYTES, 0, 0, 1, false, 0))
                        .errno()
                != null) {
            return;
        }
        for (int index = random.nextInt(2) * random.nextInt(end); index < end; index++) {
            ChunkId id = tables.chunkAt(file, index);
            if (id == null) {
                Chunks.add(
                        tables,
                        ChunkRow.created(newChunk(tables), file, index, 1, new byte[0], NODES, 0));
            } else if (tables.packs().packed(id) instanceof PackedChunkRow packed) {
                Chunks.addOver(
                        tables,
                        packed,
                        ChunkRow.over(
                                        tables.packs().pack(packed.pack()),
                                        newChunk(tables),
                                        new ChunkPosition(file, index),
                                        1,
                                        NODES,
                                        0)
                                .withOpened());
            } else if (tables.chunk(id).isFrozen() || tables.snapshots().shares(file, index)) {
                Copies.opened(tables, tables.chunk(id));
                Copies.put(
                        tables,
                        tables.chunk(id).frozen().copy(newChunk(tables), file, index, 2, 3, 0));
            }
        }
    }

    private void finishCopyOrPack(Tables tables, InodeId file) {
        int index = random.nextInt(POSITIONS);
        if (!(tables.chunkAt(file, index) instanceof ChunkId id
                && tables.chunk(id) instanceof ChunkRow row)) {
            return;
        }
        if (!row.isMovable()) {
            Copies.opened(tables, row);
            return;
        }
        var fragments =
                Stream.generate(() -> new Fragment(newChunk(tables), new NodeId(1), 1, new byte[1]))
                        .limit(ErasureCode.XOR.fragments())
                        .toList();
        var pack =
                new PackRow(
                        newChunk(tables).value(),
                        volume,
                        1,
                        1,
                        new PackForm(ErasureCode.XOR, 3, 1, new byte[1], new byte[0]),
                        fragments,
                        0);
        tables.packs().putPack(pack);
        Packs.replace(tables, row, pack.id(), file, index);
    }

    private void addEarlyChunk(Tables tables) {
        var file = new InodeId(tables.session(session).pool().first());
        int index = random.nextInt(POSITIONS);
        if (tables.chunkAt(file, index) == null) {
            Chunks.add(
                    tables,
                    ChunkRow.created(newChunk(tables), file, index, 1, new byte[0], NODES, 0));
            tables.putPin(file, session);
        }
    }

    /** Ends the session, and begins the removal of the volume. */
    void beginRemoval(Tables tables) {
        boolean _ = Orphans.releasePins(tables, session, Integer.MAX_VALUE);
        tables.deleteSession(session);
        tables.removedVolumes().begin(tables.volume(volume));
    }
}
