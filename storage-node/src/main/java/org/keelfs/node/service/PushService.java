package org.keelfs.node.service;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.security.capability.CapabilityVerdict;
import org.keelfs.security.capability.CapabilityVerifier;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.NodeProto.Capability;
import org.keelfs.wire.proto.NodeProto.SignedCapability;
import org.keelfs.wire.proto.RelayProto.PushReply;
import org.keelfs.wire.proto.RelayProto.PushRequest;
import org.keelfs.wire.proto.RelayProto.PushTarget;

/**
 * Receives write data that is pushed ahead of its WRITE, parks it in memory, and relays a client's
 * data to the other replicas, so that the client sends it only once (DESIGN, "Relayed writes";
 * Ghemawat et al., "The Google File System", 2003, section 3.2). Nothing is stored here, because
 * that requires the client's own WRITE. Thread-safe.
 */
public final class PushService {
    private final CapabilityVerifier verifier;
    private final ServerClock clock;
    private final ParkedBytes parked;
    private final NodeDirectory directory;

    public PushService(
            CapabilityVerifier verifier,
            ServerClock clock,
            ParkedBytes parked,
            NodeDirectory directory) {
        this.verifier = verifier;
        this.clock = clock;
        this.parked = parked;
        this.directory = directory;
    }

    /** Handles a PUSH on its connection's event loop. Throws REFUSED or BUSY. */
    public void onPush(RpcRequest request) {
        long arrivedNs = System.nanoTime();
        PushRequest push = request.decode(PushRequest.parser());
        PayloadBuffer bytes = request.payload();
        if (bytes.length() < MessageLimits.PUSH_BYTES_MIN
                || bytes.length() > MessageLimits.LARGE_OPERATIONS_BYTES_MAX) {
            throw new RpcException(RpcStatus.REFUSED, "a push of " + bytes.length() + " bytes");
        }
        Capability capability = allowed(push, request);
        parked.park(capability.getCertificate(), push.getId(), bytes);
        var steps = new ArrayList<CompletableFuture<?>>();
        Set<Integer> reached = ConcurrentHashMap.newKeySet();
        for (PushTarget target : push.getTargetsList()) {
            steps.add(
                    forward(target, push.getId(), bytes)
                            .thenRun(() -> reached.add(target.getNode())));
        }
        var _ =
                CompletableFuture.allOf(steps.toArray(CompletableFuture<?>[]::new))
                        .whenComplete(
                                (_, _) ->
                                        request.reply(
                                                PushReply.newBuilder()
                                                        .addAllReached(reached)
                                                        .setHeldUs(
                                                                SectorFrame.microsSince(arrivedNs))
                                                        .build()));
    }

    private Capability allowed(PushRequest push, RpcRequest request) {
        boolean forwarded = request.role() == Role.NODE;
        ByteString client = forwarded ? holderOf(push.getCapability()) : request.peer().subject();
        if (!(verifier.verify(push.getCapability(), client, clock.nowMs())
                        instanceof CapabilityVerdict.Valid(Capability capability))
                || (capability.getRights() & CapabilityPermissions.WRITE) == 0) {
            throw new RpcException(RpcStatus.REFUSED, "the capability allows no write");
        }
        Set<Integer> left = new HashSet<>(forwarded ? List.of() : capability.getMembersList());
        if (!push.getTargetsList().stream().allMatch(target -> left.remove(target.getNode()))) {
            throw new RpcException(
                    RpcStatus.REFUSED, "only a client names targets, and each replica once");
        }
        return capability;
    }

    /**
     * Reads the holder from a capability that is not verified yet. This is safe because the
     * signature covers the holder, and is checked next.
     */
    private static ByteString holderOf(SignedCapability signed) {
        try {
            return Capability.parseFrom(signed.getCapability()).getCertificate();
        } catch (InvalidProtocolBufferException e) {
            throw new RpcException(RpcStatus.REFUSED, "a garbled capability");
        }
    }

    /**
     * Relays the data to one target. Fails unless the target has parked it in time; progress does
     * not extend the deadline.
     */
    private CompletableFuture<Boolean> forward(
            PushTarget target, ByteString id, PayloadBuffer bytes) {
        var done =
                new CompletableFuture<Boolean>()
                        .orTimeout(MessageLimits.FORWARD_MS, TimeUnit.MILLISECONDS);
        bytes.retain();
        var _ =
                directory
                        .to(target.getNode())
                        .thenAccept(
                                client -> {
                                    if (client == null || done.isDone()) {
                                        bytes.release();
                                        done.cancel(false);
                                        return;
                                    }
                                    var push =
                                            PushRequest.newBuilder()
                                                    .setCapability(target.getCapability())
                                                    .setId(id)
                                                    .build();
                                    var call =
                                            client.call(
                                                    Rpcs.PUSH,
                                                    push,
                                                    List.of(bytes),
                                                    MessageLimits.FORWARD_MS);
                                    var _ = done.whenComplete((_, _) -> call.cancel(false));
                                    var _ =
                                            call.thenAccept(RpcReply::release)
                                                    .whenComplete(
                                                            (_, failure) -> {
                                                                if (failure == null) {
                                                                    done.complete(true);
                                                                } else {
                                                                    done.cancel(false);
                                                                }
                                                            });
                                });
        return done;
    }
}
