package org.keelfs.nbd;

import io.netty.buffer.ByteBuf;
import org.jspecify.annotations.Nullable;

/**
 * The header of a request ("Request message" in the protocol document).
 *
 * @param cookie the number by which the client matches the reply to the request
 * @param offset unsigned
 */
record NbdRequest(int flags, int type, long cookie, long offset, long length) {
    static final int HEADER_BYTES = 28;

    /** The size that the protocol asks every server to accept. */
    static final int PAYLOAD_BYTES_MAX = 32 << 20;

    static final int READ = 0;
    static final int WRITE = 1;
    static final int DISCONNECT = 2;
    static final int FLUSH = 3;
    static final int TRIM = 4;
    static final int WRITE_ZEROES = 6;
    static final int BLOCK_STATUS = 7;

    static final int FLAG_FUA = 1;
    static final int FLAG_NO_HOLE = 1 << 1;
    static final int FLAG_REQ_ONE = 1 << 3;

    private static final int MAGIC = 0x25609513;

    /** Consumes a header. Returns null for garbage, and for a write that is too large to hold. */
    static @Nullable NbdRequest read(ByteBuf in) {
        int magic = in.readInt();
        var request =
                new NbdRequest(
                        in.readUnsignedShort(),
                        in.readUnsignedShort(),
                        in.readLong(),
                        in.readLong(),
                        in.readUnsignedInt());
        boolean isTooLarge = request.type == WRITE && request.length > PAYLOAD_BYTES_MAX;
        return magic != MAGIC || isTooLarge ? null : request;
    }

    boolean has(int flag) {
        return (flags & flag) != 0;
    }

    boolean changesDevice() {
        return type == WRITE || type == TRIM || type == WRITE_ZEROES;
    }

    /** Whether this server knows the command, and the command takes the flags. */
    boolean isKnown() {
        // The protocol allows FUA on every command.
        int others = flags & ~FLAG_FUA;
        return switch (type) {
            case READ, WRITE, FLUSH, TRIM -> others == 0;
            case WRITE_ZEROES -> (others & ~FLAG_NO_HOLE) == 0;
            case BLOCK_STATUS -> (others & ~FLAG_REQ_ONE) == 0;
            default -> false;
        };
    }
}
