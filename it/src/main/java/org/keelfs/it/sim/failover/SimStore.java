package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.BackupProto.HoldList;
import org.keelfs.wire.proto.MetadataProto.ChunkReportReply;
import org.keelfs.wire.proto.MetadataProto.ChunkReportRequest;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.keelfs.wire.proto.MetadataProto.HeartbeatReply;
import org.keelfs.wire.proto.MetadataProto.HeartbeatRequest;
import org.keelfs.wire.proto.MetadataProto.MoveChunkReply;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeReply;
import org.keelfs.wire.proto.MetadataProto.RegisterNodeRequest;
import org.keelfs.wire.proto.NodeProto;
import org.keelfs.wire.proto.NodeProto.SectorBatchReply;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SectorOp;
import org.keelfs.wire.proto.NodeProto.SectorResult;

/**
 * A model of a storage node. It registers, sends heartbeats and chunk reports, promises every
 * epoch, and drops what the leader orders. It has chunk ids, but no bytes.
 */
final class SimStore {
    private static final long REPORT_NS = 2_000 * MS;
    private static final long TIMEOUT_MS = 3_000;
    private static final long BYTES = 1L << 40;

    final SimPeer.Party party;
    final Set<Long> chunks = new TreeSet<>();
    private final FailoverRun run;
    private final SimLeaderLink link;
    private final RegisterNodeRequest.Builder registration;
    private final Set<Long> dropped = new TreeSet<>();
    private boolean registered;

    SimStore(FailoverRun run, SimHost host) {
        this.run = run;
        this.party = new SimPeer.Party(host, Role.NODE, this::onRequest);
        this.link = new SimLeaderLink(run, party, this::register);
        this.registration =
                RegisterNodeRequest.newBuilder()
                        .setName(host.name)
                        .setHost(host.name)
                        .setPort(1)
                        .setStoreIdentity(ByteString.copyFromUtf8("%-16s".formatted(host.name)))
                        .setTotalBytes(BYTES)
                        .setFreeBytes(BYTES)
                        .addStarts(1);
        host.every(SimTerm.HEARTBEAT_NS, this::heartbeat);
        host.every(REPORT_NS, this::report);
    }

    /** 0 before the first registration. */
    int number() {
        return registration.getLastNode();
    }

    /** The holds in the stored mark. */
    HoldList holds() {
        return registration.getMark().getHolds();
    }

    private <M> void call(RpcMethod method, MessageLite body, Class<M> type, Consumer<M> onReply) {
        link.call(method, body, type, TIMEOUT_MS, onReply, _ -> {});
    }

    private void register() {
        registered = false;
        call(
                RpcMethod.REGISTER_NODE,
                registration.build(),
                RegisterNodeReply.class,
                this::onAdmitted);
    }

    private void onAdmitted(RegisterNodeReply reply) {
        run.checker.require(
                reply.getRefused().isEmpty() || reply.getBusy(),
                FailoverPromise.NO_FAILURE,
                () -> party.host().name + " is refused: " + reply.getRefused());
        if (reply.getRefused().isEmpty()) {
            registered = true;
            run.checker.onNumber("node", reply.getNode(), party.host().name);
            run.checker.onNumber("epoch", reply.getRegistration(), party.host().name);
            registration.setLastNode(reply.getNode()).setRegistration(reply.getRegistration());
            registration.setMark(reply.getMark());
        }
    }

    private void heartbeat() {
        if (!registered) {
            register();
            return;
        }
        var request =
                HeartbeatRequest.newBuilder()
                        .setNode(number())
                        .setStart(1)
                        .setTotalBytes(BYTES)
                        .setFreeBytes(BYTES)
                        .addAllDropped(dropped)
                        .setStoredHolds(holds())
                        .build();
        call(
                RpcMethod.HEARTBEAT,
                request,
                HeartbeatReply.class,
                reply -> {
                    if (reply.getRegisterAgain()) {
                        register();
                        return;
                    }
                    request.getDroppedList().forEach(dropped::remove);
                    registration.setMark(reply.getMark());
                    reply.getDropsList().forEach(this::drop);
                });
    }

    private void report() {
        var request = ChunkReportRequest.newBuilder().setNode(number()).addAllChunks(chunks);
        if (registered) {
            call(
                    RpcMethod.CHUNK_REPORT,
                    request.setLast(true).build(),
                    ChunkReportReply.class,
                    reply -> reply.getDropsList().forEach(this::drop));
        }
    }

    private void drop(DropChunk order) {
        run.trace("%s drops chunk %d", party.host().name, order.getChunk());
        run.checker.onDrop(party.host().name, order.getChunk(), run.committed());
        run.counts.drops += chunks.remove(order.getChunk()) ? 1 : 0;
        dropped.add(order.getChunk());
    }

    /** The leader fences a chunk that an evicted mount could still write. */
    private void onRequest(RpcRequest rpc) {
        if (rpc.method() == RpcMethod.MOVE_CHUNK) {
            rpc.reply(MoveChunkReply.getDefaultInstance()); // The seal before a copy.
            return;
        }
        var reply = SectorBatchReply.newBuilder();
        for (SectorOp op : rpc.decode(SectorBatchRequest.parser()).getOpsList()) {
            run.checker.onNumber("epoch", op.getEpoch(), "a fence of chunk " + op.getChunk());
            reply.addResults(
                    SectorResult.newBuilder().setPromised(NodeProto.Hint.getDefaultInstance()));
        }
        rpc.reply(reply.build());
    }
}
