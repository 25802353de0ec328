package org.keelfs.client.namespace;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.Errno;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.Replies;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.InodePoolValue;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;

/**
 * A metadata server for one mount, at the end of its {@link RpcCaller}: sessions, and commands run
 * on tables in memory. Guarded by itself.
 */
public final class OneMountServer implements RpcCaller {
    private static final int VOLUME = 1;

    private final Tables tables = StoredTables.inMemory();
    private final List<IssuedCommand> applied = new ArrayList<>();
    private long session;
    private long generation = 100;

    public OneMountServer() {
        tables.putVolume(new VolumeRow(VOLUME, "v", 1 << 20, 3, new byte[0], InodeId.ROOT));
        var _ = RootDirectory.create(tables, VOLUME, 0, 0, 0777, 1);
    }

    /** What has been applied, in order. */
    public synchronized List<IssuedCommand> applied() {
        return List.copyOf(applied);
    }

    /** The attributes that the server has. */
    public synchronized Attributes attributes(InodeId inode) {
        return Objects.requireNonNull(tables.inode(inode)).attributes();
    }

    /** Whether the inode exists, by a name or by a pin. */
    public synchronized boolean knows(InodeId inode) {
        return tables.inode(inode) != null;
    }

    /** The answer to LOOKUP, without leases. */
    public synchronized LookupReply.Builder lookup(InodeId parent, Name name) {
        EntryRow entry = tables.entry(parent, name);
        return entry == null
                ? LookupReply.newBuilder().setErrno(Errno.ENOENT.number())
                : LookupReply.newBuilder()
                        .setInode(AttributesCodec.encode(attributes(entry.inode())))
                        .setPosition(entry.position());
    }

    private GetInodeReply getInode(GetInodeRequest request) {
        var inode = new InodeId(request.getInode());
        var reply = GetInodeReply.newBuilder();
        return (knows(inode)
                        ? reply.setInode(AttributesCodec.encode(attributes(inode)))
                        : reply.setErrno(Errno.ESTALE.number()))
                .build();
    }

    /** From now on the session is unknown. */
    synchronized void evict() {
        session++;
    }

    @Override
    public synchronized CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        try {
            MessageLite reply =
                    switch (method.name()) {
                        case "OPEN_SESSION" -> open();
                        case "SUBMIT" -> submit((SubmitRequest) body);
                        case "GET_INODE" -> getInode((GetInodeRequest) body);
                        default -> throw new RpcException(RpcStatus.REFUSED, method.name());
                    };
            return Replies.of(reply);
        } catch (RpcException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private OpenSessionReply open() {
        session++;
        InodePool pool = InodePool.EMPTY.refilled(tables).refilled(tables);
        tables.putSession(SessionRow.open(new SessionId(session), VOLUME, pool));
        return Replies.opened(session)
                .setServerTimeMs(System.currentTimeMillis())
                .setVolume(
                        VolumeInfo.newBuilder()
                                .setId(VOLUME)
                                .setName("v")
                                .setChunkBytes(1 << 20)
                                .setReplicas(3)
                                .setRoot(InodeId.ROOT.value())
                                .setKeyring(ByteString.EMPTY))
                .setServerIncarnation(1)
                .setInodePool(
                        InodePoolValue.newBuilder()
                                .setNext(pool.next())
                                .setEnd(pool.end())
                                .setSpare(pool.spare())
                                .setSpareEnd(pool.spareEnd()))
                .build();
    }

    private SubmitReply submit(SubmitRequest request) {
        if (request.getSession() != session) {
            throw new RpcException(RpcStatus.SESSION_GONE, "evicted");
        }
        var reply = SubmitReply.newBuilder();
        for (Command command : request.getCommandsList()) {
            reply.addResults(apply(CommandCodec.decode(command)));
        }
        return reply.build();
    }

    /** Runs a command, also one that the mount has not sent. */
    public synchronized CommandResult apply(IssuedCommand issued) {
        applied.add(issued);
        var origin = new Origin(new SessionId(session), VOLUME, issued.caller(), issued.timeNs());
        CommandOutcome outcome = issued.command().run(tables, origin);
        CommandResult result = CommandCodec.encode(outcome);
        if (!(issued.command() instanceof CreateCommand) || outcome.inode() == null) {
            return result;
        }
        return result.toBuilder()
                .setLease(
                        LeaseGrant.newBuilder()
                                .setInode(outcome.inode().inode().value())
                                .setMode(LeaseMode.WRITE)
                                .setGeneration(++generation))
                .build();
    }
}
