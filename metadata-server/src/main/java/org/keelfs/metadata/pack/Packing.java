package org.keelfs.metadata.pack;

import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.Sha256;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.PackDraft;
import org.keelfs.metadata.layout.rules.PackDrafts;
import org.keelfs.metadata.layout.rules.PackRules;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.transaction.DiscardFragmentsTransaction;
import org.keelfs.metadata.transaction.DrawIdsTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.FileSize;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Packs;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.NodeProto.SignedCapability;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * The server's side of creating and reading erasure-coded chunks (packs). To begin a pack, it
 * chooses nodes and issues capabilities for the fragments; once the session has written them, it
 * commits the pack. It drives {@link PackDrafts} and {@link PackRules}, and refuses a call with an
 * {@link FsException}. Confined to the service's executor.
 */
public final class Packing {
    private final ServiceContext context;
    private final MetadataLog log;
    private final Epochs epochs;
    private final NodeTable nodes;
    private final LeaseTable leases;
    private final CapabilityIssuer issuer;
    private final PackRules rules = new PackRules();
    private final PackDrafts drafts = new PackDrafts();

    /** Commits that are not synced yet, for repeated calls. */
    private final Map<Commit, CompletableFuture<Long>> commits = new HashMap<>();

    private record Commit(SessionId session, ChunkPosition at, long pack) {}

    public Packing(
            ServiceContext context,
            Epochs epochs,
            NodeTable nodes,
            LeaseTable leases,
            CapabilityIssuer issuer) {
        this.context = context;
        this.log = context.log();
        this.epochs = epochs;
        this.nodes = nodes;
        this.leases = leases;
        this.issuer = issuer;
    }

    /** See {@link PackDrafts#isPending}. */
    public boolean isPending(ChunkId id) {
        return drafts.isPending(id);
    }

    /** Handles OPEN_PACK. The caller has checked that the session may read the file. */
    public PackGrant open(Layouts.Asker asker, ChunkPosition at, long pack) {
        PackRow row =
                log.read(
                        tables ->
                                at.index() >= 0 && Packs.at(tables, at.inode(), at.index()) == pack
                                        ? tables.packs().pack(pack)
                                        : null);
        if (row == null) {
            throw new FsException(Errno.ESTALE, "the chunk has another pack now");
        }
        return grant(asker, row, false).build();
    }

    private PackGrant.Builder grant(Layouts.Asker asker, PackRow pack, boolean fills) {
        var grant =
                PackGrant.newBuilder()
                        .setPack(PackCodec.encode(pack))
                        .setExpiresMs(issuer.expiresMs());
        for (Fragment each : pack.fragments()) {
            SignedCapability signed =
                    issuer.sign(
                            each.node(), issuer.describe(pack, each, asker.certificate(), fills));
            grant.addNodes(nodes.describe(each.node(), signed, context.clock().nanoTime()));
        }
        return grant;
    }

    private PackGrant grant(Layouts.Asker asker, PackDraft draft) {
        return grant(asker, draft.pack(), !draft.exists()).setExists(draft.exists()).build();
    }

    /**
     * Handles a BEGIN_PACK that only checks. EBUSY means that the nodes suffice, and only a pending
     * restore is in the way.
     */
    public void requireNodes(int volume, SessionPrivileges privileges, BeginPackRequest request) {
        DiskClass wanted = DiskClass.parse(request.getDiskClass());
        VolumeClasses classes = classes(volume, privileges, wanted);
        FsException.require(
                wanted == DiskClass.NONE || wanted == classes.main(),
                Errno.EPERM,
                "only the role root packs on class %s, because the volume has class %s"
                        .formatted(wanted, classes.main()));
        var _ = place(PackCodec.decode(request.getForm()).code(), classes, true, 0);
        PackRules.requireNoRestore(log.read(Restores::isPending));
    }

    private List<NodeId> place(ErasureCode code, VolumeClasses classes, boolean strict, long seed) {
        return nodes.placement().choose(code, classes, strict, seed, context.clock().nanoTime());
    }

    /** The class that a packer asks for and may have, or else those of its volume. */
    private VolumeClasses classes(int volume, SessionPrivileges privileges, DiskClass wanted) {
        return log.read(
                tables -> {
                    VolumeClasses own =
                            tables.volume(volume) instanceof VolumeRow row
                                    ? row.classes()
                                    : VolumeClasses.NONE;
                    // A user must not fill fast disks that the administrator keeps for others.
                    DiskClass fastest = own.main() == DiskClass.NONE ? DiskClass.HDD : own.main();
                    if (wanted == DiskClass.NONE
                            || (privileges.isUnprivileged() && wanted.compareTo(fastest) < 0)) {
                        return own;
                    }
                    MetadataFormat.requireDiskClasses(tables);
                    return VolumeClasses.of(wanted);
                });
    }

    /**
     * Gives an existing pack another class, to which the healer then moves it. A shared pack only
     * gets a slower class, because it may be below two rules, which would move it back and forth.
     */
    private CompletableFuture<PackGrant> reclassify(ChunkPosition at, long pack, DiskClass wanted) {
        Predicate<Tables> isDue =
                tables ->
                        wanted != DiskClass.NONE
                                && at.index() >= 0
                                && Packs.at(tables, at.inode(), at.index()) == pack
                                && tables.packs().pack(pack) instanceof PackRow row
                                && (row.references() == 1
                                        ? wanted != row.diskClass()
                                        : wanted.compareTo(row.diskClass()) > 0);
        if (!log.read(isDue::test)) {
            return CompletableFuture.completedFuture(PackGrant.getDefaultInstance());
        }
        return log.submitSynced(
                tables -> {
                    if (isDue.test(tables) && tables.packs().pack(pack) instanceof PackRow row) {
                        tables.packs().putPack(row.withClass(wanted));
                        tables.putCounter(Counter.DISK_CLASSES, 1);
                    }
                    return PackGrant.newBuilder().setReclassified(true).build();
                });
    }

    /** Handles BEGIN_PACK. The caller has checked that the session may access the file. */
    public CompletableFuture<PackGrant> begin(
            Layouts.Asker asker, ChunkPosition at, BeginPackRequest request) {
        if (request.getRenew() != 0) {
            return CompletableFuture.completedFuture(
                    grant(asker, draft(asker, at, request.getRenew())));
        }
        DiskClass wanted = DiskClass.parse(request.getDiskClass());
        VolumeClasses classes = classes(asker.volume(), asker.privileges(), wanted);
        if (request.getReclassify() != 0) {
            return reclassify(
                    at,
                    request.getReclassify(),
                    wanted == classes.main() ? wanted : DiskClass.NONE);
        }
        ChunkId chunk = request.getChunk() == 0 ? null : new ChunkId(request.getChunk());
        PackForm form = scoped(asker, PackCodec.decode(request.getForm()));
        VolumeRow volume = check(asker, at, chunk, request.getEpoch(), form);
        BiFunction<PackRow, Boolean, PackGrant> drafted =
                (pack, exists) -> {
                    var draft =
                            new PackDraft(
                                    asker.session(),
                                    asker.privileges(),
                                    at,
                                    chunk,
                                    request.getEpoch(),
                                    pack,
                                    exists);
                    discard(drafts.add(draft));
                    return grant(asker, draft);
                };
        PackRow equal =
                request.getFresh()
                        ? null
                        : log.read(
                                tables ->
                                        tables.packs()
                                                .withFingerprint(volume.id(), form.fingerprint()));
        if (equal != null) {
            return CompletableFuture.completedFuture(drafted.apply(equal, true));
        }
        List<NodeId> chosen = place(form.code(), classes, false, epochs.draw());
        nodes.placement().notePlaced(chosen, List.of());
        return log.submitSynced(new DrawIdsTransaction(1 + chosen.size()))
                .thenApplyAsync(
                        id -> {
                            long epoch = epochs.draw();
                            var fragments = new ArrayList<Fragment>();
                            chosen.forEach(
                                    node ->
                                            fragments.add(
                                                    new Fragment(
                                                            new ChunkId(id + 1 + fragments.size()),
                                                            node,
                                                            epoch,
                                                            new byte[0])));
                            return drafted.apply(
                                    new PackRow(
                                            id,
                                            volume.id(),
                                            epoch,
                                            volume.replicas(),
                                            form,
                                            fragments,
                                            0,
                                            classes.main()),
                                    false);
                        },
                        context.executor());
    }

    private VolumeRow check(
            Layouts.Asker asker,
            ChunkPosition at,
            @Nullable ChunkId chunk,
            long epoch,
            PackForm form) {
        requireWriter(asker, at, chunk);
        return log.read(
                tables -> {
                    rules.require(tables, asker.privileges(), at, chunk, epoch);
                    VolumeRow volume = Objects.requireNonNull(tables.volume(asker.volume()));
                    FsException.require(
                            form.fits(volume.chunkBytes() / SectorRun.SECTOR_BYTES),
                            Errno.EINVAL,
                            "the pack is larger than a chunk");
                    if (chunk == null) {
                        QuotaBound.requireChunk(
                                tables,
                                QuotaBound.search(tables, volume.id()),
                                volume.id(),
                                tables.inode(at.inode()),
                                FileSize.chunkEnd(at.index(), volume.chunkBytes()));
                    }
                    return volume;
                });
    }

    /**
     * Requires the WRITE lease for a pack at an empty position. Such a pack changes the file, so no
     * other mount may be caching it.
     */
    private void requireWriter(Layouts.Asker asker, ChunkPosition at, @Nullable ChunkId chunk) {
        FsException.require(
                chunk != null || leases.held(asker.session(), at.inode()).mode() == LeaseMode.WRITE,
                Errno.EAGAIN,
                "the session has no WRITE lease on the file");
    }

    /**
     * Scopes a fingerprint to the packer. A packer can claim any fingerprint for any data, so only
     * the role root shares packs across certificates.
     */
    private static PackForm scoped(Layouts.Asker asker, PackForm form) {
        if (form.fingerprint().length == 0) {
            return form;
        }
        MessageDigest scoped = Sha256.begin();
        scoped.update(
                asker.privileges().isUnprivileged()
                        ? asker.certificate().toByteArray()
                        : new byte[Sha256.BYTES]);
        return form.withFingerprint(scoped.digest(form.fingerprint()));
    }

    private PackDraft draft(Layouts.Asker asker, ChunkPosition at, long pack) {
        PackDraft draft = drafts.find(asker.session(), at, pack);
        if (draft == null) {
            throw new FsException(Errno.EAGAIN, "the metadata server has given the pack up");
        }
        return draft;
    }

    /**
     * Handles COMMIT_PACK, and completes when the record is synced. The caller has checked that the
     * session may access the file.
     */
    public CompletableFuture<Long> commit(
            Layouts.Asker asker, ChunkPosition at, long pack, List<byte[]> hashes) {
        var key = new Commit(asker.session(), at, pack);
        if (commits.get(key) instanceof CompletableFuture<Long> running) {
            return running;
        }
        if (drafts.find(asker.session(), at, pack) == null
                && log.read(tables -> isCommitted(tables, at, pack))) {
            return log.syncRead();
        }
        PackDraft draft = draft(asker, at, pack);
        FsException.require(
                hashes.size() == draft.newFragments().size()
                        && hashes.stream().allMatch(hash -> hash.length == Sha256.BYTES),
                Errno.EINVAL,
                "each fragment needs its hash");
        requireWriter(asker, at, draft.chunk());
        // A drain may have found the node empty since the draft began.
        FsException.require(
                draft.newFragments().stream().map(Fragment::node).noneMatch(nodes::isGivenUp),
                Errno.EAGAIN,
                "a node of the pack is being drained");
        drafts.onCommitting(draft);
        CompletableFuture<Long> commit =
                log.submitSynced(new CommitPackTransaction(rules, draft, hashes));
        commits.put(key, commit);
        return commit.whenCompleteAsync(
                (_, failure) -> {
                    commits.remove(key);
                    drafts.onEnded(draft);
                    if (failure != null) {
                        discard(List.of(draft));
                    }
                },
                context.executor());
    }

    private static boolean isCommitted(Tables tables, ChunkPosition at, long pack) {
        return at.index() >= 0
                && tables.chunkAt(at.inode(), at.index()) instanceof ChunkId id
                && tables.packs().packed(id) instanceof PackedChunkRow packed
                && packed.pack() == pack;
    }

    /** Deletes what the packers of ended sessions have left. */
    public void tick() {
        discard(drafts.endWithout(leases::isOpen));
    }

    /**
     * Marks the fragments of abandoned drafts for deletion. If that record fails, the nodes'
     * reports will reveal the fragments.
     */
    private void discard(List<PackDraft> ended) {
        List<Fragment> fragments =
                ended.stream().flatMap(draft -> draft.newFragments().stream()).toList();
        if (!fragments.isEmpty()) {
            var _ = log.submit(new DiscardFragmentsTransaction(fragments));
        }
    }
}
