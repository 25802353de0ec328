package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.keelfs.metadata.RawCommands.errno;
import static org.keelfs.metadata.RawCommands.make;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.model.Caller;
import org.keelfs.model.IdRanges;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.RenameCommandValue;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;

/** Malicious clients attack snapshots, with inode numbers that they make up. */
@Timeout(60)
final class OldNumbersTest {
    private static final int UID = 1234;
    private static final Caller USER = new Caller(UID, UID, new int[0]);
    private static final SessionPrivileges WRITER =
            new SessionPrivileges(VolumeRole.WRITER, IdRanges.of(UID), IdRanges.of(UID), null);
    private static final int EACCES = Errno.EACCES.number();
    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount attacker;
    private long closed;
    private long hidden;
    private long secret;
    private long own;
    private int snapshot;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
        TestServer.Mount owner = server.mount("owner");
        assertEquals(0, errno(owner, RawCommands.chmod(Caller.ROOT, owner.root, 01777)));
        closed = make(owner, owner.root, "closed", RawCommands.DIRECTORY | 0700, 0, 0);
        hidden = make(owner, closed, "hidden", RawCommands.FILE | 0666, 0, 0);
        secret = make(owner, owner.root, "secret", RawCommands.FILE | 0600, 0, 0);
        own = make(owner, owner.root, "own", RawCommands.FILE | 0600, UID, UID);
        RawCommands.close(owner);
        var create =
                SnapshotRequest.newBuilder()
                        .setVolume("main")
                        .setCreate(SnapshotRequest.Create.getDefaultInstance());
        snapshot =
                TestServer.call(
                                server.connect("admin", Role.ADMIN),
                                Rpcs.SNAPSHOT,
                                create.build(),
                                SnapshotReply.parser())
                        .getSnapshot()
                        .getNumber();
        attacker = TestUsers.mount(server, "attacker", WRITER);
    }

    private long old(long inode) {
        return new InodeId(inode).inSnapshot(snapshot).value();
    }

    private static Command.Builder rename(long parent, String from, String to) {
        return RawCommands.as(USER)
                .setRename(
                        RenameCommandValue.newBuilder()
                                .setOldParent(parent)
                                .setOldName(ByteString.copyFromUtf8(from))
                                .setNewParent(parent)
                                .setNewName(ByteString.copyFromUtf8(to)));
    }

    /**
     * Other hosts would list such an entry in the place of the snapshots, and could not remove it.
     */
    @Test
    void theRootGetsNoEntryWithTheNameOfTheSnapshots() {
        long root = attacker.root;
        for (var command :
                List.of(
                        RawCommands.create(USER, root, ".snapshots", RawCommands.DIRECTORY | 0755),
                        RawCommands.link(USER, own, root, ".snapshots"),
                        rename(root, "own", ".snapshots"))) {
            assertEquals(Errno.EROFS.number(), errno(attacker, command), command::toString);
        }
        long below =
                attacker.submit(
                                RawCommands.create(
                                        USER, root, "below", RawCommands.DIRECTORY | 0755))
                        .getResults(0)
                        .getInode()
                        .getInode();
        assertEquals(
                0,
                errno(
                        attacker,
                        RawCommands.create(
                                USER, below, ".snapshots", RawCommands.DIRECTORY | 0755)));
    }

    @Test
    void theRightsOfThenHold() {
        assertEquals(0, RawCommands.getInode(attacker, old(own)).getErrno());
        for (long alias : List.of(0L, Long.MIN_VALUE)) {
            assertEquals(EACCES, RawCommands.list(attacker, alias | old(closed)).getErrno());
            assertEquals(EACCES, RawCommands.getInode(attacker, alias | old(hidden)).getErrno());
            for (long file : List.of(alias | old(hidden), alias | old(secret))) {
                assertEquals(EACCES, attacker.layout(file, 0, false, 0).getErrno());
                assertEquals(EACCES, errno(attacker, RawCommands.cloneInto(USER, file, own)));
            }
        }
    }

    @Test
    void noNumberChangesASnapshotOrShowsAnotherVolume() throws IOException {
        assertEquals(0, server.createVolume("other").getErrno());
        TestServer.Mount stranger = server.mount("stranger", "other");
        for (long live : List.of(0L, attacker.root, own, InodeId.LIVE_MAX)) {
            var id = new InodeId(live);
            for (InodeId old :
                    List.of(
                            id.inSnapshot(snapshot),
                            id.inSnapshot(snapshot + 1),
                            id.snapshotDirectory())) {
                long inode = old.value();
                assertEquals(
                        Errno.ESTALE.number(), RawCommands.getInode(stranger, inode).getErrno());
                assertEquals(Errno.ESTALE.number(), RawCommands.list(stranger, inode).getErrno());
                assertEquals(Errno.ESTALE.number(), stranger.layout(inode, 0, false, 0).getErrno());
                changesNothing(attacker, inode);
                changesNothing(stranger, inode);
            }
        }
    }

    private void changesNothing(TestServer.Mount mount, long inode) {
        assertNotEquals(0, mount.acquire(inode, LeaseMode.WRITE).getErrno());
        assertNotEquals(0, mount.layout(inode, 0, true, 0).getErrno());
        var reply =
                mount.submit(
                        RawCommands.create(USER, inode, "new", RawCommands.FILE),
                        RawCommands.unlink(USER, inode, "own"),
                        rename(inode, "own", "new"),
                        RawCommands.link(USER, inode, mount.root, "new"),
                        RawCommands.cloneInto(USER, own, inode),
                        RawCommands.chmod(USER, inode, 0777),
                        RawCommands.truncate(USER, inode),
                        RawCommands.writeBack(inode),
                        RawCommands.pin(inode, true));
        reply.getResultsList()
                .forEach(result -> assertNotEquals(0, result.getErrno(), reply::toString));
    }
}
