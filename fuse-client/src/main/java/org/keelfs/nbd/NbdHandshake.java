package org.keelfs.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;

/**
 * The fixed newstyle negotiation of one connection ("Handshake" in the protocol document). Confined
 * to the event loop.
 */
final class NbdHandshake {
    /** What follows the bytes that were read so far. */
    enum Phase {
        CLIENT_FLAGS,
        OPTIONS,
        TRANSMISSION,
        CLOSE
    }

    /** The number that this server gives to its only metadata context. */
    static final int ALLOCATION_CONTEXT = 1;

    private static final String ALLOCATION = "base:allocation";

    private static final long SERVER_MAGIC = 0x4e42444d41474943L;
    private static final long OPTION_MAGIC = 0x49484156454f5054L;
    private static final long REPLY_MAGIC = 0x3e889045565a9L;

    private static final int FLAG_FIXED_NEWSTYLE = 1;
    private static final int FLAG_NO_ZEROES = 1 << 1;

    private static final int FLAG_HAS_FLAGS = 1;
    private static final int FLAG_READ_ONLY = 1 << 1;
    private static final int FLAG_SEND_FLUSH = 1 << 2;
    private static final int FLAG_SEND_FUA = 1 << 3;
    private static final int FLAG_SEND_TRIM = 1 << 5;
    private static final int FLAG_SEND_WRITE_ZEROES = 1 << 6;
    private static final int FLAG_CAN_MULTI_CONN = 1 << 8;

    private static final int OPT_EXPORT_NAME = 1;
    private static final int OPT_ABORT = 2;
    private static final int OPT_LIST = 3;
    private static final int OPT_INFO = 6;
    private static final int OPT_GO = 7;
    private static final int OPT_STRUCTURED_REPLY = 8;
    private static final int OPT_LIST_META_CONTEXT = 9;
    private static final int OPT_SET_META_CONTEXT = 10;

    private static final int REP_ACK = 1;
    private static final int REP_SERVER = 2;
    private static final int REP_INFO = 3;
    private static final int REP_META_CONTEXT = 4;
    private static final int REP_ERR_UNSUP = 0x80000001;
    private static final int REP_ERR_INVALID = 0x80000003;
    private static final int REP_ERR_UNKNOWN = 0x80000006;

    private static final int INFO_EXPORT = 0;
    private static final int INFO_BLOCK_SIZE = 3;

    private static final int OPTION_HEADER_BYTES = 16;
    private static final int PADDING_BYTES = 124;

    /** One sector. A smaller write has to read its sector first. */
    private static final int BLOCK_BYTES_PREFERRED = 4096;

    /** Size limit of an option, enough for several strings of the maximum length of 4,096 bytes. */
    private static final int OPTION_BYTES_MAX = 32 << 10;

    /** Clients send about ten options. The limit bounds the replies that a client leaves unread. */
    private static final int OPTIONS_MAX = 256;

    private final NbdExport export;
    private final long size;
    private Phase phase = Phase.CLIENT_FLAGS;
    private int optionCount;
    private boolean wantsPadding;
    private boolean isStructured;
    private boolean hasAllocationContext;

    NbdHandshake(NbdExport export, long size) {
        this.export = export;
        this.size = size;
    }

    static ByteBuf greeting() {
        return Unpooled.buffer()
                .writeLong(SERVER_MAGIC)
                .writeLong(OPTION_MAGIC)
                .writeShort(FLAG_FIXED_NEWSTYLE | FLAG_NO_ZEROES);
    }

    /** The result of the negotiation. */
    NbdTransmission transmission() {
        return new NbdTransmission(export, size, isStructured, hasAllocationContext);
    }

    /** Consumes all complete messages of the handshake, and appends their replies. */
    Phase read(ByteBuf in, ByteBuf out) {
        if (phase == Phase.CLIENT_FLAGS && in.isReadable(Integer.BYTES)) {
            int flags = in.readInt();
            wantsPadding = (flags & FLAG_NO_ZEROES) == 0;
            phase = (flags & ~FLAG_NO_ZEROES) == FLAG_FIXED_NEWSTYLE ? Phase.OPTIONS : Phase.CLOSE;
        }
        while (phase == Phase.OPTIONS && in.isReadable(OPTION_HEADER_BYTES)) {
            int start = in.readerIndex();
            long magic = in.readLong();
            int option = in.readInt();
            long length = in.readUnsignedInt();
            if (magic != OPTION_MAGIC || length > OPTION_BYTES_MAX || optionCount == OPTIONS_MAX) {
                phase = Phase.CLOSE;
            } else if (in.readableBytes() >= length) {
                optionCount++;
                answer(option, in.readSlice((int) length), out);
            } else {
                in.readerIndex(start);
                break;
            }
        }
        return phase;
    }

    private void answer(int option, ByteBuf data, ByteBuf out) {
        if (option == OPT_EXPORT_NAME) {
            exportName(data, out);
            return;
        }
        int last;
        try {
            last =
                    switch (option) {
                        case OPT_ABORT -> {
                            phase = Phase.CLOSE;
                            yield REP_ACK;
                        }
                        case OPT_LIST -> data.isReadable() ? REP_ERR_INVALID : list(out);
                        case OPT_INFO, OPT_GO -> describe(option, data, out);
                        case OPT_STRUCTURED_REPLY -> {
                            isStructured |= !data.isReadable();
                            yield data.isReadable() ? REP_ERR_INVALID : REP_ACK;
                        }
                        case OPT_LIST_META_CONTEXT, OPT_SET_META_CONTEXT ->
                                contexts(option, data, out);
                        default -> REP_ERR_UNSUP;
                    };
        } catch (IndexOutOfBoundsException _) {
            // A field reaches beyond the end of the option.
            last = REP_ERR_INVALID;
        }
        reply(out, option, last, Unpooled.EMPTY_BUFFER);
    }

    /**
     * Handles the old EXPORT_NAME option, which has no error reply, so an unknown name closes the
     * connection.
     */
    private void exportName(ByteBuf data, ByteBuf out) {
        if (isExported(data.toString(StandardCharsets.UTF_8))) {
            out.writeLong(size)
                    .writeShort(transmissionFlags())
                    .writeZero(wantsPadding ? PADDING_BYTES : 0);
            phase = Phase.TRANSMISSION;
        } else {
            phase = Phase.CLOSE;
        }
    }

    private int list(ByteBuf out) {
        byte[] name = export.name().getBytes(StandardCharsets.UTF_8);
        reply(out, OPT_LIST, REP_SERVER, Unpooled.buffer().writeInt(name.length).writeBytes(name));
        return REP_ACK;
    }

    /** Sends the block sizes also to a client that does not ask, as the protocol allows. */
    private int describe(int option, ByteBuf data, ByteBuf out) {
        String name = readString(data);
        int requestCount = data.readUnsignedShort();
        if (data.readableBytes() != requestCount * Short.BYTES) {
            return REP_ERR_INVALID;
        }
        if (!isExported(name)) {
            return REP_ERR_UNKNOWN;
        }
        ByteBuf facts = Unpooled.buffer().writeShort(INFO_EXPORT);
        reply(out, option, REP_INFO, facts.writeLong(size).writeShort(transmissionFlags()));
        ByteBuf sizes = Unpooled.buffer().writeShort(INFO_BLOCK_SIZE);
        sizes.writeInt(export.device().blockBytesMin()).writeInt(BLOCK_BYTES_PREFERRED);
        reply(out, option, REP_INFO, sizes.writeInt(NbdRequest.PAYLOAD_BYTES_MAX));
        if (option == OPT_GO) {
            phase = Phase.TRANSMISSION;
        }
        return REP_ACK;
    }

    private int contexts(int option, ByteBuf data, ByteBuf out) {
        boolean selects = option == OPT_SET_META_CONTEXT;
        // A selection replaces the former one, even if it fails.
        hasAllocationContext &= !selects;
        String name = readString(data);
        long queryCount = data.readUnsignedInt();
        boolean matches = queryCount == 0 && !selects;
        for (long i = 0; i < queryCount; i++) {
            String query = readString(data);
            matches |= query.equals(ALLOCATION) || (query.equals("base:") && !selects);
        }
        if (data.isReadable() || (selects && !isStructured)) {
            return REP_ERR_INVALID;
        }
        if (!isExported(name)) {
            return REP_ERR_UNKNOWN;
        }
        if (matches) {
            hasAllocationContext |= selects;
            ByteBuf context = Unpooled.buffer().writeInt(selects ? ALLOCATION_CONTEXT : 0);
            context.writeBytes(ALLOCATION.getBytes(StandardCharsets.UTF_8));
            reply(out, option, REP_META_CONTEXT, context);
        }
        return REP_ACK;
    }

    private boolean isExported(String name) {
        return name.isEmpty() || name.equals(export.name());
    }

    /** Several connections are safe, because a flush covers the writes of all threads. */
    private int transmissionFlags() {
        int writing = FLAG_SEND_FUA | FLAG_SEND_TRIM | FLAG_SEND_WRITE_ZEROES;
        return FLAG_HAS_FLAGS
                | FLAG_SEND_FLUSH
                | FLAG_CAN_MULTI_CONN
                | (export.isReadOnly() ? FLAG_READ_ONLY : writing);
    }

    private static String readString(ByteBuf data) {
        int length = (int) Math.min(data.readUnsignedInt(), Integer.MAX_VALUE);
        return data.readSlice(length).toString(StandardCharsets.UTF_8);
    }

    private static void reply(ByteBuf out, int option, int type, ByteBuf data) {
        out.writeLong(REPLY_MAGIC).writeInt(option).writeInt(type).writeInt(data.readableBytes());
        out.writeBytes(data);
        data.release();
    }
}
