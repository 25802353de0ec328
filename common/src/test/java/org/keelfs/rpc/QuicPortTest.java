package org.keelfs.rpc;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.quic.QuicStreamType;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;

/** Features of QUIC alone. The other tests of this package run on both transports. */
@Timeout(60)
final class QuicPortTest {
    private static final long TIMEOUT_MS = 20_000;
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(LOOPBACK, 0);
    private static final StatfsRequest BODY = StatfsRequest.getDefaultInstance();
    private static final RpcHandler ECHO =
            request -> request.reply(BODY, List.of(request.payload().retain()));
    private static final int STRANGERS_MAX = 4;

    private CertificateAuthority authority;
    private TlsIdentity client;
    private RpcTransport far;
    private RpcTransport near;
    private RpcServer server;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        authority = CertificateAuthority.create(directory);
        client = authority.issue("client1", Role.CLIENT, List.of());
        var usual = PeerBudgets.ofThisProcess();
        var budgets =
                new PeerBudgets(
                        usual.connections(),
                        usual.quicConnections(),
                        STRANGERS_MAX,
                        usual.unfinishedFrames(),
                        usual.requests(),
                        usual.replies());
        // No timeout may end a connection in the place of the rule under test.
        var config = RpcConfig.DEFAULT.withConnectTimeoutMs(60_000).withPingMs(60_000);
        far = new RpcTransport(authority.issue("node1", Role.NODE, List.of()), config, budgets);
        near = new RpcTransport(client, config.withKind(TransportKind.QUIC));
        server = far.listen(ANY_PORT, RpcAccessPolicy.STORAGE_NODE, ECHO);
    }

    @AfterEach
    void stop() {
        near.close();
        far.close();
    }

    private RpcClient connect(int port) {
        return near.connect("127.0.0.1", port, Role.NODE, 1);
    }

    private static void echo(RpcClient peer, int length) throws Exception {
        var bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        RpcReply reply =
                peer.call(
                                Rpcs.SECTORS,
                                BODY,
                                List.of(new TestPayload(bytes, 0, length)),
                                TIMEOUT_MS)
                        .get();
        assertEquals(ByteBuffer.wrap(bytes), reply.payload().bytes());
        reply.release();
    }

    private static RpcException failureOf(RpcClient peer) {
        return assertInstanceOf(
                RpcException.class,
                assertThrows(ExecutionException.class, () -> echo(peer, 1)).getCause());
    }

    @Test
    void aConnectionHasOneStream() throws Exception {
        try (var raw = new RawQuic(near, client, server.address()).openStream()) {
            for (QuicStreamType type : QuicStreamType.values()) {
                assertThrows(
                        ExecutionException.class, raw.connection.createStream(type, null)::get);
            }
        }
    }

    @Test
    void connectionsThatDoNotGreetMakeRoomForNewOnes() throws Exception {
        var idle = new ArrayList<RawQuic>();
        for (int i = 0; i < 2 * STRANGERS_MAX; i++) {
            idle.add(new RawQuic(near, client, server.address()));
        }
        await().until(
                        () ->
                                idle.stream().filter(raw -> raw.connection.isOpen()).count()
                                        == STRANGERS_MAX);
        echo(connect(server.address().getPort()), 1);
        for (RawQuic raw : idle) {
            raw.close();
        }
    }

    @Test
    void aTransportThatClosesTellsItsServer() throws Exception {
        echo(connect(server.address().getPort()), 1);
        near.close();
        await().until(() -> far.statistics().connections() == 0);
    }

    @Test
    void aShortDatagramGetsNoAnswerAndALongOneARetry() throws IOException {
        try (var socket = new DatagramSocket(ANY_PORT)) {
            socket.connect(server.address());
            socket.send(initial(1199, (byte) 1));
            socket.send(initial(1200, (byte) 2));
            var answer = new DatagramPacket(new byte[2000], 2000);
            socket.setSoTimeout((int) TIMEOUT_MS);
            socket.receive(answer);
            assertEquals(0xf0, answer.getData()[0] & 0xf0);
            assertEquals(2, answer.getData()[6]);
        }
    }

    /** Version 1, a destination id of 8 bytes, a source id of 1 byte, and no token. */
    private static DatagramPacket initial(int length, byte source) {
        var bytes =
                ByteBuffer.allocate(length)
                        .put((byte) 0xc0)
                        .putInt(1)
                        .put((byte) 8)
                        .putLong(7)
                        .put((byte) 1)
                        .put(source);
        return new DatagramPacket(bytes.array(), length);
    }

    @Test
    void aTokenIsGoodForOneAddressAndAShortTime() {
        var nowNs = new AtomicLong();
        var tokens = new RetryTokens(nowNs::get);
        var address = new InetSocketAddress("127.0.0.1", 1000);
        ByteBuf token = Unpooled.buffer();
        tokens.writeToken(token, Unpooled.copyLong(7), address);
        assertEquals(7, token.getLong(tokens.validateToken(token, address)));
        assertEquals(-1, tokens.validateToken(token, new InetSocketAddress("127.0.0.2", 1000)));
        assertEquals(-1, tokens.validateToken(token, new InetSocketAddress("127.0.0.1", 1001)));
        for (int i = 0; i < token.readableBytes(); i++) {
            assertEquals(
                    -1,
                    tokens.validateToken(token.copy().setByte(i, token.getByte(i) ^ 1), address));
            assertEquals(-1, tokens.validateToken(token.slice(0, i), address));
        }
        nowNs.set(RetryTokens.VALID_NS + 1);
        assertEquals(-1, tokens.validateToken(token, address));
    }

    @Test
    void aTakenUdpPortIsOneClearLineButTheRaftPortNeedsNone() throws IOException {
        InetSocketAddress address = server.address();
        server.close();
        try (var _ = new DatagramSocket(address)) {
            var failure =
                    assertThrows(
                            BindException.class,
                            () -> far.listen(address, RpcAccessPolicy.STORAGE_NODE, ECHO));
            assertEquals(
                    "cannot listen on %s:%d by UDP: the address is in use by another process"
                            .formatted(address.getHostString(), address.getPort()),
                    failure.getMessage());
            far.listen(address, RpcAccessPolicy.RAFT_PORT, ECHO).close();
        }
    }

    @Test
    void aClosedPortIsNoticedWithoutATimeoutAndNamed() {
        int port = server.address().getPort();
        server.close();
        RpcException failure = failureOf(connect(port));
        assertEquals(RpcStatus.UNREACHABLE, failure.status());
        assertTrue(
                String.valueOf(failure.getMessage()).contains("UDP port " + port),
                failure.getMessage());
    }

    /** REFUSED would end a mount for good. */
    @Test
    void aClockThatIsBehindThePeersCertificateIsPassingTrouble() throws IOException {
        Instant from = Instant.now().plusSeconds(600);
        far.renew(
                authority.issue(
                        "node2", Role.NODE, List.of(), List.of(), from, from.plusSeconds(600)));
        assertEquals(
                RpcStatus.UNREACHABLE, failureOf(connect(server.address().getPort())).status());
    }

    /** A NAT drops each 20th datagram, and then gives the client another port. */
    @Test
    void aConnectionOutlastsLossAndANewAddressOfTheClient() throws Exception {
        try (var threads = Executors.newVirtualThreadPerTaskExecutor();
                var front = new DatagramSocket(ANY_PORT);
                var first = new DatagramSocket(ANY_PORT);
                var second = new DatagramSocket(ANY_PORT)) {
            var back = new AtomicReference<>(first);
            var inside = new AtomicReference<SocketAddress>();
            var _ =
                    threads.submit(
                            () ->
                                    pass(
                                            front,
                                            packet -> {
                                                inside.set(packet.getSocketAddress());
                                                packet.setSocketAddress(server.address());
                                                return back.get();
                                            }));
            for (DatagramSocket each : List.of(first, second)) {
                var _ =
                        threads.submit(
                                () ->
                                        pass(
                                                each,
                                                packet -> {
                                                    packet.setSocketAddress(inside.get());
                                                    return each.equals(back.get()) ? front : null;
                                                }));
            }
            RpcClient peer = connect(front.getLocalPort());
            echo(peer, 200_000);
            back.set(second);
            echo(peer, 200_001);
            assertEquals(1, far.budgets().quicConnections().total());
        }
    }

    /**
     * Ends when the socket is closed. The route addresses a packet, and returns the socket for it,
     * or null.
     */
    private static Void pass(
            DatagramSocket from, Function<DatagramPacket, @Nullable DatagramSocket> route)
            throws IOException {
        for (long count = 1; ; count++) {
            var packet = new DatagramPacket(new byte[2000], 2000);
            from.receive(packet);
            DatagramSocket to = route.apply(packet);
            if (to != null && count % 20 != 0) {
                to.send(packet);
            }
        }
    }

    /** Scattered bytes of a handshake take twenty times their datagrams in native memory. */
    @Test
    void aHandshakeEndsWhenItsDatagramsAreTooMany() throws Exception {
        var config = RpcConfig.DEFAULT.withConnectTimeoutMs(2_000).withKind(TransportKind.QUIC);
        try (var threads = Executors.newVirtualThreadPerTaskExecutor();
                var front = new DatagramSocket(ANY_PORT);
                var hasty = new RpcTransport(client, config)) {
            var _ = threads.submit(() -> passWithCopies(front));
            RpcClient peer = hasty.connect("127.0.0.1", front.getLocalPort(), Role.NODE, 1);
            assertEquals(RpcStatus.UNREACHABLE, failureOf(peer).status());
        }
    }

    /** After the first datagram with a token, the server gets many copies of it. */
    private Void passWithCopies(DatagramSocket front) throws IOException {
        SocketAddress inside = null;
        int copiedBytes = 0;
        while (true) {
            var packet = new DatagramPacket(new byte[2000], 2000);
            front.receive(packet);
            boolean up = !packet.getSocketAddress().equals(server.address());
            inside = up ? packet.getSocketAddress() : inside;
            packet.setSocketAddress(up ? server.address() : inside);
            front.send(packet);
            byte[] bytes = packet.getData();
            while (up
                    && copiedBytes <= QuicPort.HANDSHAKE_BYTES_MAX
                    && bytes[7 + bytes[5] + bytes[6 + bytes[5]]] != 0) {

                front.send(packet);
                copiedBytes += packet.getLength();
            }
        }
    }

    @Test
    void aServerOnAllAddressesAnswersAtTheLoopbackAddressOfItsName() throws Exception {
        int port =
                far.listen(new InetSocketAddress(0), RpcAccessPolicy.STORAGE_NODE, ECHO)
                        .address()
                        .getPort();
        echo(near.connect("127.0.1.1", port, Role.NODE, 1), 1);
    }

    @Test
    void aServerWithoutQuicLeavesItsUdpPortAlone() throws Exception {
        try (var other = new DatagramSocket(ANY_PORT)) {
            var taken = new InetSocketAddress(LOOPBACK, other.getLocalPort());
            assertThrows(
                    BindException.class,
                    () -> far.listen(taken, RpcAccessPolicy.STORAGE_NODE, ECHO));
        }
        // TCP chooses the port, because the connections of other tests occupy many.
        var address = far.listen(ANY_PORT, RpcAccessPolicy.STORAGE_NODE, ECHO, false).address();
        try (var other = new DatagramSocket(address)) {
            assertEquals(address, other.getLocalSocketAddress());
        }
    }
}
