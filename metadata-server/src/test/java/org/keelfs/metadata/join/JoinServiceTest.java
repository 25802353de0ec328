package org.keelfs.metadata.join;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.metadata.HeldLog;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.ServerSecrets;

/** A host joins while the test controls the log and the clock. */
@Timeout(60)
final class JoinServiceTest {
    private static final PeerIdentity ADMIN =
            new PeerIdentity(Role.ADMIN, "admin", "", 0, Set.of());
    private static final ByteString PROOF = ByteString.copyFrom(new byte[32]);
    private static final long MIB = 1 << 20;

    @TempDir Path directory;
    private final ExecutorService executor = Executors.newSingleThreadExecutor();
    private LocalLog real;
    private HeldLog log;
    private IssuedCertificates issued;
    private JoinService service;
    private JoinRequest request;

    @BeforeEach
    void start() throws IOException {
        real =
                LocalLog.open(
                        directory.resolve("store"),
                        new StoreBudget(MIB, 4 * MIB, 4 * MIB),
                        Thread.ofPlatform().factory(),
                        _ -> {});
        log = new HeldLog(real);
        var authority = CertificateAuthority.create(directory.resolve("pki"));
        issued =
                new IssuedCertificates(
                        new ServiceContext(log.log(), executor, Clock.SYSTEM), authority);
        service =
                new JoinService(
                        issued,
                        () -> true,
                        _ -> false,
                        Clock.SYSTEM,
                        ServerSecrets.getDefaultInstance());
        request =
                JoinRequest.newBuilder()
                        .setProof(PROOF)
                        .setHostname("a")
                        .addNodeKeys(ByteString.copyFrom(KeyRequest.create().encoded()))
                        .build();
    }

    @AfterEach
    void stop() {
        executor.close();
        real.close();
    }

    private void inviteForAMinute(long agoMs) {
        var invitation = InviteRequest.newBuilder().setProof(PROOF).setMinutes(1).setNodes(true);
        issued.commit(
                InviteTransaction.of(
                        invitation.build(), ADMIN, System.currentTimeMillis() - agoMs));
    }

    /** Joins a storage host that offers a metadata server, while the group has one member. */
    private JoinReply joinWithOffer(int host, boolean allowed, boolean insists) throws IOException {
        var proof = ByteString.copyFromUtf8("%032d".formatted(host));
        var invitation =
                InviteRequest.newBuilder()
                        .setProof(proof)
                        .setMinutes(1)
                        .setNodes(true)
                        .setMetadata(allowed)
                        .setMetadataIfNeeded(allowed)
                        .setPassword(proof);
        issued.commit(InviteTransaction.of(invitation.build(), ADMIN, System.currentTimeMillis()));
        var key = ByteString.copyFrom(KeyRequest.create().encoded());
        return service.join(
                request.toBuilder()
                        .setProof(proof)
                        .setMetadataKey(key)
                        .setAdminKey(key)
                        .setMetadataIfNeeded(!insists)
                        .build(),
                "a",
                List.of(MetadataMember.newBuilder().setName("first").build()));
    }

    private static void assertOnlyNode(JoinReply reply) {
        assertEquals(1, reply.getNodeCertificatesCount(), reply.getRefused());
        assertEquals(
                JoinReply.getDefaultInstance(),
                reply.toBuilder().clearNodeCertificates().clearAuthority().build());
    }

    @Test
    void onlyTwoOfManyHostsThatJoinAtOnceGetTheKeys() throws IOException {
        assertOnlyNode(joinWithOffer(1, false, false));
        assertTrue(joinWithOffer(2, true, false).hasSecrets());
        assertTrue(joinWithOffer(3, true, false).hasSecrets());
        assertOnlyNode(joinWithOffer(4, true, false));
        assertTrue(joinWithOffer(5, true, true).getRefused().contains("not for metadata servers"));
    }

    @Test
    void theChoiceOfOneServerAlsoAppliesToEarlierTokens() throws IOException {
        issued.commit(new SingleMetadataTransaction(true));
        assertOnlyNode(joinWithOffer(1, true, false));
    }

    @Test
    void anInvitationEndsAfterItsTime() {
        inviteForAMinute(60_000);
        assertTrue(service.join(request, "a", List.of()).getRefused().contains("its time is over"));
    }

    @Test
    void noCertificateLeavesBeforeItsNameIsCommitted() throws Exception {
        inviteForAMinute(0);
        log.hold();
        var reply =
                CompletableFuture.supplyAsync(
                        () -> service.join(request, "a", List.of()), Thread::startVirtualThread);
        Awaitility.await().until(log::holdsARecord);
        assertThrows(TimeoutException.class, () -> reply.get(300, TimeUnit.MILLISECONDS));
        log.release();
        assertEquals(1, reply.get().getNodeCertificatesCount());
    }
}
