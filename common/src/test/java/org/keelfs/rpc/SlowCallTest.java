package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;

/** Calls that take longer than their timeout, over a relay that passes 256 KiB a second. */
@Timeout(60)
class SlowCallTest {
    private static final long TIMEOUT_MS = 1_500;
    private static final int LONG_BYTES = 640 << 10;
    private static final int STEP_BYTES = 8 << 10;
    private static final long STEP_NS = 31_250_000;
    private static final StatfsRequest BODY = StatfsRequest.getDefaultInstance();

    @TempDir Path directory;

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final Deque<AutoCloseable> opened = new ConcurrentLinkedDeque<>();
    private CertificateAuthority authority;
    private RpcConfig config = RpcConfig.DEFAULT;
    private volatile int stepBytes = STEP_BYTES;

    @BeforeEach
    void createAuthority() throws IOException {
        authority = CertificateAuthority.create(directory);
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : opened) {
            each.close();
        }
        threads.close();
    }

    private <T extends AutoCloseable> T kept(T closeable) {
        opened.push(closeable);
        return closeable;
    }

    private RpcClient connect(Instant serverValidFrom, RpcHandler handler) throws IOException {
        Instant to = serverValidFrom.plusSeconds(3_600);
        var node = authority.issue("node1", Role.NODE, List.of(), List.of(), serverValidFrom, to);
        InetAddress loopback = InetAddress.getLoopbackAddress();
        RpcServer server =
                kept(new RpcTransport(node, config))
                        .listen(new InetSocketAddress(loopback, 0), (_, _) -> true, handler);
        ServerSocket relay = kept(new ServerSocket(0, 1, loopback));
        var _ =
                threads.submit(
                        () -> {
                            Socket near = kept(relay.accept());
                            Socket far = kept(new Socket(loopback, server.address().getPort()));
                            var _ = threads.submit(() -> pass(near, far));
                            return pass(far, near);
                        });
        var client = authority.issue("client1", Role.CLIENT, List.of());
        return kept(new RpcTransport(client, config))
                .connect(loopback.getHostAddress(), relay.getLocalPort(), Role.NODE, 1);
    }

    private RpcClient connect(RpcHandler handler) throws Exception {
        RpcClient peer =
                connect(
                        Instant.now().minusSeconds(60),
                        request -> {
                            if (request.method() == Rpcs.STATFS) {
                                request.reply(BODY);
                            } else {
                                handler.onRequest(request);
                            }
                        });
        peer.call(Rpcs.STATFS, BODY, List.of(), 20_000).get().release();
        return peer;
    }

    private boolean pass(Socket from, Socket to) throws IOException {
        var bytes = new byte[STEP_BYTES];
        for (int n = from.getInputStream().read(bytes, 0, stepBytes);
                n > 0;
                n = from.getInputStream().read(bytes, 0, stepBytes)) {
            to.getOutputStream().write(bytes, 0, n);
            LockSupport.parkNanos(STEP_NS);
        }
        return true;
    }

    private static RpcStatus failureOf(CompletableFuture<RpcReply> call) {
        var failure = assertThrows(ExecutionException.class, call::get);
        return assertInstanceOf(RpcException.class, failure.getCause()).status();
    }

    @Test
    void aCallLastsWhileItsBytesMoveAndAnUnansweredOneEndsAfterwards() throws Exception {
        RpcClient peer =
                connect(
                        request -> {
                            if (request.method() == Rpcs.SECTORS) {
                                request.reply(BODY, List.of(request.payload().retain()));
                            }
                        });
        var echo = peer.call(Rpcs.SECTORS, BODY, List.of(new TestPayload(LONG_BYTES)), TIMEOUT_MS);
        var unanswered = peer.call(Rpcs.SEALED, BODY, List.of(), TIMEOUT_MS);
        RpcReply reply = echo.get();
        assertEquals(LONG_BYTES, reply.payload().length());
        reply.release();
        assertEquals(RpcStatus.DEADLINE, failureOf(unanswered));
    }

    /** A record of 16 KiB takes three seconds here, and a silent peer is cut off after two. */
    @Test
    void aPeerIsNotSilentWhileATlsRecordArrives() throws Exception {
        config = config.withPingMs(500);
        RpcClient peer = connect(request -> request.reply(BODY));
        stepBytes = 170;
        var payload = new TestPayload(24 << 10);
        peer.call(Rpcs.SECTORS, BODY, List.of(payload), 20_000).get().release();
    }

    @Test
    void aHandlerThatTellsOfProgressGetsMoreTime() throws Exception {
        RpcClient peer = connect(request -> threads.execute(() -> workLong(request)));
        peer.call(Rpcs.MOVE_CHUNK, BODY, List.of(), TIMEOUT_MS).get().release();
    }

    private static void workLong(RpcRequest request) {
        while (System.nanoTime() - request.deadlineNs() < 500_000_000) {
            request.tellProgress();
            LockSupport.parkNanos(4 * STEP_NS);
        }
        request.reply(BODY);
    }

    /** REFUSED would end a mount for good. */
    @Test
    void aClockThatIsBehindThePeersCertificateIsPassingTrouble() throws Exception {
        RpcClient peer = connect(Instant.now().plusSeconds(600), request -> request.reply(BODY));
        assertEquals(
                RpcStatus.UNREACHABLE, failureOf(peer.call(Rpcs.STATFS, BODY, List.of(), 20_000)));
    }
}
