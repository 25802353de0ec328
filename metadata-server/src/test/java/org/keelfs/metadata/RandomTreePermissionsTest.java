package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.metadata.RawCommands.DIRECTORY;
import static org.keelfs.metadata.RawCommands.FILE;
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

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.Permissions;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.DirectoryEntry;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;

/**
 * Each role makes each call on each inode of a random tree, by the inode's number. The oracle is
 * the check of one process, {@link Permissions}, with the differences that docs/SECURITY.md lists.
 */
@Timeout(120)
final class RandomTreePermissionsTest {
    private static final int INODES = 70;
    private static final int ALICE = 3000;
    private static final int STAFF = 3001;
    private static final int[] IDS = {0, 1000, 1001, 2000, ALICE, STAFF};
    private static final IdRanges OF_HOST = IdRanges.of(1000, 1001);
    private static final Set<Integer> REFUSALS =
            Set.of(Errno.EACCES.number(), Errno.EPERM.number(), Errno.EROFS.number());

    private record Made(Attributes attributes, byte @Nullable [] acl, @Nullable Made parent) {
        long id() {
            return attributes.inode().value();
        }
    }

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private TestServer.Mount root;
    private final List<Made> tree = new ArrayList<>();
    private final Map<String, Set<Boolean>> seen = new TreeMap<>();

    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    @Tag("extended")
    void eachRoleGetsWhatOneOfItsProcessesWouldGet(long seed) throws Exception {
        server = new TestServer(directory);
        int joinPort = TestUsers.openJoinPort(server);
        root = server.mount("root");
        grow(new Random(seed));
        for (VolumeRole role : List.of(VolumeRole.READER, VolumeRole.WRITER)) {
            var privileges = new SessionPrivileges(role, OF_HOST, OF_HOST, null);
            List<Caller> callers = new ArrayList<>();
            for (int uid : new int[] {1000, 1001, SessionPrivileges.NOBODY}) {
                for (int gid : new int[] {1000, 1001, SessionPrivileges.NOBODY}) {
                    callers.add(new Caller(uid, gid, new int[0]));
                }
            }
            new Party(TestUsers.mount(server, "host-" + role, privileges), role, callers).tryAll();
        }
        TlsIdentity alice = TestUsers.member(server, joinPort, ALICE, STAFF);
        for (VolumeRole role : List.of(VolumeRole.READER, VolumeRole.WRITER)) {
            TestUsers.grant(server, role);
            var mount = server.new Mount("alice", "main", alice);
            mount.open();
            new Party(mount, role, List.of(new Caller(ALICE, ALICE, new int[] {STAFF}))).tryAll();
        }
        seen.forEach((call, outcomes) -> assertEquals(Set.of(true, false), outcomes, call));
    }

    private void grow(Random random) {
        tree.add(
                new Made(
                        AttributesCodec.decode(root.acquire(root.root, LeaseMode.NONE).getInode()),
                        null,
                        null));
        while (tree.size() < INODES) {
            // Most files of a deep random tree are out of reach.
            Made parent = tree.get(random.nextInt(10) == 0 ? 0 : random.nextInt(tree.size()));
            if (!parent.attributes.isDirectory()) {
                continue;
            }
            int bits = random.nextInt(01000);
            int more = random.nextInt(01000);
            int mode = random.nextInt(3) == 0 ? DIRECTORY | bits | more : FILE | (bits & more);
            long inode =
                    make(
                            root,
                            parent.id(),
                            "n" + tree.size(),
                            mode,
                            IDS[random.nextInt(IDS.length)],
                            IDS[random.nextInt(IDS.length)]);
            byte[] acl = random.nextInt(3) == 0 ? acl(random) : null;
            if (acl != null) {
                assertEquals(
                        0,
                        errno(root, setXattr(Caller.ROOT, inode, "system.posix_acl_access", acl)));
            }
            tree.add(
                    new Made(
                            AttributesCodec.decode(root.acquire(inode, LeaseMode.NONE).getInode()),
                            acl,
                            parent));
        }
    }

    /** Owner, one user, owning group, one group, mask and others, as acl(5) orders them. */
    private static byte[] acl(Random random) {
        var value = ByteBuffer.allocate(4 + 6 * 8).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
        for (int tag = 1; tag <= 0x20; tag <<= 1) {
            value.putShort((short) tag)
                    .putShort((short) random.nextInt(8))
                    .putInt(tag == 2 || tag == 8 ? IDS[random.nextInt(IDS.length)] : -1);
        }
        return value.array();
    }

    /** A session, and all processes that it may speak for. */
    private final class Party {
        private final TestServer.Mount mount;
        private final boolean writes;
        private final List<Caller> callers;
        private final long home;
        private final long own;

        Party(TestServer.Mount mount, VolumeRole role, List<Caller> callers) {
            this.mount = mount;
            this.writes = role == VolumeRole.WRITER;
            this.callers = callers;
            int uid = callers.getFirst().uid();
            home = make(root, root.root, "home" + mount.session, DIRECTORY | 0700, uid, uid);
            own = make(root, home, "own", FILE | 0600, uid, uid);
        }

        private boolean owns(Made made) {
            return callers.stream().anyMatch(caller -> caller.uid() == made.attributes.uid());
        }

        private boolean aProcessMay(Made made, int mask) {
            return callers.stream()
                    .anyMatch(
                            caller -> Permissions.allows(made.attributes, made::acl, caller, mask));
        }

        /** An owner could change the mode. */
        private boolean may(Made made, int mask) {
            return owns(made) || aProcessMay(made, mask);
        }

        private boolean reaches(Made made) {
            return made.parent == null || (reaches(made.parent) && may(made.parent, 1));
        }

        private void check(String call, Made made, boolean allowed, int errno) {
            boolean expected = allowed && reaches(made);
            assertEquals(
                    expected,
                    !REFUSALS.contains(errno),
                    () ->
                            "%s on %s as %s, writer %s: errno %d"
                                    .formatted(call, made, callers, writes, errno));
            seen.computeIfAbsent(call, _ -> new HashSet<>()).add(expected);
        }

        /** The best result that any caller gets. */
        private int asAnybody(Function<Caller, Command.Builder> command) {
            return mount
                    .submit(callers.stream().map(command).toArray(Command.Builder[]::new))
                    .getResultsList()
                    .stream()
                    .mapToInt(CommandResult::getErrno)
                    .min()
                    .orElseThrow();
        }

        /** The leaves come first, so that no lease on a directory opens the way. */
        void tryAll() {
            for (Made made : tree.reversed()) {
                if (made.attributes.isDirectory()) {
                    tryDirectory(made);
                } else {
                    tryFile(made);
                }
                check("GET_INODE", made, true, getInode(mount, made.id()).getErrno());
                check("pin", made, true, errno(mount, pin(made.id(), true)));
                check(
                        "xattr",
                        made,
                        writes && aProcessMay(made, 2),
                        asAnybody(caller -> setXattr(caller, made.id(), "user.a", new byte[1])));
            }
            RawCommands.close(mount);
        }

        private void tryDirectory(Made made) {
            long id = made.id();
            check("LOOKUP", made, may(made, 1), mount.lookup(id, "absent").getErrno());
            ReadDirectoryReply listed = list(mount, id);
            check("READ_DIRECTORY", made, may(made, 4), listed.getErrno());
            for (DirectoryEntry entry : listed.getEntriesList()) {
                assertEquals(may(made, 1), entry.hasAttributes());
                tree.stream()
                        .filter(
                                child ->
                                        child.id() == entry.getInode()
                                                && entry.getLease().getMode() == LeaseMode.WRITE)
                        .forEach(child -> assertTrue(writes && may(child, 2)));
            }
            check(
                    "delegation",
                    made,
                    writes && may(made, 7),
                    mount.acquire(id, LeaseMode.WRITE).getErrno());
            check(
                    "create",
                    made,
                    writes && aProcessMay(made, 3),
                    asAnybody(caller -> create(caller, id, "new" + mount.session, FILE)));
            int removed = asAnybody(caller -> unlink(caller, id, "new" + mount.session));
            // A process that may search the directory learns that the name is absent.
            check(
                    "unlink",
                    made,
                    writes && aProcessMay(made, 3),
                    removed == Errno.ENOENT.number() ? Errno.EACCES.number() : removed);
        }

        private void tryFile(Made made) {
            long id = made.id();
            Caller first = callers.getFirst();
            boolean reads = may(made, 4) || may(made, 2) || may(made, 1);
            boolean changes = writes && may(made, 2);
            check("LAYOUT", made, reads, mount.layout(id, 0, false, 0).getErrno());
            check(
                    "LOCK",
                    made,
                    reads,
                    mount.lock(id, false) == LockStatus.LOCK_DONE ? 0 : Errno.EACCES.number());
            check("clone from", made, writes && reads, errno(mount, cloneInto(first, id, own)));
            check("clone to", made, changes, errno(mount, cloneInto(first, own, id)));
            check("truncate", made, changes, errno(mount, truncate(first, id)));
            check("write-back", made, changes, errno(mount, writeBack(id)));
            check(
                    "chmod",
                    made,
                    writes && owns(made),
                    asAnybody(caller -> chmod(caller, id, made.attributes.mode() & 0777)));
            check(
                    "link",
                    made,
                    writes && may(made, 6),
                    errno(mount, link(first, id, home, "link")));
            errno(mount, unlink(first, home, "link"));
            check("WRITE lease", made, changes, mount.acquire(id, LeaseMode.WRITE).getErrno());
        }
    }
}
