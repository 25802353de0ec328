package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.metadata.RawCommands.DIRECTORY;
import static org.keelfs.metadata.RawCommands.FILE;
import static org.keelfs.metadata.RawCommands.as;
import static org.keelfs.metadata.RawCommands.chmod;
import static org.keelfs.metadata.RawCommands.cloneInto;
import static org.keelfs.metadata.RawCommands.create;
import static org.keelfs.metadata.RawCommands.errno;
import static org.keelfs.metadata.RawCommands.getInode;
import static org.keelfs.metadata.RawCommands.link;
import static org.keelfs.metadata.RawCommands.list;
import static org.keelfs.metadata.RawCommands.make;
import static org.keelfs.metadata.RawCommands.pin;
import static org.keelfs.metadata.RawCommands.setXattr;
import static org.keelfs.metadata.RawCommands.truncate;
import static org.keelfs.metadata.RawCommands.unlink;
import static org.keelfs.metadata.RawCommands.writeBack;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.Caller;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LockProof;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.keelfs.wire.proto.MetadataProto.Recall;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SetAttributesCommandValue;
import org.keelfs.wire.proto.MetadataProto.SetSharedCommandValue;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;

/** A client with the role writer skips its own checks, and attacks the files of root. */
@Timeout(60)
final class ChangedClientTest {
    private static final int UID = 1234;
    private static final Caller USER = new Caller(UID, UID, new int[0]);
    private static final SessionPrivileges WRITER =
            new SessionPrivileges(VolumeRole.WRITER, IdRanges.of(UID), IdRanges.of(UID), null);
    private static final SessionPrivileges READER =
            new SessionPrivileges(VolumeRole.READER, IdRanges.of(UID), IdRanges.of(UID), null);
    private static final int EACCES = Errno.EACCES.number();
    private static final int EPERM = Errno.EPERM.number();

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount owner;
    private TestServer.Mount attacker;
    private long closed;
    private long hidden;
    private long secret;
    private long home;

    @BeforeEach
    void start() throws IOException {
        server = TestServer.withLongTerms(directory);
        owner = server.mount("owner");
        closed = make(owner, owner.root, "closed", DIRECTORY | 0700, 0, 0);
        hidden = make(owner, closed, "hidden", FILE | 0666, 0, 0);
        secret = make(owner, owner.root, "secret", FILE | 0600, 0, 0);
        home = make(owner, owner.root, "home", DIRECTORY | 0700, UID, UID);
        attacker = TestUsers.mount(server, "attacker", WRITER);
    }

    @Test
    void aClosedDirectoryShowsNothing() {
        assertEquals(EACCES, list(attacker, closed).getErrno());
        assertEquals(EACCES, attacker.lookup(closed, "hidden").getErrno());
        assertEquals(EACCES, attacker.lookup(closed, "absent").getErrno());
    }

    @Test
    void aReaderAsksForFewFreshEpochs() {
        long file = make(owner, owner.root, "public", FILE | 0644, 0, 0);
        var request =
                LayoutRequest.newBuilder()
                        .setSession(attacker.session)
                        .addWants(LayoutWant.newBuilder().setInode(file).setNewEpoch(true))
                        .build();
        var refused =
                assertThrows(
                        CompletionException.class,
                        () -> {
                            for (int i = 0; i < 100; i++) {
                                var _ = attacker.ask(Rpcs.LAYOUT, request, LayoutReply.parser());
                            }
                        });
        assertTrue(refused.toString().contains("budget for fresh epochs"), refused::toString);
    }

    @Test
    void theNumberOfAFileInAClosedDirectoryGivesNothing() {
        assertEquals(EACCES, getInode(attacker, hidden).getErrno());
        for (LeaseMode mode : List.of(LeaseMode.NONE, LeaseMode.READ, LeaseMode.WRITE)) {
            assertEquals(EACCES, attacker.acquire(hidden, mode).getErrno());
        }
        assertEquals(EACCES, attacker.layout(hidden, 0, false, 0).getErrno());
        for (var command :
                List.of(
                        link(USER, hidden, home, "out"),
                        pin(hidden, true),
                        pin(hidden, false),
                        writeBack(hidden),
                        truncate(USER, hidden))) {
            assertEquals(
                    CommandResult.newBuilder().setErrno(EACCES).build(),
                    attacker.submit(command).getResults(0));
        }
    }

    @Test
    void aFileOfMode600IsNotReadClonedLinkedLockedOrResized() {
        long own =
                attacker.submit(create(USER, home, "own", FILE | 0600))
                        .getResults(0)
                        .getInode()
                        .getInode();
        assertEquals(0, attacker.acquire(secret, LeaseMode.READ).getErrno(), "stat(2) is allowed");
        assertEquals(EACCES, attacker.layout(secret, 0, false, 0).getErrno());
        assertEquals(EACCES, attacker.acquire(secret, LeaseMode.WRITE).getErrno());
        assertEquals(EACCES, errno(attacker, cloneInto(USER, secret, own)));
        assertEquals(EACCES, errno(attacker, cloneInto(USER, own, secret)));
        assertEquals(EPERM, errno(attacker, link(USER, secret, home, "mine")));
        assertEquals(EACCES, errno(attacker, truncate(USER, secret)));
        assertEquals(EACCES, errno(attacker, writeBack(secret)));
        assertEquals(LockStatus.LOCK_TOO_MANY, attacker.lock(secret, false));
        assertEquals(LockStatus.LOCK_DONE, owner.lock(secret, false));
    }

    @Test
    void aCallerOutsideOfItsIdsIsRefused() {
        for (Caller claimed :
                List.of(
                        Caller.ROOT,
                        new Caller(UID, UID, new int[0], -1),
                        new Caller(UID + 1, UID, new int[0]),
                        new Caller(UID, 0, new int[0]),
                        new Caller(UID, UID, new int[] {0}))) {
            assertEquals(
                    EPERM,
                    errno(attacker, create(claimed, home, "f", FILE | 04755)),
                    claimed::toString);
        }
        assertEquals(0, errno(attacker, create(USER, home, "f", FILE | 04755)));
    }

    @Test
    void itMakesNoDeviceAndGivesNoFileCapabilities() {
        long own =
                attacker.submit(create(USER, home, "own", FILE | 0700))
                        .getResults(0)
                        .getInode()
                        .getInode();
        var device = create(USER, home, "disk", 0060666);
        device.getCreateBuilder().setRdev(0x800);
        assertEquals(EPERM, errno(attacker, device));
        assertEquals(
                EPERM, errno(attacker, setXattr(USER, own, "security.capability", new byte[20])));
        assertEquals(
                EPERM,
                errno(
                        attacker,
                        as(USER).setSetAttributes(
                                        SetAttributesCommandValue.newBuilder()
                                                .setInode(own)
                                                .setUid(0))));
    }

    @Test
    void theAttributesOfAFileThatItCannotReadStayHidden() {
        for (String name : List.of("user.note", "trusted.note")) {
            assertEquals(0, errno(owner, setXattr(Caller.ROOT, secret, name, new byte[] {1})));
        }
        assertEquals(List.of(), getInode(attacker, secret).getXattrsList());
        assertEquals(List.of(), attacker.lookup(attacker.root, "secret").getXattrsList());
        list(attacker, attacker.root)
                .getEntriesList()
                .forEach(entry -> assertEquals(List.of(), entry.getXattrsList()));
    }

    @Test
    void aRefusedCommandRecallsNoLease() throws Exception {
        owner.acquire(hidden, LeaseMode.WRITE);
        assertEquals(EACCES, errno(attacker, truncate(USER, hidden)));
        assertNull(owner.recalls.poll(200, TimeUnit.MILLISECONDS));
    }

    @Test
    void aChmodDuringTheWaitForALeaseCounts() throws Exception {
        long file = make(owner, owner.root, "open", FILE | 0666, 0, 0);
        owner.acquire(file, LeaseMode.WRITE);
        var waiting = attacker.acquireAsync(file, LeaseMode.WRITE);
        Recall recall = owner.recalled();
        assertEquals(0, errno(owner, chmod(Caller.ROOT, file, 0600)));
        owner.giveBack(recall);
        assertEquals(EACCES, waiting.join().getErrno());
        assertEquals(EACCES, attacker.layout(file, 0, true, 0).getErrno());
        assertEquals(EACCES, errno(attacker, writeBack(file)));
    }

    @Test
    void itReclaimsOnlyWhatItCouldGetAnew() throws Exception {
        server.changed.put("lease-margin", "60s");
        server.restart();
        attacker.reconnect();
        assertFalse(attacker.reclaim(secret));
        assertFalse(attacker.reclaim(hidden));
        assertTrue(attacker.reclaim(home));
    }

    @Test
    void aReaderChangesNotEvenItsOwnFiles() throws Exception {
        long own = make(owner, home, "own", FILE | 0600, UID, UID);
        var reader = TestUsers.mount(server, "reader", READER);
        int erofs = Errno.EROFS.number();
        for (var command :
                List.of(
                        create(USER, home, "f", FILE),
                        unlink(USER, home, "own"),
                        chmod(USER, own, 0),
                        truncate(USER, own),
                        writeBack(own))) {
            assertEquals(erofs, errno(reader, command));
        }
        assertEquals(erofs, reader.acquire(own, LeaseMode.WRITE).getErrno());
        assertEquals(erofs, reader.layout(own, 0, true, 0).getErrno());
    }

    @Test
    void anotherCertificateDoesNotEndASessionByCopyingItsMountId() throws IOException {
        owner.client.close();
        System.arraycopy(owner.mountId, 0, attacker.mountId, 0, owner.mountId.length);
        attacker.open();
        assertEquals(
                3,
                TestServer.call(
                                server.connect("admin", Role.ADMIN),
                                Rpcs.STATUS,
                                StatusRequest.getDefaultInstance(),
                                StatusReply.parser())
                        .getSessions());
    }

    @Test
    void aSharedDeviceNeedsTheRightToWrite() {
        long device = make(owner, owner.root, "device", FILE | 0644, 0, 0);
        assertEquals(
                0,
                errno(
                        owner,
                        as(Caller.ROOT)
                                .setSetShared(
                                        SetSharedCommandValue.newBuilder()
                                                .setInode(device)
                                                .setShared(true))));
        var request =
                LayoutRequest.newBuilder()
                        .setSession(attacker.session)
                        .addWants(LayoutWant.newBuilder().setInode(device).setShared(true))
                        .build();
        assertEquals(
                EACCES,
                attacker.ask(Rpcs.LAYOUT, request, LayoutReply.parser()).getLayouts(0).getErrno());
        assertEquals(0, errno(owner, chmod(Caller.ROOT, device, 0666)));
        assertTrue(
                attacker.ask(Rpcs.LAYOUT, request, LayoutReply.parser()).getLayouts(0).getAbsent());
    }

    /** The same sequence number again, now with a create that asks for its lease. */
    private static CommandResult repeatAsCreate(TestServer.Mount mount, long sequence, long inode) {
        var again = create(USER, mount.root, "any", FILE);
        again.getCreateBuilder().setOpen(true).setInode(inode);
        mount.sequence = sequence - 1;
        return mount.submit(again).getResults(0);
    }

    @Test
    void aRepeatedSequenceNumberGivesNoLease() throws IOException {
        for (var mount : List.of(TestUsers.mount(server, "reader", READER), attacker)) {
            assertEquals(0, errno(mount, pin(secret, true)));
            assertFalse(repeatAsCreate(mount, mount.sequence, secret).hasLease());
        }
    }

    /** The batch waits for a lease, and root creates the file meanwhile. */
    @Test
    void theEndOfAPinShowsNoLaterFile() throws Exception {
        long next = make(owner, owner.root, "last", FILE | 0666, 0, 0) + 1;
        owner.acquire(next - 1, LeaseMode.WRITE);
        var waiting = attacker.submitAsync(pin(next, false), writeBack(next - 1));
        Recall recall = owner.recalled();
        assertEquals(next, make(owner, closed, "later", FILE | 0644, 0, 0));
        owner.giveBack(recall);
        CommandResult shown = waiting.join().getResults(0);
        var _ = repeatAsCreate(attacker, 1, next);
        assertEquals(EACCES, attacker.layout(next, 0, false, 0).getErrno());
        assertEquals(CommandResult.getDefaultInstance(), shown);
    }

    @Test
    void itTakesNoLeaseFromRootAtARestart() throws Exception {
        owner.acquire(secret, LeaseMode.WRITE);
        server.changed.put("lease-margin", "60s");
        server.restart();
        attacker.reconnect();
        var request =
                ReclaimLeasesRequest.newBuilder()
                        .setSession(attacker.session)
                        .setServerIncarnation(attacker.incarnation);
        request.addLeasesBuilder().setInode(secret);
        var _ = attacker.ask(Rpcs.RECLAIM_LEASES, request.build(), ReclaimLeasesReply.parser());
        owner.reconnect();
        assertTrue(owner.reclaim(secret));
    }

    @Test
    void itReclaimsALockOnlyOnAFileThatItCouldReadWhenItPinnedIt() throws Exception {
        long pinned = make(owner, owner.root, "pinned", FILE | 0644, 0, 0);
        long unpinned = make(owner, owner.root, "unpinned", FILE | 0644, 0, 0);
        assertEquals(0, errno(attacker, pin(pinned, true)));
        assertEquals(0, errno(attacker, pin(unpinned, true)));
        for (long file : List.of(pinned, unpinned)) {
            assertEquals(0, errno(owner, chmod(Caller.ROOT, file, 0600)));
        }
        assertEquals(0, errno(attacker, pin(unpinned, false)));
        for (long file : List.of(pinned, unpinned, secret)) {
            assertEquals(0, errno(attacker, pin(file, true)));
        }
        server.changed.put("lease-margin", "60s");
        server.restart();
        attacker.reconnect();

        var claim = new LockOp.Reclaim(List.of(attacker.range()), false);
        assertEquals(LockStatus.LOCK_DONE, attacker.lock(pinned, claim).getStatus());
        for (long file : List.of(unpinned, secret, unpinned + 1)) {
            assertEquals(LockStatus.LOCK_LOST, attacker.lock(file, claim).getStatus());
        }
    }

    @Test
    void itTakesNoLockFromRootAtARestart() throws Exception {
        long file = make(owner, owner.root, "public", FILE | 0644, 0, 0);
        server.changed.put("lease-margin", "60s");
        server.restart();
        attacker.reconnect();
        var claim = new LockOp.Reclaim(List.of(attacker.range()), false);
        assertEquals(LockStatus.LOCK_DONE, attacker.lock(file, claim).getStatus());

        owner.reconnect();
        var held = new LockOp.Reclaim(List.of(owner.range()), false);

        assertEquals(LockStatus.LOCK_DONE, owner.lock(file, held).getStatus());
        assertThrows(CompletionException.class, () -> attacker.renew(true));
    }

    /** The attacker once had the lock, and has a newer proof than the holder for other bytes. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void itTakesNoLockFromAnUnprivilegedHostAtARestart(boolean showsOldProof) throws Exception {
        long file = make(owner, owner.root, "public", FILE | 0644, 0, 0);
        var holder = TestUsers.mount(server, "holder", WRITER);
        var _ = holder.lock(file, new LockOp.Test(holder.range()));
        assertEquals(LockStatus.LOCK_DONE, attacker.lock(file, false));
        LockProof old = attacker.lockProof;
        assertEquals(LockStatus.LOCK_WAITING, holder.lock(file, true));
        assertEquals(LockStatus.LOCK_DONE, attacker.unlock(file));
        holder.lockProof = holder.noticed().getProof();
        var other = new RangeLock(attacker.range().owner(), true, 100, 109, 0);
        assertEquals(
                LockStatus.LOCK_DONE,
                attacker.lock(file, new LockOp.Lock(other, false, 0)).getStatus());
        attacker.lockProof = showsOldProof ? old : attacker.lockProof;
        server.changed.put("lease-margin", "60s");
        server.restart();
        attacker.reconnect();
        var claim = new LockOp.Reclaim(List.of(attacker.range()), false);
        assertEquals(LockStatus.LOCK_DONE, attacker.lock(file, claim).getStatus());

        holder.reconnect();
        var held = new LockOp.Reclaim(List.of(holder.range()), false);

        assertEquals(LockStatus.LOCK_DONE, holder.lock(file, held).getStatus());
        assertThrows(CompletionException.class, () -> attacker.renew(true));
    }

    @Test
    void aHostThatIgnoresItsNarrowerRoleIsHeldToIt() throws Exception {
        var former = server.mount("former");
        former.snapshotSteps =
                step -> step.reply(SyncMountReply.newBuilder().setNarrowed(true).build());
        var renewal = RenewRequest.newBuilder().setSession(former.session).setResumable(true);
        var _ = former.ask(Rpcs.RENEW, renewal.build(), RenewReply.parser());
        assertEquals(0, former.acquire(hidden, LeaseMode.READ).getErrno());

        var reply =
                TestUsers.change(
                        server.connect("admin", Role.ADMIN), TestUsers.hostSet("former", WRITER));

        assertEquals(0, reply.getEndedSessions());
        assertEquals(EACCES, former.layout(secret, 0, false, 0).getErrno());
        assertEquals(hidden, former.recalled().getInode());
        server.restart();
        former.reconnect();
        assertEquals(WRITER, PrivilegesCodec.decode(former.renew(true).getRights()));
    }
}
