package org.keelfs.metadata.pack;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.keelfs.access.SessionPermissions.Use;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.log.CallAnswers;
import org.keelfs.metadata.service.SessionGate;
import org.keelfs.metadata.service.SessionService;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/** Answers the calls of sessions about packs. Confined to the service's executor. */
public record PackService(SessionGate gate, SessionService sessions, Packing packing) {
    /** Adds the calls that this service answers. */
    public void addTo(RpcRoutes routes) {
        routes.add(RpcMethod.OPEN_PACK, OpenPackRequest.parser(), this::open);
        routes.add(RpcMethod.BEGIN_PACK, BeginPackRequest.parser(), this::begin);
        routes.add(RpcMethod.COMMIT_PACK, CommitPackRequest.parser(), this::commit);
    }

    private void open(RpcRequest rpc, OpenPackRequest request) {
        Session session = sessions.require(rpc, request.getSession());
        var at = new ChunkPosition(new InodeId(request.getInode()), request.getChunkIndex());
        answer(
                rpc,
                PackService::refusedGrant,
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
                PackService::refusedGrant,
                () -> {
                    if (request.getOnlyCheck()) {
                        packing.requireNodes(PackCodec.decode(request.getForm()).code());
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
                e ->
                        CommitPackReply.newBuilder()
                                .setErrno(e.errno().number())
                                .setMessage(String.valueOf(e.getMessage()))
                                .build(),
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
                                    ? "no right to read the file"
                                    : "packing needs the right to write the file");
        }
        return new Layouts.Asker(
                session.id(), session.volume(), session.subject(), session.rights());
    }

    private static PackGrant refusedGrant(FsException e) {
        return PackGrant.newBuilder()
                .setErrno(e.errno().number())
                .setMessage(String.valueOf(e.getMessage()))
                .build();
    }

    /** A refusal is an answer with an errno. */
    private static <M extends MessageLite> void answer(
            RpcRequest rpc, Function<FsException, M> refusal, Supplier<CompletableFuture<M>> call) {
        CallAnswers.send(
                rpc,
                CompletableFuture.completedFuture(call)
                        .thenCompose(Supplier::get)
                        .exceptionallyCompose(
                                failure ->
                                        Futures.cause(failure) instanceof FsException e
                                                ? CompletableFuture.completedFuture(
                                                        refusal.apply(e))
                                                : CompletableFuture.failedFuture(failure)));
    }
}
