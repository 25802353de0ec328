package org.keelfs.nbd;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Puts any bytes on the socket. Its numbers come from the protocol document, not from the server.
 */
final class RawNbdClient implements AutoCloseable {
    static final long OPTION_MAGIC = 0x49484156454f5054L;
    static final int ACK = 1;
    private static final long COOKIE = 0x1122334455667788L;

    private final SocketChannel channel;

    RawNbdClient(Path socket) throws IOException {
        channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
    }

    /** Encodes numbers by their type, and a string with its length. */
    static byte[] encode(Object... fields) {
        ByteBuffer out = ByteBuffer.allocate(1024);
        for (Object field : fields) {
            switch (field) {
                case Short value -> out.putShort(value);
                case Integer value -> out.putInt(value);
                case Long value -> out.putLong(value);
                case String text ->
                        out.putInt(text.length()).put(text.getBytes(StandardCharsets.US_ASCII));
                default -> out.put((byte[]) field);
            }
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    RawNbdClient greet(int flags) throws IOException {
        assertArrayEquals(
                encode(0x4e42444d41474943L, OPTION_MAGIC, (short) 3), receive(18).array());
        send(encode(flags));
        return this;
    }

    RawNbdClient go() throws IOException {
        assertEquals(ACK, option(7, "", (short) 0));
        return this;
    }

    /** Returns the type of the last reply. */
    int option(int option, Object... fields) throws IOException {
        byte[] data = encode(fields);
        send(encode(OPTION_MAGIC, option, data.length, data));
        while (true) {
            ByteBuffer header = receive(20);
            assertEquals(0x3e889045565a9L, header.getLong());
            assertEquals(option, header.getInt());
            int type = header.getInt();
            receive(header.getInt());
            if (type <= ACK) {
                return type;
            }
        }
    }

    static byte[] header(int flags, int type, long offset, int length) {
        return encode(0x25609513, (short) flags, (short) type, COOKIE, offset, length);
    }

    /** The payload of a write is all ones. */
    void request(int flags, int type, long offset, int length) throws IOException {
        send(header(flags, type, offset, length));
        if (type == 1) {
            byte[] ones = new byte[length];
            Arrays.fill(ones, (byte) 1);
            send(ones);
        }
    }

    /** Sends a request and returns the error of its simple reply. */
    int call(int flags, int type, long offset, int length) throws IOException {
        request(flags, type, offset, length);
        return simpleReply();
    }

    int simpleReply() throws IOException {
        ByteBuffer reply = receive(16);
        assertEquals(0x67446698, reply.getInt(0));
        assertEquals(COOKIE, reply.getLong(8));
        return reply.getInt(4);
    }

    byte[] structuredReply(int type) throws IOException {
        assertArrayEquals(encode(0x668e33ef, (short) 1, (short) type, COOKIE), receive(16).array());
        return receive(receive(4).getInt()).array();
    }

    void send(byte[] bytes) throws IOException {
        channel.write(ByteBuffer.wrap(bytes));
    }

    ByteBuffer receive(int length) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(length);
        while (bytes.hasRemaining()) {
            if (channel.read(bytes) < 0) {
                throw new EOFException();
            }
        }
        return bytes.flip();
    }

    boolean hasInput() throws IOException {
        channel.configureBlocking(false);
        return channel.read(ByteBuffer.allocate(1)) > 0;
    }

    void assertClosed() {
        assertThrows(IOException.class, () -> receive(1));
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
