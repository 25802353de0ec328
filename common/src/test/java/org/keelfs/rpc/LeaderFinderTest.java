package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;

/** Real TLS on loopback, with servers whose roles the test sets. */
@Timeout(60)
class LeaderFinderTest {
    private static final long TIMEOUT_MS = 20_000;

    @TempDir static Path pki;
    @TempDir Path directory;

    private static CertificateAuthority authority;

    private final List<RpcTransport> transports = new ArrayList<>();
    private final AtomicInteger changes = new AtomicInteger();
    private Server a;
    private Server b;
    private Server c;
    private Path certificate;
    private volatile List<MetadataMember> members = List.of();
    private volatile String group = "g";
    private volatile String named = "";
    private RpcConfig config = RpcConfig.DEFAULT;

    /** Answers every other call with its own name. */
    private final class Server {
        final RpcTransport transport;
        final MetadataMember member;
        final AtomicInteger questions = new AtomicInteger();
        final Queue<RpcRequest> held = new ConcurrentLinkedQueue<>();
        volatile long incarnation;
        volatile boolean stopped;

        Server(String name) throws IOException {
            transport = transport(name, Role.METADATA);
            var any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
            int port = transport.listen(any, (_, _) -> true, this::answer).address().getPort();
            member =
                    MetadataMember.newBuilder()
                            .setName(name)
                            .setHost("127.0.0.1")
                            .setPort(port)
                            .build();
        }

        void answer(RpcRequest request) {
            if (stopped) {
                held.add(request);
            } else if (request.method() == Rpcs.FIND_LEADER) {
                questions.incrementAndGet();
                request.reply(
                        FindLeaderReply.newBuilder()
                                .addAllMembers(members)
                                .setGroup(group)
                                .setLeader(named)
                                .setIncarnation(incarnation)
                                .build());
            } else if (incarnation == 0) {
                request.fail(RpcStatus.NOT_LEADER, "not now");
            } else {
                request.reply(member);
            }
        }

        void resume() {
            stopped = false;
            for (RpcRequest each = held.poll(); each != null; each = held.poll()) {
                answer(each);
            }
        }

        boolean holdsACall() {
            return held.stream().anyMatch(each -> each.method() == Rpcs.STATUS);
        }

        String address() {
            return "127.0.0.1:" + member.getPort();
        }
    }

    @BeforeAll
    static void createAuthority() throws IOException {
        authority = CertificateAuthority.create(pki);
    }

    @BeforeEach
    void start() throws IOException {
        certificate = directory.resolve("client1.crt");
        a = new Server("a");
        b = new Server("b");
        c = new Server("c");
        members = List.of(a.member, b.member, c.member);
    }

    @AfterEach
    void close() {
        transports.forEach(RpcTransport::close);
    }

    @Test
    void aFollowerNamesTheLeaderAndTheStoredListOutlivesTheConfiguredServer() throws Exception {
        b.incarnation = 1;
        try (var first = finder(a)) {
            assertEquals("b", answerOf(call(first)));
            assertEquals("b", answerOf(call(first.side())));
        }
        assertEquals(members, stored());
        a.transport.close();
        assertEquals("b", answerOf(call(finder(a))));
    }

    @Test
    void callsWaitForTheElectionAndTheOwnerHearsOfIt() throws Exception {
        a.incarnation = 1;
        var finder = knowing(a);
        a.transport.close();
        await(() -> b.questions.get() > 0);
        var waiting = call(finder);
        int asked = c.questions.get();
        await(() -> c.questions.get() > asked + 3);
        assertFalse(waiting.isDone());
        assertEquals(0, changes.get());
        c.incarnation = 2;
        assertEquals("c", answerOf(waiting));
        assertEquals(1, changes.get());
        assertEquals(c.address(), finder.address());
    }

    @Test
    void aStoppedLeaderIsLeftForAHigherIncarnationAndNeverTakenAgain() throws Exception {
        a.incarnation = 1;
        var finder = knowing(a);
        a.stopped = true;
        var unanswered = call(finder);
        var aside = call(finder.side());
        b.incarnation = 2;
        assertEquals(RpcStatus.UNREACHABLE, failureOf(unanswered).status());
        assertTrue(failureOf(aside).getMessage().endsWith("another metadata server leads"));
        assertEquals("b", answerOf(call(finder)));

        a.resume();
        int asked = a.questions.get();
        b.incarnation = 0;
        var waiting = call(finder);
        await(() -> a.questions.get() > asked + 2);
        assertFalse(waiting.isDone());
        c.incarnation = 3;
        assertEquals("c", answerOf(waiting));
    }

    @Test
    void aConnectionWithWornKeysIsClosedEvenIfACallNeverEnds() throws Exception {
        a.incarnation = 1;
        config = config.withKeyBytesMax(50_000);
        var finder = knowing(a);
        a.stopped = true;
        var pending = call(finder);
        await(a::holdsACall);
        a.held.removeIf(each -> each.method() == Rpcs.STATUS);
        a.resume();
        await(
                () -> {
                    var _ = call(finder).thenAccept(RpcReply::release);
                    return pending.isDone();
                });
        assertTrue(failureOf(pending).getMessage().contains("keys are worn"));
        assertEquals("a", answerOf(call(finder)));
        assertEquals(0, changes.get());
    }

    @Test
    void aSlowLeaderKeepsItsConnection() throws Exception {
        a.incarnation = 1;
        var finder = knowing(a);
        a.stopped = true;
        var slow = call(finder);
        await(() -> a.holdsACall() && b.questions.get() > 3);
        a.resume();
        assertEquals("a", answerOf(slow));
        assertEquals(0, changes.get());
    }

    @Test
    void followersThatNameTheSlowLeaderGetFewQuestions() throws Exception {
        named = "a";
        a.incarnation = 1;
        var finder = knowing(a);
        a.stopped = true;
        await(() -> b.questions.get() > 0);
        Awaitility.await().during(Duration.ofSeconds(3)).until(() -> b.questions.get() < 22);
        b.incarnation = 2;
        await(() -> changes.get() == 1);
        assertEquals("b", answerOf(call(finder)));
    }

    @Test
    void aCallIsSentAgainWhenTheLeaderRefusedItForAMoment() throws Exception {
        a.incarnation = 1;
        var finder = knowing(a);
        a.incarnation = 0;
        var refused = call(finder);
        await(() -> b.questions.get() > 0);
        a.incarnation = 1;
        assertEquals("a", answerOf(refused));
        assertEquals(0, changes.get());
    }

    @Test
    void anIdleProcessStoresAChangeOfTheMembers() throws Exception {
        a.incarnation = 1;
        var _ = knowing(a);
        members = List.of(a.member, new Server("d").member);
        await(() -> stored().equals(members));
    }

    @Test
    void withoutAMajorityACallNamesTheServers() throws Exception {
        MemberList.write(MemberList.fileBeside(certificate), members);
        a.transport.close();
        c.transport.close();
        RpcException failure = failureOf(call(finder(a)));
        assertEquals(RpcStatus.NOT_LEADER, failure.status());
        assertEquals(
                "no majority of the metadata servers responds; answering: b (%s); not answering: a (%s), c (%s)"
                        .formatted(b.address(), a.address(), c.address()),
                failure.getMessage());
    }

    @Test
    void aRevokedCertificateIsNoMissingMajority() throws Exception {
        MemberList.write(MemberList.fileBeside(certificate), members);
        Stream.of(a, b, c)
                .forEach(each -> each.transport.revoke(Map.of("client1", Long.MAX_VALUE)));
        assertEquals(RpcStatus.REFUSED, failureOf(call(finder(a))).status());
    }

    @Test
    void aSingleServerIsAskedOnceAndItsFailureIsThatOfAPlainConnection() throws Exception {
        group = "";
        // The configured address forwards to the server's own.
        members = List.of(a.member.toBuilder().setHost("192.0.2.1").build());
        a.incarnation = 1;
        var finder = finder(a);
        assertEquals("a", answerOf(call(finder)));
        Awaitility.await().during(Duration.ofMillis(1_200)).until(() -> a.questions.get() == 1);
        assertFalse(Files.exists(MemberList.fileBeside(certificate)));
        a.transport.close();
        assertEquals(
                "STATUS to the metadata server at " + a.address() + ": connection refused",
                failureOf(call(finder(a))).getMessage());
    }

    @Test
    void aStaleOrDamagedListDoesNotHideTheConfiguredServer() throws Exception {
        b.transport.close();
        String stale = "b 127.0.0.1 %d\nc 127.0.0.1 99999\n\0ÿ x\n".formatted(b.member.getPort());
        Files.writeString(MemberList.fileBeside(certificate), stale);
        members = List.of(a.member, c.member);
        a.incarnation = 1;
        assertEquals("a", answerOf(call(finder(a))));
        await(() -> stored().equals(members));
    }

    @Test
    void aClientFindsNewServersInTheListOfAnotherProcessOnItsHost() throws Exception {
        MemberList.write(MemberList.fileBeside(certificate), List.of(a.member));
        MemberList.write(certificate.resolveSibling("metadata2.members"), members);
        a.transport.close();
        b.incarnation = 1;

        assertEquals("b", answerOf(call(finder(a))));
        await(() -> stored().equals(members));
    }

    @Test
    void aNewerListOfAnotherProcessDoesNotHideTheOwnList() throws Exception {
        MemberList.write(MemberList.fileBeside(certificate), members);
        Files.setLastModifiedTime(MemberList.fileBeside(certificate), FileTime.fromMillis(1_000));
        MemberList.write(certificate.resolveSibling("other.members"), List.of(a.member));
        a.transport.close();
        b.incarnation = 1;

        assertEquals("b", answerOf(call(finder(a))));
    }

    @Test
    void aListThatCannotBeWrittenIsNoError() throws Exception {
        Files.createDirectories(MemberList.fileBeside(certificate).resolve("in the way"));
        b.incarnation = 1;
        try (var finder = finder(a)) {
            assertEquals("b", answerOf(call(finder)));
        }
    }

    private RpcTransport transport(String name, Role role) throws IOException {
        transports.add(new RpcTransport(authority.issue(name, role, List.of()), config));
        return transports.getLast();
    }

    private LeaderFinder finder(Server configured) throws IOException {
        var finder =
                new LeaderFinder(
                        transport("client1", Role.CLIENT),
                        "127.0.0.1",
                        configured.member.getPort(),
                        certificate,
                        Thread::startVirtualThread);
        finder.onNewLeader(changes::incrementAndGet);
        return finder;
    }

    /** A finder that has found this leader, and has asked no other server. */
    private LeaderFinder knowing(Server leader) throws Exception {
        var finder = finder(leader);
        assertEquals(leader.member.getName(), answerOf(call(finder)));
        await(() -> stored().equals(members));
        return finder;
    }

    private List<MetadataMember> stored() throws IOException {
        return MemberList.read(MemberList.fileBeside(certificate));
    }

    private static CompletableFuture<RpcReply> call(RpcCaller to) {
        return to.call(Rpcs.STATUS, StatusRequest.getDefaultInstance(), List.of(), TIMEOUT_MS);
    }

    private static String answerOf(CompletableFuture<RpcReply> call) throws Exception {
        return call.get(10, TimeUnit.SECONDS).decode(MetadataMember.parser()).getName();
    }

    private static RpcException failureOf(CompletableFuture<RpcReply> call) {
        var failure = assertThrows(ExecutionException.class, () -> call.get(8, TimeUnit.SECONDS));
        return assertInstanceOf(RpcException.class, failure.getCause());
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await()
                .pollInterval(Duration.ofMillis(10))
                .atMost(Duration.ofSeconds(10))
                .until(condition);
    }
}
