package org.keelfs.client.quorum;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.function.Function;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterRequest;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.NodeProto.PushTag;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SignedCapability;
import org.keelfs.wire.proto.RelayProto.PushRequest;

/**
 * A write in flight to the replicas that share a relay, which is the replica that forwards the data
 * to the others. Holds one reference count on the data for each replica.
 *
 * @param tags the tags of the data, one for each replica; all have the same id
 */
record RelayedRun(
        Function<NodeId, SignedCapability> capabilities,
        RegisterRequest.Write write,
        Map<NodeId, PushTag> tags,
        SequencedMap<NodeId, NodeLink> links,
        ReplySink sink) {
    List<NodeId> replicas() {
        return List.copyOf(links.keySet());
    }

    NodeLink link(NodeId node) {
        return Objects.requireNonNull(links.get(node));
    }

    private PushTag tag(NodeId node) {
        return Objects.requireNonNull(tags.get(node));
    }

    /** Sends the write with its bytes. */
    void sendDirect(NodeId node) {
        link(node).send(capabilities, List.of(write), sink);
    }

    PayloadBuffer bytes() {
        return (PayloadBuffer) Objects.requireNonNull(write.payload());
    }

    PushRequest push(NodeId relay) {
        var push =
                PushRequest.newBuilder()
                        .setId(tag(relay).getId())
                        .setCapability(capabilities.apply(relay));
        for (NodeId node : links.keySet()) {
            if (!node.equals(relay)) {
                push.addTargetsBuilder()
                        .setNode(node.value())
                        .setCapability(capabilities.apply(node));
            }
        }
        return push.build();
    }

    /** The usual frame of this write, with the tag in the place of the bytes. */
    SectorBatchRequest frame(NodeId node) {
        var encoded =
                RegisterCodec.encodeRequests(
                        List.of(capabilities.apply(node)),
                        List.of(new RegisterCodec.Operation(0, write)));
        encoded.payload().forEach(PayloadBuffer::release);
        return encoded.message().toBuilder().setPushTag(tag(node)).build();
    }
}
