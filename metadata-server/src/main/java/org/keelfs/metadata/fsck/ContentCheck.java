package org.keelfs.metadata.fsck;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.heal.LaggingMembers;
import org.keelfs.metadata.heal.Reseal;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.model.NodeId;
import org.keelfs.register.Digest;
import org.keelfs.schema.ChunkRow;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;

/**
 * Finds replicas with equal timestamps and different bytes, and makes them equal. Only a malicious
 * writer or node causes them. Confined to the check's thread.
 */
record ContentCheck(Fsck.Parts parts, FragmentQuery query, ReplicaRepair repair, NodeNames names) {
    private static final LaggingMembers NO_CATCH_UP =
            new LaggingMembers(List.of(), List.of(), false, true);

    /**
     * The members of a chunk that reported a content hash, grouped by their digest and that hash.
     */
    record Versions(Map<Digest, Map<ByteString, List<NodeId>>> nodes) {
        static Versions of(ChunkRow row, Map<FragmentQuery.Held, ChunkFacts> facts) {
            var nodes = new HashMap<Digest, Map<ByteString, List<NodeId>>>();
            for (NodeId node : row.replicas().nodes()) {
                if (facts.get(new FragmentQuery.Held(node, row.id())) instanceof ChunkFacts found
                        && !found.getContentsSha256().isEmpty()) {
                    nodes.computeIfAbsent(
                                    new Digest(found.getDigestHigh(), found.getDigestLow()),
                                    _ -> new LinkedHashMap<>())
                            .computeIfAbsent(found.getContentsSha256(), _ -> new ArrayList<>())
                            .add(node);
                }
            }
            return new Versions(nodes);
        }

        boolean differ() {
            return nodes.values().stream().anyMatch(byHash -> byHash.size() > 1);
        }

        /** The groups of equal replicas, the largest first. */
        List<List<NodeId>> groups() {
            return nodes.values().stream()
                    .flatMap(byHash -> byHash.values().stream())
                    .sorted(Comparator.comparingInt(group -> -group.size()))
                    .toList();
        }

        /** Whether all members reported a hash, and for the same timestamps. */
        boolean areComplete(ChunkRow row) {
            return nodes.size() == 1
                    && groups().stream().mapToInt(List::size).sum() == row.replicas().size();
        }
    }

    /** Has the nodes read the chunk again. */
    Versions read(ChunkRow row) throws InterruptedException {
        return Versions.of(
                row, query.inspect(SectorCheck.replicas(row), FragmentQuery.Depth.SECTORS));
    }

    /**
     * Repairs a difference if that was requested, and passes the finding to {@code repaired} or
     * {@code left} according to the result.
     */
    void onDifference(
            ChunkRow row, Versions found, Consumer<Finding> repaired, Consumer<Finding> left)
            throws InterruptedException {
        String detail =
                found.groups().stream()
                        .map(names::of)
                        .collect(
                                Collectors.joining(
                                        " against ",
                                        row.id() + ": the bytes differ under equal timestamps: ",
                                        ""));
        Consumer<Finding> result = left;
        if (repair.repairs()) {
            try {
                detail += "; all have those of " + names.of(makeEqual(row, found));
                result = repaired;
            } catch (FsException | CompletionException e) {
                detail += "; not repaired: " + Futures.cause(e).getMessage();
            }
        }
        result.accept(new Finding(Finding.Kind.DIVERGING, row.inode(), row.id(), detail, null));
    }

    /**
     * Makes the replicas equal with two seals. The first stops all writes and records the digest.
     * The second is rejected if the chunk has had a writer since.
     */
    private List<NodeId> makeEqual(ChunkRow row, Versions found) throws InterruptedException {
        var _ = sources(row, found);
        seal(row, row.replicas().nodes());
        ChunkRow sealed = parts.log().readCommitted(tables -> tables.chunk(row.id()));
        if (sealed == null || sealed.hint() == null) {
            throw new FsException(Errno.EAGAIN, "the chunk has just changed");
        }
        List<NodeId> sources = sources(sealed, read(sealed));
        seal(sealed, sources);
        FsException.require(!read(sealed).differ(), Errno.EIO, "a node still has other bytes");
        return sources;
    }

    private List<NodeId> sources(ChunkRow row, Versions versions) {
        FsException.require(
                versions.areComplete(row), Errno.EAGAIN, "not all replicas could be compared");
        List<NodeId> largest = versions.groups().getFirst();
        FsException.require(
                largest.size() >= row.replicas().majority() || repair.fromOneReplica(),
                Errno.EIO,
                "no majority agrees; replace the file, or add --from-one-replica");
        return largest;
    }

    private void seal(ChunkRow row, List<NodeId> sources) {
        var _ =
                CheckWaits.await(
                        CompletableFuture.completedFuture(Reseal.overwrite(row.replicas(), sources))
                                .thenComposeAsync(
                                        reseal -> parts.healer().heal(row, reseal, NO_CATCH_UP),
                                        parts.executor()));
    }
}
