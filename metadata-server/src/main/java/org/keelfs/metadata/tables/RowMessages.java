package org.keelfs.metadata.tables;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.model.Attributes;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.FileType;
import org.keelfs.model.IdRanges;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.ConstructionMark;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.InodeStamps;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.proto.Rows;

/**
 * Converts rows to and from the messages of rows.proto. A message omits the fields that are part of
 * its key, so the methods that decode a row take those as arguments.
 */
final class RowMessages {
    private static final FileType[] TYPES = FileType.values();

    private RowMessages() {}

    static byte[] encode(InodeRow row) {
        Attributes a = row.attributes();
        InodeStamps stamps = row.stamps();
        return Rows.Inode.newBuilder()
                .setType(a.type().direntType())
                .setMode(a.mode())
                .setUid(a.uid())
                .setGid(a.gid())
                .setLinkCount(a.linkCount())
                .setRdev(a.rdev())
                .setSize(a.size())
                .setAllocatedSectors(a.allocatedSectors())
                .setAtimeOffsetNs(a.atimeNs() - a.btimeNs())
                .setMtimeOffsetNs(a.mtimeNs() - a.btimeNs())
                .setCtimeOffsetNs(a.ctimeNs() - a.btimeNs())
                .setBtimeNs(a.btimeNs())
                .setFlags(a.flags())
                .setVersion(a.version())
                .setSnapshot(a.snapshot())
                .setVolume(row.volume())
                .setParent(row.parent().value())
                .setNextPosition(row.nextPosition())
                .setTrimBound(row.trimBound())
                .setXattrBits(row.xattrBits())
                .setXattrBytes(row.xattrBytes())
                .setTarget(ByteString.copyFrom(row.target()))
                .setLinkable(row.linkable())
                .setBuilder(row.mark() == null ? 0 : row.mark().builder().value())
                .setBuiltIn(row.mark() == null ? 0 : row.mark().directory().value())
                .setTouchedAt(stamps.touchedAt())
                .setWrittenBefore(stamps.touchedAt() - stamps.writtenAt())
                .setLockedBefore(stamps.touchedAt() - stamps.lockedAt())
                .setLockedExclusivelyBefore(stamps.writtenAt() - stamps.lockedExclusivelyAt())
                .build()
                .toByteArray();
    }

    static InodeRow inode(InodeId id, byte[] bytes) {
        Rows.Inode in = parse(Rows.Inode.parser(), bytes);
        var attributes =
                new Attributes(
                        id,
                        type(in.getType()),
                        in.getMode(),
                        in.getUid(),
                        in.getGid(),
                        in.getLinkCount(),
                        in.getRdev(),
                        in.getSize(),
                        in.getAllocatedSectors(),
                        in.getBtimeNs() + in.getAtimeOffsetNs(),
                        in.getBtimeNs() + in.getMtimeOffsetNs(),
                        in.getBtimeNs() + in.getCtimeOffsetNs(),
                        in.getBtimeNs(),
                        in.getFlags(),
                        in.getVersion(),
                        in.getSnapshot());
        return new InodeRow(
                attributes,
                in.getVolume(),
                new InodeId(in.getParent()),
                in.getNextPosition(),
                in.getTrimBound(),
                in.getXattrBits(),
                in.getXattrBytes(),
                in.getTarget().toByteArray(),
                in.getLinkable(),
                stamps(in),
                in.getBuilder() == 0
                        ? null
                        : new ConstructionMark(
                                new SessionId(in.getBuilder()), new InodeId(in.getBuiltIn())));
    }

    private static InodeStamps stamps(Rows.Inode in) {
        long writtenAt = in.getTouchedAt() - in.getWrittenBefore();
        return new InodeStamps(
                in.getTouchedAt(),
                writtenAt,
                in.getTouchedAt() - in.getLockedBefore(),
                writtenAt - in.getLockedExclusivelyBefore());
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
        return entry(row).setPosition(row.position()).build().toByteArray();
    }

    /** The value at (directory, position). */
    static byte[] encodeByPosition(EntryRow row) {
        return entry(row).setName(ByteString.copyFrom(row.name().bytes())).build().toByteArray();
    }

    private static Rows.Entry.Builder entry(EntryRow row) {
        return Rows.Entry.newBuilder()
                .setInode(row.inode().value())
                .setType(row.type().direntType());
    }

    static EntryRow entryByName(Name name, byte[] bytes) {
        Rows.Entry in = parse(Rows.Entry.parser(), bytes);
        return new EntryRow(name, new InodeId(in.getInode()), type(in.getType()), in.getPosition());
    }

    static EntryRow entryByPosition(long position, byte[] bytes) {
        Rows.Entry in = parse(Rows.Entry.parser(), bytes);
        Name name = Name.of(in.getName().toByteArray());
        return new EntryRow(name, new InodeId(in.getInode()), type(in.getType()), position);
    }

    static byte[] encode(ChunkMapEntry entry) {
        return Rows.ChunkMapEntry.newBuilder()
                .setChunk(entry.chunk().value())
                .setFilled(entry.filled())
                .build()
                .toByteArray();
    }

    static ChunkMapEntry mapEntry(long index, byte[] bytes) {
        Rows.ChunkMapEntry in = parse(Rows.ChunkMapEntry.parser(), bytes);
        return new ChunkMapEntry(index, new ChunkId(in.getChunk()), in.getFilled());
    }

    static byte[] encode(RemovalRow row) {
        var out = Rows.Removal.newBuilder().setNext(row.next());
        for (RemovalRow.Cut cut : row.cuts()) {
            out.addCuts(
                    Rows.Removal.Cut.newBuilder()
                            .setFirstIndex(cut.firstIndex())
                            .setNumber(cut.number()));
        }
        return out.build().toByteArray();
    }

    static RemovalRow removal(InodeId inode, byte[] bytes) {
        Rows.Removal in = parse(Rows.Removal.parser(), bytes);
        List<RemovalRow.Cut> cuts =
                in.getCutsList().stream()
                        .map(cut -> new RemovalRow.Cut(cut.getFirstIndex(), cut.getNumber()))
                        .toList();
        return new RemovalRow(inode, in.getNext(), cuts);
    }

    static byte[] encode(ChunkRow row) {
        var out =
                Rows.Chunk.newBuilder()
                        .setInode(row.inode().value())
                        .setIndex(row.index())
                        .setEpoch(row.epoch())
                        .setOpened(row.opened())
                        .setCreatedEpoch(row.createdEpoch())
                        .setKeyId(row.keyId())
                        .setWrappedKey(ByteString.copyFrom(row.wrappedKey()))
                        .setMembersSince(row.membersSince())
                        .setReferences(row.references())
                        .setLastWriter(row.lastWriter())
                        .setExposed(row.exposed())
                        .setFrozenEpoch(row.frozenEpoch())
                        .setCopies(row.copies())
                        .setPack(row.pack());
        row.replicas().nodes().forEach(node -> out.addReplicas(node.value()));
        Hint hint = row.hint();
        if (hint != null) {
            out.setHint(
                    Rows.Chunk.Hint.newBuilder()
                            .setSealed(hint.sealed())
                            .setDigestHigh(hint.digest().high())
                            .setDigestLow(hint.digest().low()));
        }
        ChunkId origin = row.origin();
        if (origin != null) {
            out.setOrigin(origin.value());
        }
        return out.build().toByteArray();
    }

    static ChunkRow chunk(ChunkId id, byte[] bytes) {
        Rows.Chunk in = parse(Rows.Chunk.parser(), bytes);
        return new ChunkRow(
                id,
                new InodeId(in.getInode()),
                in.getIndex(),
                in.getEpoch(),
                in.getOpened(),
                in.getCreatedEpoch(),
                in.getKeyId(),
                in.getWrappedKey().toByteArray(),
                replicas(in.getReplicasList()),
                in.getMembersSince(),
                in.getReferences(),
                in.hasHint() ? hint(in.getHint()) : null,
                in.getLastWriter(),
                in.getExposed(),
                in.getFrozenEpoch(),
                in.hasOrigin() ? new ChunkId(in.getOrigin()) : null,
                in.getCopies(),
                in.getPack());
    }

    private static Hint hint(Rows.Chunk.Hint in) {
        return new Hint(in.getSealed(), new Digest(in.getDigestHigh(), in.getDigestLow()));
    }

    private static ReplicaSet replicas(List<Integer> numbers) {
        List<NodeId> nodes = new ArrayList<>(numbers.size());
        for (int number : numbers) {
            nodes.add(new NodeId(number));
        }
        return new ReplicaSet(nodes);
    }

    static byte[] encode(GarbageRow row) {
        var out =
                Rows.Garbage.newBuilder()
                        .setFence(row.fence())
                        .setFencedEpoch(row.fencedEpoch())
                        .setEpoch(row.epoch());
        row.replicas().nodes().forEach(node -> out.addReplicas(node.value()));
        return out.build().toByteArray();
    }

    static GarbageRow garbage(ChunkId id, byte[] bytes) {
        Rows.Garbage in = parse(Rows.Garbage.parser(), bytes);
        ReplicaSet replicas = replicas(in.getReplicasList());
        return new GarbageRow(id, in.getFence(), in.getFencedEpoch(), in.getEpoch(), replicas);
    }

    static byte[] encode(SessionRow row) {
        return Rows.Session.newBuilder()
                .setMountId(ByteString.copyFrom(row.mountId()))
                .setVolume(row.volume())
                .setState(
                        switch (row.state()) {
                            case OPEN -> Rows.Session.State.OPEN;
                            case EVICTED -> Rows.Session.State.EVICTED;
                            case CLOSED -> Rows.Session.State.CLOSED;
                        })
                .setCertificate(ByteString.copyFrom(row.certificate()))
                .setAnsweredSequence(row.answeredSequence())
                .setAcknowledgedSequence(row.acknowledgedSequence())
                .setLeaseTermMs(row.leaseTermMs())
                .setResumable(row.suspension().allowed())
                .setSuspendedAt(row.suspension().epoch())
                .setSuspendedSinceMs(row.suspension().sinceMs())
                .setHost(row.site().host())
                .setDirectory(row.site().directory())
                .setRights(message(row.privileges()))
                .setPool(
                        Rows.Session.InodePool.newBuilder()
                                .setNext(row.pool().next())
                                .setEnd(row.pool().end())
                                .setSpare(row.pool().spare())
                                .setSpareEnd(row.pool().spareEnd()))
                .build()
                .toByteArray();
    }

    static SessionRow session(SessionId id, byte[] bytes) {
        Rows.Session in = parse(Rows.Session.parser(), bytes);
        Rows.Session.InodePool pool = in.getPool();
        return new SessionRow(
                id,
                in.getMountId().toByteArray(),
                in.getVolume(),
                switch (in.getState()) {
                    case OPEN -> SessionRow.State.OPEN;
                    case EVICTED -> SessionRow.State.EVICTED;
                    case CLOSED -> SessionRow.State.CLOSED;
                    case UNRECOGNIZED ->
                            throw new IllegalStateException(
                                    "a row with session state " + in.getStateValue());
                },
                in.getCertificate().toByteArray(),
                in.getAnsweredSequence(),
                in.getAcknowledgedSequence(),
                new InodePool(pool.getNext(), pool.getEnd(), pool.getSpare(), pool.getSpareEnd()),
                in.getLeaseTermMs(),
                privileges(in.getRights()),
                new SessionRow.LastSuspension(
                        in.getResumable(), in.getSuspendedAt(), in.getSuspendedSinceMs()),
                new SessionRow.MountSite(in.getHost(), in.getDirectory()));
    }

    static Rows.Rights message(SessionPrivileges privileges) {
        var out =
                Rows.Rights.newBuilder()
                        .setRole(privileges.role().ordinal())
                        .addAllUids(message(privileges.uids()))
                        .addAllGids(message(privileges.gids()));
        Integer personGid = privileges.personGid();
        return (personGid == null ? out : out.setPersonGid(personGid)).build();
    }

    static SessionPrivileges privileges(Rows.Rights in) {
        return new SessionPrivileges(
                VolumeRole.values()[in.getRole()],
                ids(in.getUidsList()),
                ids(in.getGidsList()),
                in.hasPersonGid() ? in.getPersonGid() : null);
    }

    private static List<Rows.Rights.IdRange> message(IdRanges ids) {
        return ids.ranges().stream()
                .map(
                        range ->
                                Rows.Rights.IdRange.newBuilder()
                                        .setFirst(range.first())
                                        .setLast(range.last())
                                        .build())
                .toList();
    }

    private static IdRanges ids(List<Rows.Rights.IdRange> ranges) {
        return new IdRanges(
                ranges.stream()
                        .map(range -> new IdRanges.Range(range.getFirst(), range.getLast()))
                        .toList());
    }

    static byte[] encode(VolumeRow row) {
        var value = Rows.Volume.newBuilder();
        VolumeOwner owner = row.owner();
        if (owner != null) {
            value.getOwnerBuilder()
                    .setUser(owner.user())
                    .setAccount(owner.account())
                    .setRevocation(owner.revocation())
                    .setGeneration(owner.generation())
                    .setDigest(ByteString.copyFrom(owner.digest()));
        }
        return value.setName(row.name())
                .setChunkBytes(row.chunkBytes())
                .setReplicas(row.replicas())
                .setKeyring(ByteString.copyFrom(row.keyring()))
                .setRoot(row.root().value())
                .setResizing(row.resizing())
                .setReplicasChosen(row.replicasChosen())
                .setDiskClass(row.classes().main().field())
                .setOverflowClass(row.classes().overflow().field())
                .setSnapshotClass(row.classes().snapshots().field())
                .build()
                .toByteArray();
    }

    static VolumeRow volume(int id, byte[] bytes) {
        Rows.Volume in = parse(Rows.Volume.parser(), bytes);
        return new VolumeRow(
                id,
                in.getName(),
                in.getChunkBytes(),
                in.getReplicas(),
                in.getKeyring().toByteArray(),
                new InodeId(in.getRoot()),
                in.hasOwner() ? owner(in.getOwner()) : null,
                in.getResizing(),
                in.getReplicasChosen(),
                new VolumeClasses(
                        DiskClass.parse(in.getDiskClass()),
                        DiskClass.parse(in.getOverflowClass()),
                        DiskClass.parse(in.getSnapshotClass())));
    }

    private static VolumeOwner owner(Rows.Owner in) {
        return new VolumeOwner(
                in.getUser(),
                in.getAccount(),
                in.getRevocation(),
                in.getGeneration(),
                in.getDigest().toByteArray());
    }

    static byte[] encode(RevocationRow row) {
        return Rows.Revocation.newBuilder()
                .setName(row.name())
                .setUntilMs(row.untilMs())
                .build()
                .toByteArray();
    }

    static RevocationRow revocation(byte[] bytes) {
        Rows.Revocation in = parse(Rows.Revocation.parser(), bytes);
        return new RevocationRow(in.getName(), in.getUntilMs());
    }

    static byte[] encode(NodeRow row) {
        return Rows.Node.newBuilder()
                .setStoreIdentity(ByteString.copyFrom(row.storeIdentity()))
                .setName(row.name())
                .setHost(row.host())
                .setPort(row.port())
                .setRack(row.rack())
                .setGone(row.gone())
                .setLastStart(row.lastStart())
                .setRegistration(row.registration())
                .setLogEnd(row.logEnd())
                .setNonVoting(message(row.nonVoting()))
                .addAllReplaced(row.replaced().stream().map(RowMessages::message).toList())
                .setDraining(row.draining())
                .setHostname(row.hostname())
                .setReplacement(row.replacement())
                .setMaintainedUntilMs(row.maintainedUntilMs())
                .setComparisonDue(row.comparison().due())
                .setComparedMs(row.comparison().lastMs())
                .setDiskClass(row.diskClass().field())
                .build()
                .toByteArray();
    }

    static NodeRow node(NodeId id, byte[] bytes) {
        Rows.Node in = parse(Rows.Node.parser(), bytes);
        return new NodeRow(
                id,
                in.getStoreIdentity().toByteArray(),
                in.getName(),
                in.getHost(),
                in.getPort(),
                in.getRack(),
                in.getGone(),
                in.getLastStart(),
                in.getRegistration(),
                in.getLogEnd(),
                nonVoting(in.getNonVoting()),
                in.getReplacedList().stream().map(RowMessages::replaced).toList(),
                in.getDraining(),
                in.getHostname(),
                in.getReplacement(),
                in.getMaintainedUntilMs(),
                new NodeRow.Comparison(in.getComparisonDue(), in.getComparedMs()),
                DiskClass.parse(in.getDiskClass()));
    }

    private static Rows.Node.Replaced message(NodeRow.Replaced store) {
        return Rows.Node.Replaced.newBuilder()
                .setLastStart(store.lastStart())
                .setLogEnd(store.logEnd())
                .setNonVoting(message(store.nonVoting()))
                .setEpoch(store.epoch())
                .build();
    }

    private static NodeRow.Replaced replaced(Rows.Node.Replaced in) {
        return new NodeRow.Replaced(
                in.getLastStart(), in.getLogEnd(), nonVoting(in.getNonVoting()), in.getEpoch());
    }

    private static Rows.Node.NonVoting message(NonVoting nonVoting) {
        return Rows.Node.NonVoting.newBuilder()
                .setBefore(nonVoting.before())
                .setGapFrom(nonVoting.gapFrom())
                .setGapUntil(nonVoting.gapUntil())
                .build();
    }

    private static NonVoting nonVoting(Rows.Node.NonVoting in) {
        return new NonVoting(in.getBefore(), in.getGapFrom(), in.getGapUntil());
    }

    static <M> M parse(Parser<M> parser, byte[] bytes) {
        try {
            return parser.parseFrom(bytes);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("a damaged row: " + e.getMessage(), e);
        }
    }
}
