package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.quic.QuicTokenHandler;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.function.LongSupplier;
import javax.crypto.KeyGenerator;
import javax.crypto.Mac;

/**
 * Address validation (RFC 9000, 8.1.2). The server keeps no state for a client until the client has
 * returned a token from its address. Confined to the event loop.
 *
 * <p>A token has three parts: its time, an HMAC, and the client's first connection id.
 */
final class RetryTokens implements QuicTokenHandler {
    /** Twice the time that a client waits for a handshake. */
    static final long VALID_NS = 10_000_000_000L;

    private static final String ALGORITHM = "HmacSHA256";
    private static final int MAC_BYTES = 32;
    private static final int ID_OFFSET = Long.BYTES + MAC_BYTES;
    private static final int ID_BYTES_MAX = 20;

    private final LongSupplier clockNs;
    private final long beganNs;
    private final Mac mac;

    RetryTokens(LongSupplier clockNs) {
        this.clockNs = clockNs;
        this.beganNs = clockNs.getAsLong();
        try {
            this.mac = Mac.getInstance(ALGORITHM);
            mac.init(KeyGenerator.getInstance(ALGORITHM).generateKey());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("each JDK has " + ALGORITHM, e);
        }
    }

    @Override
    public boolean writeToken(ByteBuf out, ByteBuf connectionId, InetSocketAddress address) {
        long timeNs = clockNs.getAsLong() - beganNs;
        byte[] id = ByteBufUtil.getBytes(connectionId);
        out.writeLong(timeNs).writeBytes(sign(timeNs, address, id)).writeBytes(id);
        return true;
    }

    /** Returns the offset of the connection id, or -1 for a bad token. */
    @Override
    public int validateToken(ByteBuf token, InetSocketAddress address) {
        int idBytes = token.readableBytes() - ID_OFFSET;
        if (idBytes < 0 || idBytes > ID_BYTES_MAX) {
            return -1;
        }
        int start = token.readerIndex();
        long timeNs = token.getLong(start);
        byte[] shown = ByteBufUtil.getBytes(token, start + Long.BYTES, MAC_BYTES);
        byte[] id = ByteBufUtil.getBytes(token, start + ID_OFFSET, idBytes);
        boolean fresh = clockNs.getAsLong() - beganNs - timeNs <= VALID_NS;
        return fresh && MessageDigest.isEqual(shown, sign(timeNs, address, id)) ? ID_OFFSET : -1;
    }

    @Override
    public int maxTokenLength() {
        return ID_OFFSET + ID_BYTES_MAX;
    }

    private byte[] sign(long timeNs, InetSocketAddress address, byte[] id) {
        byte[] host = address.getAddress().getAddress();
        mac.update(
                ByteBuffer.allocate(Long.BYTES + 2 * Integer.BYTES)
                        .putLong(timeNs)
                        .putInt(address.getPort())
                        .putInt(host.length)
                        .flip());
        mac.update(host);
        return mac.doFinal(id);
    }
}
