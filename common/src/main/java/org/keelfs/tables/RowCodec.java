package org.keelfs.tables;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Attributes;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.ChunkMapEntry;
import org.keelfs.namespace.ChunkRow;
import org.keelfs.namespace.EntryRow;
import org.keelfs.namespace.GarbageRow;
import org.keelfs.namespace.InodePool;
import org.keelfs.namespace.InodeRow;
import org.keelfs.namespace.NodeRow;
import org.keelfs.namespace.RemovalRow;
import org.keelfs.namespace.RevocationRow;
import org.keelfs.namespace.SessionRow;
import org.keelfs.namespace.VolumeRow;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.register.NonVoting;

/**
 * Rows as bytes: a format version, then the fields in order, without those of the key. A change of
 * a row needs a new format number of the metadata store ({@code StoreFormat}).
 */
final class RowCodec {
    private static final int FORMAT = 1;

    private static final FileType[] TYPES = FileType.values();

    private RowCodec() {}

    static byte[] encode(InodeRow row) {
        Attributes a = row.attributes();
        return new RowWriter(FORMAT)
                .one(a.type().direntType())
                .number(a.mode())
                .number(a.uid())
                .number(a.gid())
                .number(a.linkCount())
                .number(a.rdev())
                .number(a.size())
                .number(a.allocatedSectors())
                .signed(a.btimeNs())
                .signed(a.atimeNs() - a.btimeNs())
                .signed(a.mtimeNs() - a.btimeNs())
                .signed(a.ctimeNs() - a.btimeNs())
                .number(a.flags())
                .number(a.version())
                .number(row.volume())
                .number(row.parent().value())
                .number(row.nextPosition())
                .number(row.trimBound())
                .number(row.xattrBits())
                .number(row.xattrBytes())
                .bytes(row.target())
                .flag(row.linkable())
                .done();
    }

    static InodeRow inode(InodeId id, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        FileType type = type(in.one());
        int mode = in.integer();
        int uid = in.integer();
        int gid = in.integer();
        int links = in.integer();
        int rdev = in.integer();
        long size = in.number();
        long allocated = in.number();
        long btime = in.signed();
        long atime = in.signed() + btime;
        long mtime = in.signed() + btime;
        long ctime = in.signed() + btime;
        int flags = in.integer();
        long version = in.number();
        Attributes a =
                new Attributes(
                        id, type, mode, uid, gid, links, rdev, size, allocated, atime, mtime, ctime,
                        btime, flags, version);
        return new InodeRow(
                a,
                in.integer(),
                new InodeId(in.number()),
                in.number(),
                in.number(),
                in.integer(),
                in.integer(),
                in.bytes(),
                in.flag());
    }

    private static FileType type(int direntType) {
        for (FileType type : TYPES) {
            if (type.direntType() == direntType) {
                return type;
            }
        }
        throw new IllegalStateException("a row with file type " + direntType);
    }

    /** The value at (directory, name). */
    static byte[] encodeByName(EntryRow row) {
        return new RowWriter(FORMAT)
                .number(row.inode().value())
                .one(row.type().direntType())
                .number(row.position())
                .done();
    }

    static EntryRow entryByName(Name name, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        return new EntryRow(name, new InodeId(in.number()), type(in.one()), in.number());
    }

    /** The value at (directory, position). */
    static byte[] encodeByPosition(EntryRow row) {
        return new RowWriter(FORMAT)
                .number(row.inode().value())
                .one(row.type().direntType())
                .bytes(row.name().bytes())
                .done();
    }

    static EntryRow entryByPosition(long position, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        InodeId inode = new InodeId(in.number());
        FileType type = type(in.one());
        return new EntryRow(Name.of(in.bytes()), inode, type, position);
    }

    /** The chunk, and the number under which it was put there unless it is 0. */
    static byte[] encode(ChunkMapEntry position) {
        return position.filled() == 0
                ? Keys.of(position.chunk().value())
                : Keys.of(position.chunk().value(), position.filled());
    }

    static ChunkMapEntry mapEntry(long index, byte[] bytes) {
        long filled = bytes.length > Long.BYTES ? Keys.longAt(bytes, Long.BYTES) : 0;
        return new ChunkMapEntry(index, new ChunkId(Keys.longAt(bytes, 0)), filled);
    }

    static byte[] encode(RemovalRow row) {
        RowWriter out = new RowWriter(FORMAT).number(row.next()).number(row.cuts().size());
        for (RemovalRow.Cut cut : row.cuts()) {
            out.number(cut.firstIndex()).number(cut.number());
        }
        return out.done();
    }

    static RemovalRow removal(InodeId inode, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        long next = in.number();
        int size = in.integer();
        List<RemovalRow.Cut> cuts = new ArrayList<>(size);
        for (int i = 0; i < size; i++) {
            cuts.add(new RemovalRow.Cut(in.number(), in.number()));
        }
        return new RemovalRow(inode, next, cuts);
    }

    static byte[] encode(ChunkRow row) {
        RowWriter out =
                new RowWriter(FORMAT)
                        .number(row.inode().value())
                        .number(row.index())
                        .number(row.epoch())
                        .flag(row.opened())
                        .number(row.createdEpoch())
                        .number(row.keyId())
                        .bytes(row.wrappedKey())
                        .number(row.membersSince())
                        .number(row.references())
                        .number(row.lastWriter())
                        .flag(row.exposed());
        put(out, row.replicas());
        Hint hint = row.hint();
        out.flag(hint != null);
        if (hint != null) {
            out.number(hint.sealed()).number(hint.digest().high()).number(hint.digest().low());
        }
        ChunkId origin = row.origin();
        if (row.frozenEpoch() != 0 || origin != null || row.copies() > 0) {
            out.number(row.frozenEpoch()).flag(origin != null);
            if (origin != null) {
                out.number(origin.value());
            }
            if (row.copies() > 0) {
                out.number(row.copies());
            }
        }
        return out.done();
    }

    static ChunkRow chunk(ChunkId id, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        InodeId inode = new InodeId(in.number());
        long index = in.number();
        long epoch = in.number();
        boolean opened = in.flag();
        long createdEpoch = in.number();
        long keyId = in.number();
        byte[] wrappedKey = in.bytes();
        long membersSince = in.number();
        int references = in.integer();
        long lastWriter = in.number();
        boolean exposed = in.flag();
        ReplicaSet replicas = replicas(in);
        @Nullable Hint hint =
                in.flag() ? new Hint(in.number(), new Digest(in.number(), in.number())) : null;
        // The row of a chunk that was never frozen ends here.
        long frozenEpoch = in.hasMore() ? in.number() : 0;
        @Nullable ChunkId origin = in.hasMore() && in.flag() ? new ChunkId(in.number()) : null;
        int copies = in.hasMore() ? in.integer() : 0;
        return new ChunkRow(
                id,
                inode,
                index,
                epoch,
                opened,
                createdEpoch,
                keyId,
                wrappedKey,
                replicas,
                membersSince,
                references,
                hint,
                lastWriter,
                exposed,
                frozenEpoch,
                origin,
                copies);
    }

    private static void put(RowWriter out, ReplicaSet replicas) {
        out.number(replicas.size());
        for (NodeId node : replicas.nodes()) {
            out.number(node.value());
        }
    }

    private static ReplicaSet replicas(RowReader in) {
        int size = in.integer();
        List<NodeId> nodes = new ArrayList<>(size);
        for (int i = 0; i < size; i++) {
            nodes.add(new NodeId(in.integer()));
        }
        return new ReplicaSet(nodes);
    }

    static byte[] encode(GarbageRow row) {
        RowWriter out =
                new RowWriter(FORMAT)
                        .flag(row.fence())
                        .number(row.fencedEpoch())
                        .number(row.epoch());
        put(out, row.replicas());
        return out.done();
    }

    static GarbageRow garbage(ChunkId id, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        return new GarbageRow(id, in.flag(), in.number(), in.number(), replicas(in));
    }

    static byte[] encode(SessionRow row) {
        return new RowWriter(FORMAT)
                .bytes(row.mountId())
                .number(row.volume())
                .one(row.state().ordinal())
                .bytes(row.certificate())
                .number(row.answeredSequence())
                .number(row.acknowledgedSequence())
                .number(row.pool().next())
                .number(row.pool().end())
                .number(row.pool().spare())
                .number(row.pool().spareEnd())
                .done();
    }

    static SessionRow session(SessionId id, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        return new SessionRow(
                id,
                in.bytes(),
                in.integer(),
                SessionRow.State.values()[in.one()],
                in.bytes(),
                in.number(),
                in.number(),
                new InodePool(in.number(), in.number(), in.number(), in.number()));
    }

    static byte[] encode(VolumeRow row) {
        return new RowWriter(FORMAT)
                .text(row.name())
                .number(row.chunkBytes())
                .number(row.replicas())
                .bytes(row.keyring())
                .number(row.root().value())
                .done();
    }

    static VolumeRow volume(int id, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        return new VolumeRow(
                id, in.text(), in.integer(), in.integer(), in.bytes(), new InodeId(in.number()));
    }

    static byte[] encode(RevocationRow row) {
        return new RowWriter(FORMAT).text(row.name()).number(row.untilMs()).done();
    }

    static RevocationRow revocation(byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        return new RevocationRow(in.text(), in.number());
    }

    static byte[] encode(NodeRow row) {
        RowWriter out =
                new RowWriter(FORMAT)
                        .bytes(row.storeIdentity())
                        .text(row.name())
                        .text(row.host())
                        .number(row.port())
                        .text(row.rack())
                        .flag(row.gone())
                        .number(row.lastStart())
                        .number(row.registration())
                        .number(row.logEnd());
        write(out, row.nonVoting()).number(row.replaced().size());
        for (NodeRow.Replaced store : row.replaced()) {
            write(out.number(store.lastStart()).number(store.logEnd()), store.nonVoting())
                    .number(store.epoch());
        }
        return out.flag(row.draining())
                .text(row.hostname())
                .number(row.replacement())
                .number(row.maintainedUntilMs())
                .done();
    }

    static NodeRow node(NodeId id, byte[] bytes) {
        RowReader in = new RowReader(bytes, FORMAT);
        return new NodeRow(
                id,
                in.bytes(),
                in.text(),
                in.text(),
                in.integer(),
                in.text(),
                in.flag(),
                in.number(),
                in.number(),
                in.number(),
                nonVoting(in),
                replaced(in),
                in.flag(),
                in.text(),
                in.integer(),
                in.number());
    }

    private static RowWriter write(RowWriter out, NonVoting nonVoting) {
        return out.number(nonVoting.before())
                .number(nonVoting.gapFrom())
                .number(nonVoting.gapUntil());
    }

    private static NonVoting nonVoting(RowReader in) {
        return new NonVoting(in.number(), in.number(), in.number());
    }

    private static List<NodeRow.Replaced> replaced(RowReader in) {
        var stores = new ArrayList<NodeRow.Replaced>();
        for (int left = in.integer(); left > 0; left--) {
            stores.add(new NodeRow.Replaced(in.number(), in.number(), nonVoting(in), in.number()));
        }
        return List.copyOf(stores);
    }
}
