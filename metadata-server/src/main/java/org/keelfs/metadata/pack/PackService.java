package org.keelfs.metadata.pack;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.service.SessionGate;
import org.keelfs.metadata.service.SessionService;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * Handles the calls with which sessions open, begin and commit erasure-coded chunks (packs). It
 * checks the session's permissions and leaves the work to {@link Packing}. Confined to the
 * service's executor.
 */
public record PackService(SessionGate gate, SessionService sessions, Packing packing) {
    /** Adds the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.OPEN_PACK, this::open);
        routes.add(Rpcs.BEGIN_PACK, this::begin);
        routes.add(Rpcs.COMMIT_PACK, this::commit);
    }

    private void open(RpcRequest rpc, OpenPackRequest request) {
        Session session = sessions.require(rpc, request.getSession());
        var at = new ChunkPosition(new InodeId(request.getInode()), request.getChunkIndex());
        answer(
                rpc,
                Rpcs.OPEN_PACK,
                () ->
                        CompletableFuture.completedFuture(
                                packing.open(
                                        allowed(session, at, Use.READ), at, request.getPack())));
    }

    private void begin(RpcRequest rpc, BeginPackRequest request) {
        Session session = sessions.require(rpc, request.getSession());
        var at = new ChunkPosition(new InodeId(request.getInode()), request.getChunkIndex());
        answer(
                rpc,
                Rpcs.BEGIN_PACK,
                () -> {
                    if (request.getOnlyCheck()) {
                        packing.requireNodes(session.volume(), session.privileges(), request);
                        return CompletableFuture.completedFuture(PackGrant.getDefaultInstance());
                    }
                    return packing.begin(allowed(session, at, Use.WRITE), at, request);
                });
    }

    private void commit(RpcRequest rpc, CommitPackRequest request) {
        Session session = sessions.require(rpc, request.getSession());
        var at = new ChunkPosition(new InodeId(request.getInode()), request.getChunkIndex());
        List<byte[]> hashes =
                request.getHashesList().stream().map(ByteString::toByteArray).toList();
        answer(
                rpc,
                Rpcs.COMMIT_PACK,
                () ->
                        packing.commit(
                                        allowed(session, at, Use.WRITE),
                                        at,
                                        request.getPack(),
                                        hashes)
                                .thenApply(_ -> CommitPackReply.getDefaultInstance()));
    }

    private Layouts.Asker allowed(Session session, ChunkPosition at, Use use) {
        Errno refused = gate.refusal(session, at.inode(), use);
        if (refused != null) {
            throw new FsException(
                    refused,
                    refused == Errno.ESTALE
                            ? "the file is deleted"
                            : use == Use.READ
                                    ? "no permission to read the file"
                                    : "packing needs permission to write the file");
        }
        return new Layouts.Asker(
                session.id(), session.volume(), session.subject(), session.privileges());
    }

    /** Sends the result of a call. A refusal is sent as a normal reply with an errno. */
    private static <R extends Message> void answer(
            RpcRequest rpc, Rpc<?, R> type, Supplier<CompletableFuture<R>> call) {
        CallReplies.send(
                rpc,
                CallReplies.orRefusal(
                        type, CompletableFuture.completedFuture(call).thenCompose(Supplier::get)));
    }
}
