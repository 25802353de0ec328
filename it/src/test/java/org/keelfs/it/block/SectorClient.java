package org.keelfs.it.block;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** An NBD client for one sector at a time, with simple replies. Used by one thread. */
final class SectorClient implements AutoCloseable {
    private static final int GREETING_BYTES = 18;
    private static final int FIXED_NEWSTYLE_AND_NO_ZEROES = 3;
    private static final long OPTION_MAGIC = 0x49484156454F5054L;
    private static final int EXPORT_NAME = 1;
    private static final int EXPORT_BYTES = 10;
    private static final int REQUEST_MAGIC = 0x25609513;
    private static final int REQUEST_BYTES = 28;
    private static final int REPLY_BYTES = 16;
    private static final int READ = 0;
    private static final int WRITE = 1;

    private final SocketChannel channel;

    SectorClient(Path socket) throws IOException {
        this.channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
        var _ = receive(GREETING_BYTES);
        send(
                ByteBuffer.allocate(20)
                        .putInt(FIXED_NEWSTYLE_AND_NO_ZEROES)
                        .putLong(OPTION_MAGIC)
                        .putInt(EXPORT_NAME)
                        .putInt(0)
                        .flip());
        var _ = receive(EXPORT_BYTES);
    }

    long read(long sector) throws IOException {
        request(READ, sector);
        requireSuccess();
        return BlockHost.valueOf(receive(BlockHost.SECTOR));
    }

    void write(long sector, long value) throws IOException {
        request(WRITE, sector);
        send(BlockHost.filled(value));
        requireSuccess();
    }

    private void request(int type, long sector) throws IOException {
        send(
                ByteBuffer.allocate(REQUEST_BYTES)
                        .putInt(REQUEST_MAGIC)
                        .putInt(type)
                        .putLong(0)
                        .putLong(sector * BlockHost.SECTOR)
                        .putInt(BlockHost.SECTOR)
                        .flip());
    }

    private void requireSuccess() throws IOException {
        assertEquals(0, receive(REPLY_BYTES).getInt(Integer.BYTES), "the error of a reply");
    }

    private void send(ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    private ByteBuffer receive(int length) throws IOException {
        var bytes = ByteBuffer.allocate(length);
        while (bytes.hasRemaining()) {
            if (channel.read(bytes) < 0) {
                throw new EOFException("the server has closed the connection");
            }
        }
        return bytes;
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
