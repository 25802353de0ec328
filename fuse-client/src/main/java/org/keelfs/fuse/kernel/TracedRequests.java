package org.keelfs.fuse.kernel;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.CallTrace;
import org.keelfs.base.Errno;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.fuse.kernel.protocol.FuseStructs.CreateIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.Getxattr;
import org.keelfs.fuse.kernel.protocol.FuseStructs.LinkIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.MkdirIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.MknodIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.ReadIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.RenameIn;
import org.keelfs.fuse.kernel.protocol.FuseStructs.WriteIn;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.keelfs.model.Name;

/** Describes the requests of the kernel for {@code keelfs trace}. Stateless. */
final class TracedRequests {
    private TracedRequests() {}

    /** Records a request just before its reply, unless the request reads the trace itself. */
    static void add(Exchange x, @Nullable Errno errno) {
        String detail = detail(x);
        if (x.opcode() != Opcode.GETXATTR || !detail.startsWith(MountInspector.TRACE)) {
            CallTrace.PROCESS.add(
                    x.sinceNs(),
                    "fuse",
                    Opcode.name(x.opcode()),
                    x.pid(),
                    Long.toUnsignedString(x.inode().value())
                            + (detail.isEmpty() ? "" : " " + detail),
                    errno == null ? "ok" : errno.name());
        }
    }

    private static String detail(Exchange x) {
        return switch (x.opcode()) {
            case Opcode.LOOKUP, Opcode.UNLINK, Opcode.RMDIR, Opcode.SYMLINK -> name(x, 0);
            case Opcode.CREATE -> name(x, CreateIn.SIZE);
            case Opcode.MKDIR -> name(x, MkdirIn.SIZE);
            case Opcode.MKNOD -> name(x, MknodIn.SIZE);
            case Opcode.LINK -> name(x, LinkIn.SIZE);
            case Opcode.RENAME -> name(x, RenameIn.SIZE);
            case Opcode.RENAME2 -> name(x, RenameIn.SIZE_2);
            case Opcode.GETXATTR -> name(x, Getxattr.SIZE);
            case Opcode.READ -> x.longAt(ReadIn.OFFSET) + "+" + x.intAt(ReadIn.BYTES);
            case Opcode.WRITE -> x.longAt(WriteIn.OFFSET) + "+" + x.intAt(WriteIn.BYTES);
            default -> "";
        };
    }

    private static String name(Exchange x, int offset) {
        byte[] bytes = x.stringAt(offset);
        return new String(bytes, 0, Math.min(bytes.length, Name.BYTES_MAX), StandardCharsets.UTF_8);
    }
}
