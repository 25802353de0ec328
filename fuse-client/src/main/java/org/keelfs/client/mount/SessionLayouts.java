package org.keelfs.client.mount;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.TransferProgress;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quorum.LayoutSource;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.register.ReadRound;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.SealedReply;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;
import org.keelfs.wire.proto.MetadataProto.UnusedChunk;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * Supplies the data path with chunk layouts, which it fetches from the metadata server in this
 * mount's session, and tells it which leases the mount holds.
 */
final class SessionLayouts implements LayoutSource {
    private final MetadataSession session;
    private final Leases leases;
    private final NamespaceWriter names;
    private final Cell counterBound;

    SessionLayouts(MetadataSession session, Leases leases, NamespaceWriter names) {
        this.session = session;
        this.names = names;
        this.leases = leases;
        this.counterBound = session.record().cell();
    }

    @Override
    public void reserveCounters(long bound) {
        counterBound.set(new Fact.CounterBound(bound));
    }

    @Override
    public CompletableFuture<List<Layout>> layouts(List<LayoutWant> wants) {
        List<Layout> known =
                wants.stream()
                        .map(want -> leases.lookupLayouts().take(want, System.nanoTime()))
                        .filter(Objects::nonNull)
                        .toList();
        if (known.size() == wants.size()) {
            return CompletableFuture.completedFuture(known);
        }
        return session.callAsync(Rpcs.LAYOUT, id -> whenKnown(id, wants))
                .thenApply(LayoutReply::getLayoutsList);
    }

    /**
     * Builds a layout request after waiting until the server knows the truncations of the files,
     * because it would otherwise reply with a stale layout. Only a search, and a new chunk on a
     * volume with quotas, also need the file itself to exist at the server.
     */
    private LayoutRequest whenKnown(long sessionId, List<LayoutWant> wants) {
        names.awaitTruncations(wants.stream().map(want -> new InodeId(want.getInode())).toList());
        wants.stream()
                .filter(
                        want ->
                                want.getFind() != 0
                                        || (want.getWrite() && session.news().hasQuotas()))
                .forEach(want -> names.awaitDecided(new InodeId(want.getInode())));
        return LayoutRequest.newBuilder().setSession(sessionId).addAllWants(wants).build();
    }

    @Override
    public CompletableFuture<Boolean> sealed(ChunkId chunk, long epoch) {
        return session.callAsync(
                        Rpcs.SEALED,
                        id ->
                                SealedRequest.newBuilder()
                                        .setSession(id)
                                        .setChunk(chunk.value())
                                        .setEpoch(epoch)
                                        .build())
                .thenApply(SealedReply::getAccepted);
    }

    /**
     * Returns no inodes on a volume with quotas, where the server does not create a chunk before
     * its file.
     */
    @Override
    public List<InodeId> nextInodes(int count) {
        return session.news().hasQuotas() ? List.of() : names.nextInodes(count);
    }

    @Override
    public CompletableFuture<?> discard(List<UnusedChunk> chunks) {
        return session.callAsync(
                Rpcs.LAYOUT,
                id -> LayoutRequest.newBuilder().setSession(id).addAllUnused(chunks).build());
    }

    @Override
    public long session() {
        return session.id();
    }

    @Override
    public boolean isRefused() {
        return session.isRefused();
    }

    @Override
    public long serverTimeMs() {
        return session.serverTimeMs();
    }

    /**
     * During a recall the flush may still write under the lease. After the loss of the lease
     * nothing may be sent again.
     */
    @Override
    public boolean mayRewrite(InodeId inode) {
        return leases.holds(inode, LeaseMode.WRITE);
    }

    @Override
    public boolean isLeased(InodeId inode, boolean forWriting) {
        return mayRewrite(inode) || (!forWriting && leases.covers(inode, LeaseMode.READ));
    }

    @Override
    public ReadRound.ReadLease lease(InodeId inode) {
        return leases.watch(inode)::getAsBoolean;
    }

    @Override
    public TransferProgress progress() {
        return session.deadlines().progress();
    }

    @Override
    public CompletableFuture<PackGrant> openPack(ChunkPosition at, long pack) {
        var request =
                OpenPackRequest.newBuilder()
                        .setInode(at.inode().value())
                        .setChunkIndex(at.index())
                        .setPack(pack);
        return session.callAsync(Rpcs.OPEN_PACK, id -> request.setSession(id).build());
    }
}
