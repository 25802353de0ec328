package org.keelfs.fuse.kernel;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Getxattr;
import org.keelfs.fuse.kernel.protocol.FuseStructs.InHeader;
import org.keelfs.fuse.kernel.protocol.FuseStructs.OutHeader;
import org.keelfs.fuse.kernel.protocol.FuseStructs.ReadIn;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One request from the kernel, together with the buffer for its reply. An exchange belongs to the
 * thread that serves the request. A reader thread reuses its exchange for the next request, so a
 * request that moves to a virtual thread gets a copy.
 */
final class Exchange {
    /*
     * A request starts at PAGE - 80, so that the data of a WRITE, which follows both headers, is
     * page-aligned. The body of a reply is page-aligned too. Sectors can then be encrypted and
     * decrypted in place.
     */

    /** Offset of a request: 80 is the size of in_header and write_in. */
    static final int REQUEST_AT = NativeBuffer.PAGE - 80;

    /** Offset of a reply's body. Its header comes immediately before it. */
    static final int BODY_AT = NativeBuffer.PAGE;

    private static final Logger LOG = LoggerFactory.getLogger(Exchange.class);

    private final Device device;
    private final NativeBuffer out;
    private NativeBuffer requestBuffer;
    private ByteBuffer in;
    private int at;
    private int length;
    private int opcode;
    private long unique;
    private long nodeId;
    private long sinceNs;

    /** Creates an exchange for a reader thread. */
    Exchange(Device device, NativeBuffer in, NativeBuffer out) {
        this.device = device;
        this.out = out;
        this.requestBuffer = in;
        this.in = in.bytes();
    }

    private Exchange(Exchange of, NativeBuffer out) {
        this(of.device, of.requestBuffer, out);
        in = of.in;
        sinceNs = of.sinceNs;
        decode(of.at, of.length);
    }

    /** Returns an exchange for this request that uses a different reply buffer. */
    Exchange withReply(NativeBuffer replyBuffer) {
        return new Exchange(this, replyBuffer);
    }

    /** Returns an exchange with a copy of this request's bytes, for use by another thread. */
    Exchange copied() {
        var bytes = new byte[length];
        in.get(at, bytes);
        var copy = new Exchange(this, out);
        copy.in = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
        copy.decode(0, length);
        return copy;
    }

    /**
     * Returns an exchange that takes over this request and its buffer, for use by another thread.
     * This exchange continues with the buffer {@code next}.
     */
    Exchange moved(NativeBuffer next) {
        var moved = new Exchange(this, out);
        requestBuffer = next;
        in = next.bytes();
        return moved;
    }

    /** Reads the next request. Returns its length or a negative errno. */
    int readRequest() {
        int n = device.read(requestBuffer, REQUEST_AT);
        if (n > 0) {
            sinceNs = System.nanoTime();
            decode(REQUEST_AT, n);
        }
        return n;
    }

    private void decode(int requestAt, int requestLength) {
        at = requestAt;
        length = requestLength;
        opcode = in.getInt(at + InHeader.OPCODE);
        unique = in.getLong(at + InHeader.UNIQUE);
        nodeId = in.getLong(at + InHeader.NODEID);
    }

    /** {@link System#nanoTime} when the request was read. */
    long sinceNs() {
        return sinceNs;
    }

    NativeBuffer requestBuffer() {
        return requestBuffer;
    }

    int length() {
        return length;
    }

    int opcode() {
        return opcode;
    }

    long unique() {
        return unique;
    }

    /** The number of the request without FUSE_UNIQUE_RESEND, which is the same for each process. */
    long request() {
        return unique & Long.MAX_VALUE;
    }

    InodeId inode() {
        return new InodeId(nodeId);
    }

    int uid() {
        return in.getInt(at + InHeader.UID);
    }

    int gid() {
        return in.getInt(at + InHeader.GID);
    }

    int pid() {
        return in.getInt(at + InHeader.PID);
    }

    /** Length of the extensions at the end of the request. */
    int extensionBytes() {
        return Short.toUnsignedInt(in.getShort(at + InHeader.TOTAL_EXTLEN)) * 8;
    }

    /** Field of the request's body. */
    int intAt(int offset) {
        return in.getInt(at + InHeader.SIZE + offset);
    }

    long longAt(int offset) {
        return in.getLong(at + InHeader.SIZE + offset);
    }

    /** A view of bytes in the body. */
    ByteBuffer bytesAt(int offset, int count) {
        checkInside(offset, count);
        return in.slice(at + InHeader.SIZE + offset, count);
    }

    /** A copy of bytes of the body. */
    byte[] copyAt(int offset, int count) {
        checkInside(offset, count);
        var bytes = new byte[count];
        in.get(at + InHeader.SIZE + offset, bytes);
        return bytes;
    }

    private void checkInside(int offset, int count) {
        if (count < 0 || offset > bodyLength() - count) {
            throw new IllegalStateException("request ends before the bytes that it announces");
        }
    }

    /** Length of the body without extensions. */
    int bodyLength() {
        return length - InHeader.SIZE - extensionBytes();
    }

    /**
     * A file name that ends with a NUL. The kernel may send longer names than a file system
     * accepts.
     */
    Name nameAt(int offset) {
        byte[] bytes = stringAt(offset);
        if (bytes.length > Name.BYTES_MAX) {
            throw new FsException(Errno.ENAMETOOLONG, "a name has up to 255 bytes");
        }
        return Name.of(bytes);
    }

    /** Bytes up to a NUL. */
    byte[] stringAt(int offset) {
        int end = offset;
        int limit = bodyLength();
        int base = at + InHeader.SIZE;
        while (end < limit && in.get(base + end) != 0) {
            end++;
        }
        return copyAt(offset, end - offset);
    }

    /** The buffer for the reply's body. Use absolute indexes from {@link #BODY_AT}. */
    ByteBuffer reply() {
        return out.bytes();
    }

    /** Returns the maximum size of the reply's body, in bytes. */
    int replyCapacity() {
        return out.capacity() - BODY_AT;
    }

    /** Sends a successful reply. Returns false when the kernel does not wait for it any more. */
    boolean replyOk(int bodyBytes) {
        return send(out, 0, bodyBytes);
    }

    boolean replyError(Errno errno) {
        return send(out, -errno.number(), 0);
    }

    /**
     * Returns an action that replies to the current request with EINTR. Any thread may run it, at
     * any time.
     */
    Runnable abandonment() {
        var copy = new Exchange(this, out);
        return () -> {
            var buffer = new NativeBuffer(BODY_AT);
            boolean _ = copy.send(buffer, -Errno.EINTR.number(), 0);
        };
    }

    private boolean send(NativeBuffer buffer, int error, int bodyBytes) {
        ByteBuffer bytes = buffer.bytes();
        int header = BODY_AT - OutHeader.SIZE;
        int total = OutHeader.SIZE + bodyBytes;
        bytes.putInt(header + OutHeader.LEN, total);
        bytes.putInt(header + OutHeader.ERROR, error);
        bytes.putLong(header + OutHeader.UNIQUE, unique);
        int result = device.write(buffer, header, total);
        if (result == 0) {
            return true;
        }
        if (result != -Errno.ENOENT.number() && result != -Errno.ENODEV.number()) {
            LOG.error("the kernel refused the reply to {} with errno {}", this, -result);
            if (error == 0) {
                send(buffer, -Errno.EIO.number(), 0);
            }
        }
        return false;
    }

    /** Bytes that the request allows for a reply of variable length, else 0. */
    int askedBytes() {
        return switch (opcode) {
            case Opcode.READ, Opcode.READDIR, Opcode.READDIRPLUS -> intAt(ReadIn.BYTES);
            case Opcode.GETXATTR, Opcode.LISTXATTR -> intAt(Getxattr.BYTES);
            default -> 0;
        };
    }

    /** For messages: operation, inode and caller. */
    @Override
    public String toString() {
        return "%s of i%s by process %d (request %d)"
                .formatted(Opcode.name(opcode), Long.toUnsignedString(nodeId), pid(), unique);
    }
}
