package org.keelfs.metadata.heal;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.FragmentSwap;
import org.keelfs.metadata.layout.rules.FragmentSwaps;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.transaction.DiscardFragmentsTransaction;
import org.keelfs.metadata.transaction.DrawIdsTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.RebuildProto.RebuildReply;
import org.keelfs.wire.proto.RebuildProto.RebuildRequest;

/**
 * Instructs a storage node to rebuild a fragment of an erasure-coded chunk (pack), and records the
 * swap of the old fragment for the new one. Confined to the service's executor.
 */
final class RebuildDriver {
    /** Timeout of a rebuild, long enough to read the sources of one fragment at the lowest rate. */
    private static final long TIMEOUT_MS = 600_000;

    private final ServiceContext context;
    private final NodeTable nodes;
    private final NodeLinks links;
    private final CapabilityIssuer issuer;
    private final Epochs epochs;
    private final Consumer<ChunkId> onBad;
    private final FragmentSwaps swaps = new FragmentSwaps();

    RebuildDriver(
            ServiceContext context,
            NodeTable nodes,
            NodeLinks links,
            CapabilityIssuer issuer,
            Epochs epochs,
            Consumer<ChunkId> onBad) {
        this.context = context;
        this.nodes = nodes;
        this.links = links;
        this.issuer = issuer;
        this.epochs = epochs;
        this.onBad = onBad;
    }

    boolean isPending(ChunkId id) {
        return swaps.isPending(id);
    }

    /** Completes with the size of the new fragment in bytes, once the swap is synced. */
    CompletableFuture<Long> rebuild(PackRow pack, int index, NodeId target, long bytesPerSecond) {
        return context.log()
                .submitSynced(new DrawIdsTransaction(1))
                .thenComposeAsync(
                        id -> {
                            var fresh =
                                    new Fragment(
                                            new ChunkId(id), target, epochs.draw(), new byte[0]);
                            var swap =
                                    new FragmentSwap(
                                            pack.id(),
                                            index,
                                            pack.fragments().get(index).id(),
                                            fresh);
                            swaps.begin(swap);
                            return order(pack, swap, bytesPerSecond)
                                    .thenComposeAsync(
                                            reply -> commit(pack, swap, reply), context.executor())
                                    .whenCompleteAsync(
                                            (_, failure) -> end(swap, failure == null),
                                            context.executor());
                        },
                        context.executor());
    }

    private CompletableFuture<RebuildReply> order(
            PackRow pack, FragmentSwap swap, long bytesPerSecond) {
        Fragment fresh = swap.fresh();
        RpcClient client = links.to(fresh.node());
        ByteString subject = nodes.subject(fresh.node());
        if (client == null || subject == null) {
            return CompletableFuture.failedFuture(
                    new FsException(
                            Errno.EIO, NodeNames.in(nodes).of(fresh.node()) + " is not connected"));
        }
        var order =
                RebuildRequest.newBuilder()
                        .setPack(PackCodec.encode(pack))
                        .setIndex(swap.index())
                        .setId(fresh.id().value())
                        .setEpoch(fresh.epoch())
                        .setBytesPerSecond(bytesPerSecond);
        for (Fragment source : pack.fragments()) {
            if (nodes.badFragments().contains(source.id())) {
                order.addBad(order.getSourcesCount());
            }
            ByteString capability = issuer.describeSource(pack, source, subject, TIMEOUT_MS);
            order.addSources(
                    nodes.describe(
                            source.node(),
                            issuer.sign(source.node(), capability),
                            context.clock().nanoTime()));
        }
        return client.call(Rpcs.REBUILD, order.build(), TIMEOUT_MS);
    }

    private CompletableFuture<Long> commit(PackRow pack, FragmentSwap swap, RebuildReply reply) {
        reply.getBadList().stream()
                .filter(i -> i >= 0 && i < pack.fragments().size())
                .forEach(i -> onBad.accept(pack.fragments().get(i).id()));
        if (!reply.getRefused().isEmpty()) {
            throw new FsException(Errno.EIO, "%.200s".formatted(reply.getRefused()));
        }
        // A drain may have found the node empty during the rebuild.
        FsException.require(
                !nodes.isGivenUp(swap.fresh().node()),
                Errno.EAGAIN,
                "the new node is being drained");
        return context.log()
                .submitSynced(
                        new SwapFragmentTransaction(swaps, swap, reply.getSha256().toByteArray()))
                .thenApply(_ -> reply.getBytes());
    }

    /**
     * Finishes a swap, and discards the new fragment if it failed. If that record fails too, the
     * node's chunk report reveals the fragment.
     */
    private void end(FragmentSwap swap, boolean swapped) {
        swaps.end(swap);
        if (swapped) {
            nodes.badFragments().remove(swap.old());
        } else {
            var _ = context.log().submit(new DiscardFragmentsTransaction(List.of(swap.fresh())));
        }
    }
}
