package org.keelfs.nbd;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.BlockDevice;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates requests, calls the device and encodes the replies, using the options that one
 * handshake negotiated ("Transmission" in the protocol document). Thread-safe.
 *
 * @param size the size of the device that was reported to the client
 */
record NbdTransmission(
        NbdExport export, long size, boolean isStructured, boolean hasAllocationContext) {
    private static final Logger LOG = LoggerFactory.getLogger(NbdTransmission.class);

    private static final int SIMPLE_MAGIC = 0x67446698;
    private static final int STRUCTURED_MAGIC = 0x668e33ef;
    private static final int FLAG_DONE = 1;
    private static final int TYPE_OFFSET_DATA = 1;
    private static final int TYPE_BLOCK_STATUS = 5;
    private static final int TYPE_ERROR = 0x8001;
    private static final int STATE_HOLE_AND_ZERO = 3;

    /** Buffer space for a reply, excluding its data or extents. */
    private static final int REPLY_BYTES = 28;

    private static final int EXTENT_BYTES = 8;

    /** Bounds a reply. The client asks again for the rest. */
    private static final int EXTENTS_MAX = 4096;

    /** Zeros are written in pieces of one frame. */
    private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(1 << 20).asReadOnlyBuffer();

    /** Size of the buffer that holds first the payload of a request, and then its reply. */
    static int bufferBytes(NbdRequest request) {
        return REPLY_BYTES
                + switch (request.type()) {
                    case NbdRequest.READ, NbdRequest.WRITE ->
                            request.length() > NbdRequest.PAYLOAD_BYTES_MAX
                                    ? 0
                                    : (int) request.length();
                    case NbdRequest.BLOCK_STATUS -> EXTENTS_MAX * EXTENT_BYTES;
                    default -> 0;
                };
    }

    /**
     * Executes a request, and replaces its payload in the buffer with the reply. May block.
     *
     * @param earlier the calls of closed connections, which must finish first so that a killed
     *     client's write cannot overwrite one from its successor
     */
    void answer(NbdRequest request, ByteBuf buffer, Future<?> earlier) {
        Errno refusal = refusal(request);
        if (refusal != null) {
            fail(request, refusal, buffer);
            return;
        }
        try {
            var _ = earlier.get();
            run(request, buffer);
        } catch (InterruptedException _) {
            fail(request, Errno.EIO, buffer);
        } catch (FsException e) {
            if (e.errno() != Errno.EINTR) {
                LOG.warn("{} failed: {}", request, e.getMessage());
            }
            fail(request, toNbd(e.errno()), buffer);
        } catch (ExecutionException | RuntimeException e) {
            LOG.error("{} failed", request, e);
            fail(request, Errno.EIO, buffer);
        }
    }

    /** The error for a request that must not reach the device ("Error values"). */
    private @Nullable Errno refusal(NbdRequest request) {
        int type = request.type();
        long offset = request.offset();
        long length = request.length();
        if (!request.isKnown() || (type == NbdRequest.BLOCK_STATUS && !hasAllocationContext)) {
            return Errno.EINVAL;
        }
        if (type == NbdRequest.FLUSH) {
            return offset == 0 && length == 0 ? null : Errno.EINVAL;
        }
        if (request.changesDevice() && export.isReadOnly()) {
            return Errno.EPERM;
        }
        if (offset < 0 || length > size - offset) {
            boolean writes = type == NbdRequest.WRITE || type == NbdRequest.WRITE_ZEROES;
            return writes ? Errno.ENOSPC : Errno.EINVAL;
        }
        int unit = export.device().blockBytesMin();
        boolean isAligned = offset % unit == 0 && length % unit == 0;
        boolean isTooLarge = type == NbdRequest.READ && length > NbdRequest.PAYLOAD_BYTES_MAX;
        return length == 0 || !isAligned || isTooLarge ? Errno.EINVAL : null;
    }

    private void run(NbdRequest request, ByteBuf buffer) {
        BlockDevice device = export.device();
        switch (request.type()) {
            case NbdRequest.READ -> read(request, buffer);
            case NbdRequest.BLOCK_STATUS -> blockStatus(request, buffer);
            default -> {
                if (request.type() == NbdRequest.WRITE) {
                    device.write(request.offset(), buffer.nioBuffer());
                } else if (request.has(NbdRequest.FLAG_NO_HOLE)) {
                    writeZeros(request.offset(), request.length());
                } else if (request.changesDevice()) {
                    device.trim(request.offset(), request.length());
                }
                if (request.type() == NbdRequest.FLUSH || request.has(NbdRequest.FLAG_FUA)) {
                    device.flush();
                }
                simpleHeader(request, 0, buffer);
            }
        }
    }

    private void read(NbdRequest request, ByteBuf buffer) {
        int length = (int) request.length();
        if (isStructured) {
            structuredHeader(request, TYPE_OFFSET_DATA, Long.BYTES + length, buffer);
            buffer.writeLong(request.offset());
        } else {
            simpleHeader(request, 0, buffer);
        }
        export.device().read(request.offset(), buffer.nioBuffer(buffer.writerIndex(), length));
        buffer.writerIndex(buffer.writerIndex() + length);
    }

    private void writeZeros(long offset, long length) {
        for (long done = 0; done < length; done += ZEROS.capacity()) {
            // A device notices an interrupt only when it waits.
            FsException.require(
                    !Thread.currentThread().isInterrupted(), Errno.EINTR, "interrupted");
            int piece = (int) Math.min(length - done, ZEROS.capacity());
            export.device().write(offset + done, ZEROS.slice(0, piece));
        }
    }

    private void blockStatus(NbdRequest request, ByteBuf buffer) {
        List<BlockDevice.Extent> extents =
                export.device().extents(request.offset(), request.length());
        int count =
                Math.min(extents.size(), request.has(NbdRequest.FLAG_REQ_ONE) ? 1 : EXTENTS_MAX);
        structuredHeader(request, TYPE_BLOCK_STATUS, Integer.BYTES + count * EXTENT_BYTES, buffer);
        buffer.writeInt(NbdHandshake.ALLOCATION_CONTEXT);
        for (BlockDevice.Extent extent : extents.subList(0, count)) {
            buffer.writeInt((int) extent.length())
                    .writeInt(extent.isHole() ? STATE_HOLE_AND_ZERO : 0);
        }
    }

    private void fail(NbdRequest request, Errno error, ByteBuf buffer) {
        if (isStructured) {
            structuredHeader(request, TYPE_ERROR, Integer.BYTES + Short.BYTES, buffer);
            buffer.writeInt(error.number()).writeShort(0); // The message is empty.
        } else {
            simpleHeader(request, error.number(), buffer);
        }
    }

    /** NBD has only a few errors. Their numbers are those of Linux. */
    private static Errno toNbd(Errno errno) {
        return switch (errno) {
            case EPERM, EACCES, EROFS -> Errno.EPERM;
            case ENOSPC, EDQUOT, EFBIG -> Errno.ENOSPC;
            case EINVAL, ENOMEM -> errno;
            default -> Errno.EIO;
        };
    }

    private static void simpleHeader(NbdRequest request, int error, ByteBuf buffer) {
        buffer.clear().writeInt(SIMPLE_MAGIC).writeInt(error).writeLong(request.cookie());
    }

    /**
     * Writes the header of a structured reply. This server always sends such a reply as a single
     * NBD chunk.
     */
    private static void structuredHeader(NbdRequest request, int type, int length, ByteBuf buffer) {
        buffer.clear().writeInt(STRUCTURED_MAGIC).writeShort(FLAG_DONE).writeShort(type);
        buffer.writeLong(request.cookie()).writeInt(length);
    }
}
