package org.keelfs.rpc;

import static java.time.Duration.ofSeconds;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.FairBudget;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.RpcProto.RpcHeader;

/**
 * Peers with a good certificate that send nonsense, too much, or nothing: only they are cut off.
 */
@Timeout(60)
@ParameterizedClass
@EnumSource(TransportKind.class)
class BadPeerTest {
    @Parameter TransportKind kind;

    private static final long TIMEOUT_MS = 10_000;
    private static final int MIB = 1 << 20;
    private static final int LARGE_REPLY_BYTES = 256 << 10;
    private static final int DRIPPING = 50;

    @TempDir Path directory;

    private CertificateAuthority authority;
    private TlsIdentity client;
    private TlsIdentity metadata;
    private RpcTransport far;
    private RpcTransport near;
    private RpcServer server;
    private RpcClient good;

    /**
     * Raw sockets answer no PING. Their silence must not end a connection in the place of the rule
     * under test.
     */
    @BeforeEach
    void start() throws Exception {
        start(60_000);
    }

    private void restartWithQuickPings() throws Exception {
        stop();
        start(200);
    }

    private void start(int pingMs) throws Exception {
        authority = CertificateAuthority.create(directory.resolve("ping" + pingMs));
        client = authority.issue("client1", Role.CLIENT, List.of());
        var config = RpcConfig.DEFAULT.withPingMs(pingMs).withBytesMax(MIB, MIB, MIB);
        metadata = authority.issue("metadata1", Role.METADATA, List.of());
        far = new RpcTransport(metadata, config);
        near = new RpcTransport(client, config.withKind(kind));
        server =
                far.listen(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        RpcAccessPolicy.METADATA_SERVER,
                        BadPeerTest::answer);
        good = near.connect("127.0.0.1", server.address().getPort(), Role.METADATA, 1);
        callGood();
    }

    @AfterEach
    void stop() {
        near.close();
        far.close();
    }

    @Test
    void aFrameLongerThanAllowedEndsItsConnectionOnly() throws Exception {
        try (var bad = handshaken()) {
            send(bad, ByteBuffer.allocate(4).putInt(0, FrameCodec.FRAME_BYTES_MAX + 1).array());
            assertEnds(bad);
        }
        callGood();
    }

    @Test
    void aClientOfTheNextReleaseIsServedAndLearnsOfAnUnknownCall() throws Exception {
        try (var next = connected()) {
            assertEquals(Handshake.OLDEST_VERSION, receive(next).getOldestVersion());
            send(next, hello(Handshake.VERSION + 1));
            var unknown = RpcHeader.newBuilder().setKind(RpcHeader.Kind.REQUEST).setMethod(9_999);
            send(next, frame(unknown.setId(1).build()));
            assertEquals("call 9999 is unknown to this release", nextReply(next).getError());
            send(next, request(Rpcs.STATFS, 2));
            assertEquals(RpcStatus.OK.ordinal(), nextReply(next).getStatus());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {-2, 2})
    void aClientOfAFarVersionIsCutOff(int ahead) throws Exception {
        try (var other = connected()) {
            assertEquals(Handshake.VERSION, receive(other).getVersion());
            send(other, hello(Handshake.VERSION + ahead));
            // A connection that is up would get a PING before it ends.
            assertEquals(-1, other.getInputStream().read());
        }
        callGood();
    }

    /** UNREACHABLE makes a daemon wait. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
"""
CLIENT   | METADATA | -1 | UNREACHABLE | it runs release 0.3.0, and must first be upgraded to 0.4.0
CLIENT   | NODE     | -1 | UNREACHABLE | it runs release 0.3.0, and must first be upgraded to 0.4.0
NODE     | METADATA | -1 | UNREACHABLE | it runs release 0.3.0, and must first be upgraded to 0.4.0
METADATA | NODE     | -2 | REFUSED     | it runs release 0.2.0, which is too old for 0.4.0: upgrade its host. To skip a release, stop the cluster first
CLIENT   | METADATA |  2 | REFUSED     | it needs a later release than 0.4.0: upgrade this host
NODE     | NODE     | -1 | OK          | ''
METADATA | METADATA | -1 | OK          | ''
METADATA | NODE     | -1 | OK          | ''
""")
    void aServerOfAnotherReleaseIsCalledOnlyInTheOrderOfAnUpgrade(
            Role caller, Role called, int ahead, RpcStatus status, String advice) throws Exception {
        try (var tcp =
                        new RpcTransport(
                                authority.issue("caller", caller, List.of()), RpcConfig.DEFAULT);
                var listener =
                        context(authority.issue("called", called, List.of()))
                                .getServerSocketFactory()
                                .createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            var call =
                    tcp.connect("127.0.0.1", listener.getLocalPort(), called, 1)
                            .call(
                                    Rpcs.STATFS,
                                    StatfsRequest.getDefaultInstance(),
                                    List.of(),
                                    TIMEOUT_MS);
            try (var other = (SSLSocket) listener.accept()) {
                send(other, hello(Handshake.VERSION + ahead));
                if (status == RpcStatus.OK) {
                    assertEquals(Handshake.OLDEST_VERSION, receive(other).getOldestVersion());
                    assertEquals(Rpcs.STATFS.number(), receive(other).getMethod());
                    return;
                }
                var failure = assertThrows(ExecutionException.class, call::get);
                var refusal = assertInstanceOf(RpcException.class, failure.getCause());
                assertEquals(status, refusal.status());
                String line = String.valueOf(refusal.getMessage());
                assertTrue(line.endsWith(advice), line);
            }
        }
    }

    @Test
    void garbledFramesEndTheirConnectionOnly() throws Exception {
        for (long seed = 0; seed < 20; seed++) {
            var random = new Random(seed);
            try (var bad = handshaken()) {
                var noise = new byte[4 + random.nextInt(2, 3_000)];
                random.nextBytes(noise);
                ByteBuffer.wrap(noise).putInt(noise.length - 4);
                // A header length beyond the frame: garbled whatever follows.
                noise[4] = -1;
                send(bad, noise);
                assertEnds(bad);
            }
        }
        callGood();
    }

    @Test
    void aSecondHandshakeEndsTheConnection() throws Exception {
        try (var bad = handshaken()) {
            send(bad, frame(RpcHeader.newBuilder().setKind(RpcHeader.Kind.HELLO).build()));
            assertEnds(bad);
        }
        callGood();
    }

    @Test
    void twoRequestsOfOneIdEndTheConnection() throws Exception {
        try (var bad = handshaken()) {
            var request = request(Rpcs.SEALED, 7);
            send(bad, request);
            send(bad, request);
            assertEnds(bad);
        }
        callGood();
    }

    @Test
    void anUnknownCallIsRefusedAndTheConnectionGoesOn() throws Exception {
        try (var bad = handshaken()) {
            var unknown = RpcHeader.newBuilder().setKind(RpcHeader.Kind.REQUEST).setMethod(9_999);
            send(bad, frame(unknown.setTimeoutMs(60_000).setId(7).build()));
            assertEquals(RpcStatus.REFUSED.ordinal(), nextReply(bad).getStatus());
            send(bad, request(Rpcs.STATFS, 8));
            assertEquals(RpcStatus.OK.ordinal(), nextReply(bad).getStatus());
        }
    }

    @Test
    void withoutAHandshakeTheConnectionEnds() throws Exception {
        try (var bad = connected()) {
            send(bad, frame(RpcHeader.newBuilder().setKind(RpcHeader.Kind.PING).build()));
            assertEnds(bad);
        }
        callGood();
    }

    @Test
    void plainTextEndsTheConnection() throws Exception {
        try (var bad = new Socket(InetAddress.getLoopbackAddress(), server.address().getPort())) {
            send(bad, "GET / HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            assertEnds(bad);
        }
        callGood();
    }

    @Test
    void aSilentPeerIsCutOffAndOneThatAnswersPingsIsNot() throws Exception {
        restartWithQuickPings();
        try (var bad = handshaken()) {
            long before = System.nanoTime();
            assertEnds(bad);
            long tookMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - before);
            assertTrue(tookMs < 5_000, "took " + tookMs);
        }
        assertTrue(good.isConnected());
        callGood();
    }

    /** A promised length takes no memory, and a frame that never ends ends its connection. */
    @Test
    @Tag("extended")
    void peersThatDripLongFramesTakeLittleMemoryAndAreCutOff() throws Exception {
        restartWithQuickPings();
        var length = ByteBuffer.allocate(4).putInt(0, FrameCodec.FRAME_BYTES_MAX).array();
        var dripping = new ArrayList<Socket>();
        try {
            for (int i = 0; i < DRIPPING; i++) {
                dripping.add(handshaken());
                send(dripping.getLast(), length);
            }
            long endNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
            while (far.statistics().connections() > 1) {
                assertTrue(System.nanoTime() < endNs, "they are still connected");
                for (Socket bad : dripping) {
                    drip(bad, new byte[] {0});
                }
                long unfinished = far.unfinishedBytes();
                assertTrue(unfinished <= DRIPPING * (64L << 10), unfinished + " bytes");
                callGood();
            }
            // The server counts a connection as ended before it frees its memory.
            await().until(() -> far.unfinishedBytes() == 0);
        } finally {
            for (Socket bad : dripping) {
                bad.close();
            }
        }
        callGood();
    }

    /** A server with room for eight strangers, eight connections and 4 MiB of waiting calls. */
    private void startSmall() throws Exception {
        far.close();
        var usual = PeerBudgets.ofThisProcess();
        var budgets =
                new PeerBudgets(
                        new FairBudget(8),
                        new FairBudget(8),
                        8,
                        usual.unfinishedFrames(),
                        new FairBudget(4 * MIB),
                        usual.replies());
        far =
                new RpcTransport(
                        metadata,
                        RpcConfig.DEFAULT.withConnectTimeoutMs(60_000).withPingMs(60_000),
                        budgets);
        server =
                far.listen(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        RpcAccessPolicy.METADATA_SERVER,
                        request -> {
                            var _ = request.decode(SealedRequest.parser());
                            answer(request);
                        });
        good = near.connect("127.0.0.1", server.address().getPort(), Role.METADATA, 1);
        client = authority.issue("bad", Role.CLIENT, List.of());
    }

    @Test
    void idleConnectionsMakeRoomForNewOnes() throws Exception {
        startSmall();
        var idle = new ArrayList<Socket>();
        try (var other =
                new Socket(
                        "127.0.0.1",
                        server.address().getPort(),
                        InetAddress.getByName("127.0.0.2"),
                        0)) {
            for (int i = 0; i < 40; i++) {
                idle.add(new Socket("127.0.0.1", server.address().getPort()));
            }
            // Two event loops may take neighbours in another order.
            assertEnds(idle.getFirst());
            // A QUIC client would overtake the backlog of the TCP port, and then be the oldest.
            await().until(() -> idle.stream().filter(BadPeerTest::isOpen).count() == 7);
            callGood();
            other.setSoTimeout(100);
            assertThrows(SocketTimeoutException.class, () -> other.getInputStream().read());
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    @Test
    void oneCertificateGetsHalfOfTheConnections() throws Exception {
        startSmall();
        try (var _ = handshaken();
                var _ = handshaken();
                var _ = handshaken();
                var _ = handshaken()) {
            // A renewed certificate is the same peer.
            client = authority.issue("bad", Role.CLIENT, List.of());
            try (var fifth = connected()) {
                assertEquals(
                        "bad has too many connections to this server", receive(fifth).getError());
            }
            callGood();
        }
        await().until(
                        () ->
                                far.budgets().connections().total()
                                                + far.budgets().quicConnections().total()
                                        == 1);
    }

    /** After REFUSED a mount gives errors to its programs. The limit is a reason to wait. */
    @Test
    void aServerAtItsConnectionLimitIsUnreachableUntilItHasRoom() throws Exception {
        startSmall();
        RpcClient first = good;
        for (int connections = 0; connections < 4; connections++) {
            callGood();
            good = near.connect("127.0.0.1", server.address().getPort(), Role.METADATA, 1);
        }

        var failure =
                assertInstanceOf(
                        RpcException.class,
                        assertThrows(AssertionError.class, this::callGood).getCause());

        assertEquals(RpcStatus.UNREACHABLE, failure.status());
        assertTrue(
                String.valueOf(failure.getMessage()).contains("too many connections"),
                failure.getMessage());
        first.close();
        await().untilAsserted(this::callGood);
    }

    /** Each attempt costs such a server a TLS handshake. */
    @Test
    void attemptsBackOffFromAServerAtItsConnectionLimit() throws Exception {
        var refusal =
                RpcHeader.newBuilder()
                        .setKind(RpcHeader.Kind.HELLO)
                        .setStatus(RpcStatus.REFUSED.ordinal())
                        .setError("client1 has too many connections to this server");
        try (var tcp = new RpcTransport(client, RpcConfig.DEFAULT);
                var listener =
                        context(metadata)
                                .getServerSocketFactory()
                                .createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            var loop = tcp.leaderLoop();
            var slot =
                    new PeerSlot(
                            tcp,
                            loop,
                            "127.0.0.1",
                            listener.getLocalPort(),
                            ExpectedPeer.any(Role.METADATA),
                            RpcTransport::takeNoCall,
                            1,
                            true);
            Runnable call =
                    () -> {
                        var _ =
                                slot.call(
                                        Rpcs.STATFS,
                                        StatfsRequest.getDefaultInstance(),
                                        List.of(),
                                        TIMEOUT_MS,
                                        _ -> {});
                    };
            var _ = loop.scheduleWithFixedDelay(call, 0, 5, TimeUnit.MILLISECONDS);
            long refusedNs = 0;
            for (int attempt = 0; attempt < 4; attempt++) {
                try (var other = (SSLSocket) listener.accept()) {
                    var _ = receive(other);
                    refusedNs = System.nanoTime();
                    send(other, frame(refusal.build()));
                    assertEnds(other);
                }
            }
            listener.accept().close();
            long pauseMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - refusedNs);
            assertTrue(pauseMs >= 4L * RpcConfig.DEFAULT.backoffFirstMs(), pauseMs + " ms");
        }
    }

    @Test
    void waitingCallsOfOneCertificateHaveALimitOverAllConnections() throws Exception {
        startSmall();
        try (var one = handshaken();
                var other = handshaken()) {
            for (int id = 0; id < 1_500; id++) {
                send(one, request(Rpcs.SEALED, id));
                send(other, request(Rpcs.SEALED, id));
            }
            await().until(() -> far.budgets().requests().total() == 2 * MIB);
            send(one, request(Rpcs.STATFS, 1_500));
            assertEquals(RpcStatus.BUSY.ordinal(), receive(one).getStatus());
            callGood();
        }
    }

    private static void drip(Socket bad, byte[] bytes) {
        try {
            send(bad, bytes);
        } catch (IOException e) {
            assertTrue(e.getMessage() != null); // It is cut off.
        }
    }

    private static void answer(RpcRequest request) {
        switch (request.method().name()) {
            case "SEALED" -> {} // Never answered.
            case "LOOKUP" ->
                    request.reply(
                            StatfsRequest.getDefaultInstance(),
                            List.of(new TestPayload(LARGE_REPLY_BYTES)));
            default -> request.reply(StatfsRequest.getDefaultInstance());
        }
    }

    @Test
    void repliesToAPeerThatDoesNotReadAreBoundedByBusy() throws Exception {
        try (var bad = handshaken()) {
            int requests = 120;
            for (int id = 0; id < requests; id++) {
                send(bad, request(Rpcs.LOOKUP, id));
            }
            callGood();
            // Only now does it read: every request has its answer.
            int ok = 0;
            int busy = 0;
            while (ok + busy < requests) {
                var header = receive(bad);
                if (header.getKind() == RpcHeader.Kind.REPLY) {
                    ok += header.getStatus() == RpcStatus.OK.ordinal() ? 1 : 0;
                    busy += header.getStatus() == RpcStatus.BUSY.ordinal() ? 1 : 0;
                }
            }
            assertTrue(ok > 0 && busy > 0, ok + " ok, " + busy + " busy");
        }
        callGood();
    }

    /** Refusals are answers too, and would fill the memory. */
    @Test
    void aPeerThatReadsNoAnswersAndAsksOnIsCutOff() throws Exception {
        var requests = ByteBuffer.allocate(64 << 10);
        long id = 0;
        try (var bad = handshaken()) {
            bad.setReceiveBufferSize(4 << 10);
            for (int sent = 0; sent < 500 && far.statistics().connections() > 1; sent++) {
                requests.clear();
                while (requests.remaining() > 64) {
                    requests.put(request(Rpcs.HEARTBEAT, ++id));
                }
                drip(bad, Arrays.copyOf(requests.array(), requests.position()));
            }
            // Closing waits some seconds for the peer to read the end of the TLS session.
            await().atMost(ofSeconds(30)).until(() -> far.statistics().connections() == 1);
        }
        callGood();
    }

    private void callGood() throws InterruptedException {
        try {
            good.call(Rpcs.STATFS, StatfsRequest.getDefaultInstance(), List.of(), TIMEOUT_MS)
                    .get()
                    .release();
        } catch (ExecutionException e) {
            throw new AssertionError(e.getCause());
        }
    }

    @Test
    void anAnswerThatIsNoMessageFailsToDecode() {
        var reply =
                new RpcReply(
                        ByteBuffer.wrap(new byte[] {-1, -1, -1}),
                        org.keelfs.buffer.PayloadBuffer.EMPTY);
        var failure = assertThrows(RpcException.class, () -> reply.decode(StatfsRequest.parser()));
        assertEquals(RpcStatus.FAILED, failure.status());
        assertInstanceOf(String.class, failure.getMessage());
    }

    /**
     * Returns when the server counts the connection. Its HELLO does not show that, because it sends
     * the HELLO first. The reply to a call does.
     */
    private Socket handshaken() throws Exception {
        var socket = connected();
        send(socket, hello(Handshake.VERSION));
        assertEquals(RpcHeader.Kind.HELLO, receive(socket).getKind());
        send(socket, request(Rpcs.STATFS, Long.MAX_VALUE));
        nextReply(socket);
        return socket;
    }

    /** Skips the PINGs that may come before the reply. */
    private static RpcHeader nextReply(Socket socket) throws Exception {
        RpcHeader header = receive(socket);
        return header.getKind() == RpcHeader.Kind.REPLY ? header : nextReply(socket);
    }

    private static RpcHeader receive(Socket socket) throws Exception {
        int length = ByteBuffer.wrap(socket.getInputStream().readNBytes(4)).getInt();
        return FrameCodec.decode(ByteBuffer.wrap(socket.getInputStream().readNBytes(length)))
                .header();
    }

    /** The JDK's TLS, so that this side obeys nobody's rules. */
    private static SSLContext context(TlsIdentity identity) throws Exception {
        var keys = KeyStore.getInstance("PKCS12");
        keys.load(null, null);
        keys.setCertificateEntry("ca", identity.authority());
        var chain = new java.security.cert.Certificate[] {identity.certificate()};
        keys.setKeyEntry("me", identity.key(), new char[0], chain);
        var keyManagers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keyManagers.init(keys, new char[0]);
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(keys);
        var context = SSLContext.getInstance("TLSv1.3");
        context.init(keyManagers.getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    /** The HELLO of a release that also works with the one before it. */
    private static byte[] hello(int version) {
        return frame(
                RpcHeader.newBuilder()
                        .setKind(RpcHeader.Kind.HELLO)
                        .setVersion(version)
                        .setOldestVersion(version - 1)
                        .build());
    }

    private Socket connected() throws Exception {
        if (kind == TransportKind.QUIC) {
            return new RawQuic(near, client, server.address()).openStream();
        }
        var socket =
                (SSLSocket)
                        context(client)
                                .getSocketFactory()
                                .createSocket(
                                        InetAddress.getLoopbackAddress(),
                                        server.address().getPort());
        socket.startHandshake();
        return socket;
    }

    private static byte[] request(Rpc<?, ?> method, long id) {
        return frame(
                RpcHeader.newBuilder()
                        .setKind(RpcHeader.Kind.REQUEST)
                        .setMethod(method.number())
                        .setTimeoutMs(60_000)
                        .setId(id)
                        .build());
    }

    private static byte[] frame(RpcHeader header) {
        var bytes = ByteBuffer.allocate(FrameCodec.prefixLength(header, null));
        FrameCodec.encodePrefix(header, null, 0, bytes);
        return bytes.array();
    }

    private static void send(Socket socket, byte[] bytes) throws IOException {
        OutputStream out = socket.getOutputStream();
        out.write(bytes);
        out.flush();
    }

    /** Reads to the end of the stream, which comes from the far end; a reset is an end too. */
    private static void assertEnds(Socket socket) throws IOException {
        socket.setSoTimeout(20_000);
        try {
            var _ = socket.getInputStream().readAllBytes();
        } catch (java.net.SocketTimeoutException e) {
            throw new AssertionError("the connection was not closed", e);
        } catch (IOException e) {
            assertTrue(e.getMessage() != null);
        }
    }

    private static boolean isOpen(Socket unresponsive) {
        try {
            unresponsive.setSoTimeout(1);
            return unresponsive.getInputStream().read() >= 0;
        } catch (IOException e) {
            return e instanceof SocketTimeoutException;
        }
    }
}
