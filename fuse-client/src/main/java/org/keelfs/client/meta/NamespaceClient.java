package org.keelfs.client.meta;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.MetadataProto.TakeOverReply;
import org.keelfs.wire.proto.MetadataProto.TakeOverRequest;

/**
 * Read-only namespace calls to the metadata server. File system errors are returned in the replies.
 *
 * <p>{@code onArrival} receives a reply that may grant leases, as for {@link MetadataSession#call}.
 *
 * @param settle sends the queued commands that this mount has already acknowledged to applications,
 *     so that a read sees them
 * @param settleOne sends only those queued commands that concern one inode
 */
public record NamespaceClient(
        MetadataSession session, Runnable settle, Consumer<InodeId> settleOne) {

    /**
     * Looks up a name.
     *
     * @param settles whether to send the queued commands first. If not, none of them may concern
     *     the name, and the attributes in the reply may lack their changes
     */
    public LookupReply lookup(
            InodeId parent,
            Name name,
            boolean withLayout,
            boolean settles,
            Consumer<LookupReply> onArrival) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        if (settles) {
            settle.run();
        }
        ByteString bytes = ByteString.copyFrom(name.bytes());
        return session.call(
                Rpcs.LOOKUP,
                id ->
                        LookupRequest.newBuilder()
                                .setSession(id)
                                .setParent(parent.value())
                                .setName(bytes)
                                .setLayout(withLayout)
                                .build(),
                onArrival);
    }

    public GetInodeReply inode(InodeId inode, Consumer<GetInodeReply> onArrival) {
        settle.run();
        return session.call(
                Rpcs.GET_INODE,
                id -> GetInodeRequest.newBuilder().setSession(id).setInode(inode.value()).build(),
                onArrival);
    }

    /**
     * Reads entries of a directory. Their attributes may lack changes that this mount has yet to
     * send.
     */
    public ReadDirectoryReply readDirectory(
            ReadDirectoryRequest.Builder request, Consumer<ReadDirectoryReply> onArrival) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        settleOne.accept(new InodeId(request.getInode()));
        return session.call(Rpcs.READ_DIRECTORY, id -> request.setSession(id).build(), onArrival);
    }

    public StatfsReply statfs() {
        settle.run();
        return session.call(Rpcs.STATFS, id -> StatfsRequest.newBuilder().setSession(id).build());
    }

    /** Requests file system statistics without waiting for queued commands or for the reply. */
    public CompletableFuture<StatfsReply> statfsAsync() {
        return session.callAsync(
                Rpcs.STATFS, id -> StatfsRequest.newBuilder().setSession(id).build());
    }

    /**
     * Describes WRITE leases of the session, and optionally its pins, to a new process of the
     * mount.
     */
    public TakeOverReply takeOver(List<InodeId> inodes, boolean wantsPins) {
        var request = TakeOverRequest.newBuilder().setWantsPins(wantsPins);
        inodes.forEach(inode -> request.addInodes(inode.value()));
        return session.call(Rpcs.TAKE_OVER, id -> request.setSession(id).build());
    }
}
