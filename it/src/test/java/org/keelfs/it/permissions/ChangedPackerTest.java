package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.parity.Parity;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.SectorHash;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.CloneCommandValue;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;
import org.keelfs.wire.proto.PackProto.PackFormValue;
import org.keelfs.wire.proto.PackProto.PackGrant;

/** A malicious client with the role writer tries to change files by packing them. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class ChangedPackerTest {
    private static final Duration SHELL = Duration.ofSeconds(60);
    private static final List<SectorOutcome> REFUSED =
            List.of(new SectorOutcome.CapabilityRefused(false));
    private static final PackFormValue FORM =
            PackCodec.encode(new PackForm(ErasureCode.XOR, 3, 1, new byte[1], new byte[32]));

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().start(directory.resolve("run"));
        for (String host : List.of("attacker", "victim")) {
            cluster.keelfs(
                            "pki",
                            "issue",
                            host + "=client",
                            "--pki",
                            cluster.directory().resolve("pki").toString())
                    .orThrow();
            cluster.admin("host", "set", host, "--role", "writer", "--uids", "" + RawSession.UID)
                    .orThrow();
        }
    }

    /** Root writes a file. Returns its inode number. */
    private long file(String name, String mode) {
        return Long.parseLong(
                cluster.shell(
                                "set -e; echo first > $0; chmod %s $0; sync $0; stat -c %%i $0"
                                        .formatted(mode)
                                        .replace("$0", name),
                                SHELL)
                        .orThrow()
                        .strip());
    }

    private static PackGrant begin(RawSession by, long inode) {
        return begin(by, inode, FORM.toBuilder().clearFingerprint().build());
    }

    private static PackGrant begin(RawSession by, long inode, PackFormValue form) {
        Layout frozen = by.layout(inode, false, want -> want.setFreeze(true));
        return by.ask(
                Rpcs.BEGIN_PACK,
                BeginPackRequest.newBuilder()
                        .setSession(by.id())
                        .setInode(inode)
                        .setChunk(frozen.getChunk())
                        .setEpoch(frozen.getEpoch())
                        .setForm(form)
                        .build(),
                PackGrant.parser());
    }

    private static int commit(RawSession by, long inode, PackGrant grant) {
        return by.ask(
                        Rpcs.COMMIT_PACK,
                        CommitPackRequest.newBuilder()
                                .setSession(by.id())
                                .setInode(inode)
                                .setPack(grant.getPack().getId())
                                .addAllHashes(
                                        Collections.nCopies(3, ByteString.copyFrom(new byte[32])))
                                .build(),
                        CommitPackReply.parser())
                .getErrno();
    }

    private static PackGrant open(RawSession by, long inode, PackGrant grant) {
        return by.ask(
                Rpcs.OPEN_PACK,
                OpenPackRequest.newBuilder()
                        .setSession(by.id())
                        .setInode(inode)
                        .setPack(grant.getPack().getId())
                        .build(),
                PackGrant.parser());
    }

    private static List<SectorOutcome> send(RawSession by, PackGrant grant, RegisterRequest request)
            throws GarbledFrameException {
        return by.send(Layout.newBuilder().addReplicas(grant.getNodes(0)).build(), request);
    }

    @Test
    void aReaderPacksNothing() throws Exception {
        long inode = file("public", "644");
        long own = file("common", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            assertEquals(Errno.EACCES.number(), begin(attacker, inode).getErrno());
            assertEquals(Errno.EACCES.number(), commit(attacker, inode, begin(attacker, own)));
        }
    }

    @Test
    void theOwnerOfACloneDoesNotPackIt() throws Exception {
        long original = file("original", "644");
        long own = file("clone", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            attacker.layout(original, false, want -> want.setFreeze(true));
            PackGrant earlier = begin(attacker, own);
            var clone =
                    CloneCommandValue.newBuilder()
                            .setSource(original)
                            .setTarget(own)
                            .setCount(1)
                            .setSize(6);
            assertEquals(
                    0,
                    attacker.submit(MetadataProto.Command.newBuilder().setClone(clone)).getErrno());
            assertEquals(Errno.EAGAIN.number(), commit(attacker, own, earlier));
            assertEquals(Errno.EPERM.number(), begin(attacker, own).getErrno());
        }
        assertEquals("first\n", cluster.admin("get", "original", "-").orThrow());
    }

    @Test
    void aFragmentIsWrittenOnce() throws Exception {
        long inode = file("filled", "666");
        try (var attacker = new RawSession(cluster, "attacker");
                var pool = new BufferPool("test", 1 << 20)) {
            PayloadBuffer sector = pool.allocate(Payload.STORED_SECTOR_BYTES);
            Parity.putChecksums(sector.bytes());
            PackGrant grant = begin(attacker, inode);
            Fragment fragment = PackCodec.decode(grant.getPack()).fragments().getFirst();
            ChunkId id = fragment.id();
            long epoch = fragment.epoch();
            var first = new SectorRun(0, 1);
            var write = new RegisterRequest.Write(id, epoch, first, fragment.timestamp(), sector);
            for (RegisterRequest request :
                    List.of(
                            new RegisterRequest.Write(
                                    id, epoch, first, new Timestamp(epoch, 2, 0), sector),
                            new RegisterRequest.Write(
                                    id, epoch, first, fragment.timestamp(), sector, true),
                            new RegisterRequest.Write(id, epoch, first, fragment.timestamp(), null),
                            new RegisterRequest.Write(
                                    id, epoch, new SectorRun(3, 1), fragment.timestamp(), sector),
                            new RegisterRequest.Promise(id, epoch, null),
                            new RegisterRequest.Install(id, epoch, List.of(), Digest.EMPTY))) {
                assertEquals(REFUSED, send(attacker, grant, request), request::toString);
            }
            for (int newSectors : new int[] {1, 0}) {
                assertEquals(
                        List.of(
                                new SectorOutcome.Replied(
                                        new RegisterReply.Stored(
                                                newSectors,
                                                SectorHash.of(first, fragment.timestamp())))),
                        send(attacker, grant, write));
            }
            assertEquals(0, commit(attacker, inode, grant));
            assertEquals(0, commit(attacker, inode, grant), "a repeated commit");
            assertEquals(REFUSED, send(attacker, open(attacker, inode, grant), write));
            sector.release();
        }
    }

    @Test
    void aFingerprintGivesNoPackOfAnother() throws Exception {
        long secret = file("secret", "666");
        long own = file("guess", "666");
        try (var attacker = new RawSession(cluster, "attacker");
                var victim = new RawSession(cluster, "victim")) {
            PackGrant packed = begin(victim, secret, FORM);
            assertEquals(0, commit(victim, secret, packed));
            assertEquals(packed.getPack().getId(), begin(victim, own, FORM).getPack().getId());
            cluster.shell("chmod 600 secret; sync secret", SHELL).orThrow();
            assertNotEquals(packed.getPack().getId(), begin(attacker, own, FORM).getPack().getId());
            assertEquals(Errno.EACCES.number(), open(attacker, secret, packed).getErrno());
            assertEquals(Errno.ESTALE.number(), open(attacker, own, packed).getErrno());
        }
    }

    /**
     * The entry "pack" would take the read out of the count for alerts, and hide the new contents.
     */
    @Test
    void theAuditLogTakesALimitedPackerForAWriter() throws Exception {
        long inode = file("audited", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            assertEquals(0, commit(attacker, inode, begin(attacker, inode)));
        }
        Cluster.await(
                SHELL,
                "the write in the audit log",
                () ->
                        cluster.admin("audit", "show")
                                .orThrow()
                                .lines()
                                .anyMatch(line -> line.matches(".*attacker.* write .*/audited.*")));
    }
}
