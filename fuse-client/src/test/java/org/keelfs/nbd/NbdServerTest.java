package org.keelfs.nbd;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/** The server against raw bytes. NbdClientsTest has the clients that others wrote. */
@Timeout(60)
final class NbdServerTest {
    private static final int READ = 0;
    private static final int WRITE = 1;
    private static final int DISC = 2;
    private static final int FLUSH = 3;
    private static final int TRIM = 4;
    private static final int ZEROES = 6;
    private static final int STATUS = 7;
    private static final int EPERM = 1;
    private static final int EIO = 5;
    private static final int EINVAL = 22;
    private static final int ENOSPC = 28;
    private static final int UNSUPPORTED = 0x80000001;
    private static final int INVALID = 0x80000003;
    private static final int UNKNOWN = 0x80000006;
    private static final int SIZE = MemoryDevice.SIZE;
    private static final int MIB = 1 << 20;
    private static final Duration QUIET = Duration.ofMillis(200);

    private final MemoryDevice device = new MemoryDevice();
    private final List<RawNbdClient> clients = new ArrayList<>();
    private Path socket;
    private NbdServer server;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        socket = directory.resolve("s");
        server = serve(socket, false);
    }

    @AfterEach
    void stop() throws IOException {
        for (RawNbdClient client : clients) {
            client.close();
        }
        server.close();
        assertFalse(Files.exists(socket));
    }

    private NbdServer serve(Path path, boolean isReadOnly) throws IOException {
        return NbdServer.start(
                path,
                new NbdExport("disk", device, isReadOnly),
                Thread::startVirtualThread,
                Thread.ofPlatform().factory());
    }

    private RawNbdClient connect() throws IOException {
        clients.add(new RawNbdClient(socket));
        return clients.getLast();
    }

    private RawNbdClient ready() throws IOException {
        return connect().greet(3).go();
    }

    private static byte[] bytes(Object... fields) {
        return RawNbdClient.encode(fields);
    }

    private void awaitBegun(int count) {
        await().during(QUIET).until(() -> device.begun.get() == count);
    }

    @Test
    void theSocketIsPrivateAndReplacesOnlyADeadSocket() throws IOException {
        assertEquals(
                "rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(socket)));
        assertRefused(Errno.EBUSY, socket);
        assertRefused(Errno.EEXIST, Files.createFile(socket.resolveSibling("file")));
        assertRefused(Errno.ENAMETOOLONG, socket.resolveSibling("x".repeat(108)));
        assertRefused(Errno.ENOENT, socket.resolveSibling("no/s"));
        Path dead = socket.resolveSibling("dead");
        ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                .bind(UnixDomainSocketAddress.of(dead))
                .close();
        serve(dead, false).close();
        assertEquals(0, ready().call(0, FLUSH, 0, 0));
    }

    private void assertRefused(Errno errno, Path path) {
        assertEquals(errno, assertThrows(FsException.class, () -> serve(path, false)).errno());
    }

    @Test
    void badOptionsGetErrors() throws IOException {
        RawNbdClient client = connect().greet(3);
        assertEquals(UNSUPPORTED, client.option(5));
        assertEquals(INVALID, client.option(3, 1));
        assertEquals(INVALID, client.option(8, 1));
        assertEquals(INVALID, client.option(7));
        assertEquals(INVALID, client.option(7, -1, (short) 0));
        assertEquals(INVALID, client.option(7, "", (short) 2));
        assertEquals(INVALID, client.option(9, "", -1));
        assertEquals(INVALID, client.option(10, "", 1, "base:allocation"));
        assertEquals(UNKNOWN, client.option(7, "other", (short) 0));
        assertEquals(RawNbdClient.ACK, client.option(6, "disk", (short) 1, (short) 3));
        assertEquals(RawNbdClient.ACK, client.option(3));
        assertEquals(RawNbdClient.ACK, client.option(2));
        client.assertClosed();
    }

    @Test
    void anOldClientNamesItsExport() throws IOException {
        for (int flags : new int[] {1, 3}) {
            RawNbdClient client = connect().greet(flags);
            client.send(bytes(RawNbdClient.OPTION_MAGIC, 1, "disk"));
            assertEquals(SIZE, client.receive(flags == 1 ? 134 : 10).getLong());
            assertEquals(0, client.call(0, FLUSH, 0, 0));
        }
    }

    @Test
    void garbageClosesOnlyItsConnection() throws IOException {
        RawNbdClient good = ready();
        connect().greet(7).assertClosed();
        long magic = RawNbdClient.OPTION_MAGIC;
        for (byte[] garbage :
                List.of(bytes(1L, 7, 0), bytes(magic, 7, -1), bytes(magic, 1, "other"))) {
            RawNbdClient client = connect().greet(3);
            client.send(garbage);
            client.assertClosed();
        }
        for (byte[] garbage : List.of(new byte[28], RawNbdClient.header(0, WRITE, 0, 33 * MIB))) {
            RawNbdClient client = ready();
            client.send(garbage);
            client.assertClosed();
        }
        assertEquals(0, device.begun.get());
        assertEquals(0, good.call(0, WRITE, 0, 4096));
    }

    @Test
    void badRequestsGetErrorsAndNeverReachTheDevice() throws IOException {
        RawNbdClient client = ready();
        for (int type : new int[] {READ, WRITE, TRIM, ZEROES}) {
            int beyond = type == WRITE || type == ZEROES ? ENOSPC : EINVAL;
            for (long offset : new long[] {SIZE - 4096, SIZE, -4096, Long.MAX_VALUE - 4095}) {
                assertEquals(beyond, client.call(0, type, offset, 8192));
            }
            assertEquals(EINVAL, client.call(0, type, 512, 4096));
            assertEquals(EINVAL, client.call(0, type, 0, 512));
            assertEquals(EINVAL, client.call(0, type, 0, 0));
            assertEquals(EINVAL, client.call(1 << 9, type, 0, 4096));
        }
        assertEquals(EINVAL, client.call(0, READ, 0, 33 * MIB));
        assertEquals(EINVAL, client.call(0, READ, 0, -4096));
        assertEquals(EINVAL, client.call(0, STATUS, 0, 4096));
        assertEquals(EINVAL, client.call(0, FLUSH, 0, 4096));
        assertEquals(EINVAL, client.call(0, 99, 0, 4096));
        assertEquals(0, device.begun.get() + device.trims.get() + device.flushes.get());
    }

    @Test
    void aReadOnlyExportRefusesChanges() throws IOException {
        server.close();
        server = serve(socket, true);
        RawNbdClient client = ready();
        for (int type : new int[] {WRITE, TRIM, ZEROES}) {
            assertEquals(EPERM, client.call(0, type, 0, 4096));
        }
        assertEquals(0, client.call(0, READ, 0, 4096));
    }

    @Test
    void commandsReachTheDevice() throws IOException {
        RawNbdClient client = ready();
        assertEquals(0, client.call(0, WRITE, 0, 32 * MIB));
        assertEquals(0, client.call(2, ZEROES, 4096, MIB + 4096));
        assertEquals(0, device.trims.get() + device.flushes.get());
        assertEquals(0, client.call(0, ZEROES, 2 * MIB, 4096));
        assertEquals(0, client.call(1, TRIM, 3 * MIB, 4096));
        assertEquals(0, client.call(1, WRITE, 0, 4096));
        assertEquals(2, device.trims.get());
        assertEquals(2, device.flushes.get());
        byte[] expected = new byte[32 * MIB];
        Arrays.fill(expected, (byte) 1);
        Arrays.fill(expected, 4096, MIB + 8192, (byte) 0);
        Arrays.fill(expected, 2 * MIB, 2 * MIB + 4096, (byte) 0);
        Arrays.fill(expected, 3 * MIB, 3 * MIB + 4096, (byte) 0);
        assertEquals(0, client.call(0, READ, 0, 32 * MIB));
        assertArrayEquals(expected, client.receive(32 * MIB).array());
    }

    @Test
    void structuredRepliesCarryDataExtentsAndErrors() throws IOException {
        RawNbdClient client = connect().greet(3);
        assertEquals(RawNbdClient.ACK, client.option(8));
        assertEquals(RawNbdClient.ACK, client.option(10, "", 1, "base:allocation"));
        assertEquals(0, client.go().call(0, WRITE, 4096, 4096));
        client.request(0, READ, 4096, 4096);
        assertArrayEquals(bytes(4096L, 0x01010101), Arrays.copyOf(client.structuredReply(1), 12));
        client.request(0, STATUS, 0, 8192);
        assertArrayEquals(bytes(1, 4096, 3, 4096, 0), client.structuredReply(5));
        client.request(8, STATUS, 0, 8192);
        assertArrayEquals(bytes(1, 4096, 3), client.structuredReply(5));
        client.request(0, STATUS, 0, SIZE);
        assertEquals(4 + 8 * 4096, client.structuredReply(5).length);
        for (Errno errno : List.of(Errno.ESTALE, Errno.EDQUOT)) {
            device.failure = new FsException(errno);
            client.request(0, READ, 0, 4096);
            assertArrayEquals(
                    bytes(errno == Errno.EDQUOT ? ENOSPC : EIO, (short) 0),
                    client.structuredReply(0x8001));
        }
    }

    @Test
    void aDisconnectFinishesRequestsThatStillWait() throws IOException {
        device.gate = new CountDownLatch(1);
        RawNbdClient client = ready();
        for (int i = 0; i < 130; i++) {
            client.request(0, WRITE, i * 4096L, 4096);
        }
        client.request(0, DISC, 0, 0);
        client.close();
        awaitBegun(128);
        device.gate.countDown();
        await().until(() -> device.begun.get() == 130 && device.bytes[129 * 4096] == 1);
        assertEquals(0, device.interrupted.get());
    }

    @Test
    void aDisconnectIsFollowedByTheReplies() throws IOException {
        RawNbdClient client = ready();
        client.send(bytes(RawNbdClient.header(0, FLUSH, 0, 0), RawNbdClient.header(0, DISC, 0, 0)));
        assertEquals(0, client.simpleReply());
        client.assertClosed();
    }

    @Test
    void anAbruptCloseInterruptsRequests() throws IOException {
        device.gate = new CountDownLatch(1);
        RawNbdClient client = ready();
        for (int i = 0; i < 130; i++) {
            client.request(0, READ, 0, 4096);
        }
        awaitBegun(128);
        client.close();
        await().until(() -> device.interrupted.get() == 128);
    }

    @Test
    void unreadRepliesAreBoundedOverAllConnections() throws IOException {
        for (int i = 1; i <= 5; i++) {
            RawNbdClient client = ready();
            client.request(0, READ, 0, 32 * MIB);
            client.request(0, READ, 0, 32 * MIB);
            awaitBegun(Math.min(i, 4));
        }
        clients.getFirst().close();
        assertEquals(0, clients.getLast().simpleReply());
    }

    @Test
    void halfAWriteChangesNothingAndFreesItsBuffer() throws IOException {
        for (int i = 0; i < 6; i++) {
            try (RawNbdClient client = ready()) {
                client.send(bytes(RawNbdClient.header(0, WRITE, 0, 32 * MIB), -1L));
            }
        }
        assertEquals(0, ready().call(0, READ, 0, 32 * MIB));
        assertEquals(1, device.begun.get());
    }

    @Test
    void aConnectionBeyondTheLimitWaits() throws IOException {
        for (int i = 0; i < NbdServer.CONNECTIONS_MAX; i++) {
            ready();
        }
        RawNbdClient late = connect();
        await().during(QUIET).until(() -> !late.hasInput());
        clients.getFirst().close();
        await().until(late::hasInput);
    }

    /** Otherwise the write of a killed virtual machine could overwrite one of its successor. */
    @Test
    void aNewConnectionWaitsForTheCallsOfAClosedOne() throws IOException {
        device.gate = new CountDownLatch(1);
        device.interruptedGate = new CountDownLatch(1);
        RawNbdClient killed = ready();
        killed.request(0, WRITE, 0, 4096);
        awaitBegun(1);
        killed.close();
        await().until(() -> device.interrupted.get() == 1);
        device.gate.countDown();
        RawNbdClient next = ready();
        next.request(0, WRITE, 0, 4096);
        awaitBegun(1);
        device.interruptedGate.countDown();
        assertEquals(0, next.simpleReply());
    }
}
