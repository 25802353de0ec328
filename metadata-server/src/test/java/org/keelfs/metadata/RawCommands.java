package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import org.keelfs.model.Caller;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.CloneCommandValue;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CreateCommandValue;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.LinkCommandValue;
import org.keelfs.wire.proto.MetadataProto.PinCommandValue;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.SetAttributesCommandValue;
import org.keelfs.wire.proto.MetadataProto.SetXattrCommandValue;
import org.keelfs.wire.proto.MetadataProto.UnlinkCommandValue;
import org.keelfs.wire.proto.MetadataProto.WriteBackCommandValue;

/** Commands as a malicious client may send them. */
final class RawCommands {
    static final int FILE = 0100000;
    static final int DIRECTORY = 0040000;

    private RawCommands() {}

    static Command.Builder as(Caller caller) {
        return Command.newBuilder().setTimeNs(1).setCaller(AttributesCodec.encode(caller));
    }

    static Command.Builder create(Caller caller, long parent, String name, int mode) {
        return as(caller)
                .setCreate(
                        CreateCommandValue.newBuilder()
                                .setParent(parent)
                                .setName(ByteString.copyFromUtf8(name))
                                .setMode(mode));
    }

    static Command.Builder unlink(Caller caller, long parent, String name) {
        return as(caller)
                .setUnlink(
                        UnlinkCommandValue.newBuilder()
                                .setParent(parent)
                                .setName(ByteString.copyFromUtf8(name)));
    }

    static Command.Builder link(Caller caller, long inode, long parent, String name) {
        return as(caller)
                .setLink(
                        LinkCommandValue.newBuilder()
                                .setInode(inode)
                                .setParent(parent)
                                .setName(ByteString.copyFromUtf8(name)));
    }

    static Command.Builder cloneInto(Caller caller, long source, long target) {
        return as(caller)
                .setClone(
                        CloneCommandValue.newBuilder()
                                .setSource(source)
                                .setTarget(target)
                                .setCount(1));
    }

    /** The command claims that open(2) has checked the right. */
    static Command.Builder truncate(Caller caller, long inode) {
        return as(caller)
                .setSetAttributes(
                        SetAttributesCommandValue.newBuilder()
                                .setInode(inode)
                                .setSize(0)
                                .setByOpenHandle(true));
    }

    static Command.Builder chmod(Caller caller, long inode, int mode) {
        return as(caller)
                .setSetAttributes(
                        SetAttributesCommandValue.newBuilder().setInode(inode).setMode(mode));
    }

    static Command.Builder writeBack(long inode) {
        return as(Caller.ROOT)
                .setWriteBack(WriteBackCommandValue.newBuilder().setInode(inode).setMtimeNs(7));
    }

    static Command.Builder pin(long inode, boolean pinned) {
        return as(Caller.ROOT)
                .setPin(PinCommandValue.newBuilder().setInode(inode).setPinned(pinned));
    }

    static Command.Builder setXattr(Caller caller, long inode, String name, byte[] value) {
        return as(caller)
                .setSetXattr(
                        SetXattrCommandValue.newBuilder()
                                .setInode(inode)
                                .setName(ByteString.copyFromUtf8(name))
                                .setValue(ByteString.copyFrom(value)));
    }

    /** Makes an inode with the role root, and keeps no lease on it. */
    static long make(TestServer.Mount root, long parent, String name, int mode, int uid, int gid) {
        long inode =
                root.submit(create(Caller.ROOT, parent, name, mode))
                        .getResults(0)
                        .getInode()
                        .getInode();
        var owner = SetAttributesCommandValue.newBuilder().setInode(inode).setUid(uid).setGid(gid);
        assertEquals(0, errno(root, as(Caller.ROOT).setSetAttributes(owner)));
        return inode;
    }

    static int errno(TestServer.Mount mount, Command.Builder command) {
        return mount.submit(command).getResults(0).getErrno();
    }

    static GetInodeReply getInode(TestServer.Mount mount, long inode) {
        return mount.ask(
                Rpcs.GET_INODE,
                GetInodeRequest.newBuilder().setSession(mount.session).setInode(inode).build(),
                GetInodeReply.parser());
    }

    /** Asks for all that a listing can give: attributes and WRITE leases. */
    static ReadDirectoryReply list(TestServer.Mount mount, long inode) {
        var request =
                ReadDirectoryRequest.newBuilder()
                        .setSession(mount.session)
                        .setInode(inode)
                        .setAttributes(true)
                        .setRecall(true)
                        .setWrite(true);
        return mount.ask(Rpcs.READ_DIRECTORY, request.build(), ReadDirectoryReply.parser());
    }

    static void close(TestServer.Mount mount) {
        mount.ask(
                Rpcs.CLOSE_SESSION,
                CloseSessionRequest.newBuilder().setSession(mount.session).build(),
                CloseSessionReply.parser());
    }
}
