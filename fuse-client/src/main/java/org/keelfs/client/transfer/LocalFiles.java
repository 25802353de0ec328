package org.keelfs.client.transfer;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;
import org.keelfs.namespace.Xattrs;

/**
 * System calls on the local files of this host, made directly because the JDK has no API for holes,
 * ACLs or names that are not UTF-8. Each call addresses a file relative to its open directory, so
 * that nobody can insert a symbolic link into the path between calls. Names are strings with one
 * char per byte. Thread-safe.
 */
@SuppressWarnings("restricted")
final class LocalFiles {
    /** AT_FDCWD of fcntl.h. */
    static final int WORKING_DIRECTORY = -100;

    private static final int O_NONBLOCK = 0x800;
    private static final int AT_SYMLINK_NOFOLLOW = 0x100;
    private static final int AT_EMPTY_PATH = 0x1000;
    private static final int STATX_BASIC_STATS = 0x7ff;
    private static final long FS_IOC_GETFLAGS = 0x80086601L;
    private static final int STATX_BYTES = 256;
    private static final int LISTING_BYTES = 32 << 10;
    private static final int TARGET_BYTES_MAX = 4096;

    /** All functions here take at most five integers or addresses, so one handle calls them all. */
    private static final MethodHandle CALL =
            Linker.nativeLinker()
                    .downcallHandle(
                            FunctionDescriptor.of(
                                    ValueLayout.JAVA_LONG,
                                    Collections.nCopies(5, ValueLayout.JAVA_LONG)
                                            .toArray(MemoryLayout[]::new)),
                            Linker.Option.captureCallState("errno"));

    private enum CFunction {
        OPENAT(true),
        CLOSE(true),
        STATX(true),
        GETDENTS64(false),
        READLINKAT(false),
        PREAD(false),
        LSEEK(false),
        IOCTL(true),
        LLISTXATTR(false),
        LGETXATTR(false),
        LSETXATTR(true),
        LREMOVEXATTR(true),
        GETPWNAM(false),
        GETGRNAM(false),
        STRERROR(false);

        private final boolean returnsInt;
        private final long address =
                Linker.nativeLinker()
                        .defaultLookup()
                        .findOrThrow(name().toLowerCase(Locale.ROOT))
                        .address();

        CFunction(boolean returnsInt) {
            this.returnsInt = returnsInt;
        }
    }

    /** A failed system call. */
    static final class LocalException extends IOException {
        private static final long serialVersionUID = 1L;

        LocalException(String message) {
            super(message);
        }
    }

    /** The identity of an inode on this host. */
    record LocalId(long device, long inode) {}

    /** The result of statx(2). */
    record LocalStat(
            LocalId id,
            FileType type,
            TreeEntry.Stat stat,
            int linkCount,
            long size,
            boolean hasHoles,
            int rdev) {}

    private LocalFiles() {}

    /** Returns the result, or the negative errno. */
    private static long call(Arena arena, CFunction function, long... arguments) {
        long[] a = Arrays.copyOf(arguments, 5);
        MemorySegment state = arena.allocate(Linker.Option.captureStateLayout());
        long result;
        try {
            result =
                    (long)
                            CALL.invokeExact(
                                    MemorySegment.ofAddress(function.address),
                                    state,
                                    a[0],
                                    a[1],
                                    a[2],
                                    a[3],
                                    a[4]);
        } catch (Throwable e) {
            throw new IllegalStateException(function + " cannot be called", e);
        }
        long value = function.returnsInt ? (int) result : result;
        return value == -1 ? -state.get(ValueLayout.JAVA_INT, 0) : value;
    }

    private static long checked(long result) throws LocalException {
        if (result < 0) {
            throw new LocalException(describe((int) -result));
        }
        return result;
    }

    private static long text(Arena arena, String raw) {
        return arena.allocateFrom(raw, StandardCharsets.ISO_8859_1).address();
    }

    /** Returns the strerror(3) message in lower case. */
    static String describe(int errno) {
        try (Arena arena = Arena.ofConfined()) {
            return MemorySegment.ofAddress(call(arena, CFunction.STRERROR, errno))
                    .reinterpret(Integer.MAX_VALUE)
                    .getString(0)
                    .toLowerCase(Locale.ROOT);
        }
    }

    /**
     * Opens a file or a directory for reading. Never follows a symbolic link in the last path
     * component, and never blocks on a FIFO.
     */
    static int open(int directory, String name) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            return (int)
                    checked(
                            call(
                                    arena,
                                    CFunction.OPENAT,
                                    directory,
                                    text(arena, name),
                                    OpenFlags.NO_FOLLOW | O_NONBLOCK));
        }
    }

    static void close(int file) {
        try (Arena arena = Arena.ofConfined()) {
            long _ = call(arena, CFunction.CLOSE, file);
        }
    }

    /**
     * @param name if empty, the open file descriptor itself is examined
     */
    static LocalStat stat(int directory, String name) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment answer = arena.allocate(STATX_BYTES);
            checked(
                    call(
                            arena,
                            CFunction.STATX,
                            directory,
                            text(arena, name),
                            AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH,
                            STATX_BASIC_STATS,
                            answer.address()));
            // The offsets of struct statx in linux/stat.h.
            ByteBuffer x = answer.asByteBuffer().order(ByteOrder.nativeOrder());
            int mode = x.getShort(28) & 0xffff;
            long size = x.getLong(40);
            var stat =
                    new TreeEntry.Stat(
                            mode & 07777,
                            x.getInt(20),
                            x.getInt(24),
                            AttributeChange.timeNs(x.getLong(112), x.getInt(120)),
                            AttributeChange.timeNs(x.getLong(64), x.getInt(72)),
                            0);
            return new LocalStat(
                    new LocalId(x.getLong(136), x.getLong(32)),
                    FileType.ofMode(mode),
                    stat,
                    x.getInt(16),
                    size,
                    x.getLong(48) * 512 < size,
                    TreeEntry.rdev(x.getInt(128), x.getInt(132)));
        }
    }

    /**
     * Returns the next entries of an open directory, including "." and "..". The list is empty at
     * the end of the directory.
     */
    static List<String> nextNames(int directory) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment page = arena.allocate(LISTING_BYTES, Long.BYTES);
            long end =
                    checked(
                            call(
                                    arena,
                                    CFunction.GETDENTS64,
                                    directory,
                                    page.address(),
                                    LISTING_BYTES));
            var names = new ArrayList<String>();
            // struct linux_dirent64 has its length at 16, and its name at 19.
            for (long at = 0; at < end; at += page.get(ValueLayout.JAVA_SHORT, at + 16)) {
                names.add(page.getString(at + 19, StandardCharsets.ISO_8859_1));
            }
            return names;
        }
    }

    /** Returns the {@link FileFlags} of an open file, or 0 if its file system has none. */
    static int flags(int file) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment flags = arena.allocate(ValueLayout.JAVA_LONG);
            long result = call(arena, CFunction.IOCTL, file, FS_IOC_GETFLAGS, flags.address());
            return result < 0 ? 0 : flags.get(ValueLayout.JAVA_INT, 0) & FileFlags.KNOWN;
        }
    }

    static String readLink(int directory, String name) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment target = arena.allocate(TARGET_BYTES_MAX + 1);
            checked(
                    call(
                            arena,
                            CFunction.READLINKAT,
                            directory,
                            text(arena, name),
                            target.address(),
                            TARGET_BYTES_MAX));
            return target.getString(0, StandardCharsets.ISO_8859_1);
        }
    }

    static SortedMap<Name, byte[]> xattrs(int directory, String name) throws LocalException {
        var xattrs = new TreeMap<Name, byte[]>();
        try (Arena arena = Arena.ofConfined()) {
            long path = text(arena, "/proc/self/fd/" + directory + "/" + name);
            long bytes = call(arena, CFunction.LLISTXATTR, path);
            if (bytes == -Errno.EOPNOTSUPP.number() || checked(bytes) == 0) {
                return xattrs;
            }
            // Linux has the same limit for the list and for a value.
            MemorySegment answer = arena.allocate(Xattrs.VALUE_BYTES_MAX);
            bytes =
                    checked(
                            call(
                                    arena,
                                    CFunction.LLISTXATTR,
                                    path,
                                    answer.address(),
                                    answer.byteSize()));
            for (String key :
                    EntryPath.raw(answer.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE))
                            .split("\0", -1)) {
                if (!key.isEmpty()) {
                    long length =
                            checked(
                                    call(
                                            arena,
                                            CFunction.LGETXATTR,
                                            path,
                                            text(arena, key),
                                            answer.address(),
                                            answer.byteSize()));
                    xattrs.put(
                            Name.of(EntryPath.bytes(key)),
                            answer.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE));
                }
            }
            return xattrs;
        }
    }

    /** Returns null if the file has no such xattr. */
    static byte @Nullable [] getXattr(String path, String key) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(Xattrs.VALUE_BYTES_MAX);
            long length =
                    call(
                            arena,
                            CFunction.LGETXATTR,
                            text(arena, path),
                            text(arena, key),
                            value.address(),
                            value.byteSize());
            return length == -Errno.ENODATA.number() || length == -Errno.EOPNOTSUPP.number()
                    ? null
                    : value.asSlice(0, checked(length)).toArray(ValueLayout.JAVA_BYTE);
        }
    }

    /** Sets an xattr, or removes it if the value is null. */
    static void setXattr(String path, String key, byte @Nullable [] value) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            long file = text(arena, path);
            long name = text(arena, key);
            checked(
                    value == null
                            ? call(arena, CFunction.LREMOVEXATTR, file, name)
                            : call(
                                    arena,
                                    CFunction.LSETXATTR,
                                    file,
                                    name,
                                    arena.allocateFrom(ValueLayout.JAVA_BYTE, value).address(),
                                    value.length));
        }
    }

    /** Copies an open file without its holes. */
    static void copy(int file, LocalStat stat, TreeSource.ByteSink sink) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment block =
                    arena.allocate(Math.min(stat.size(), TreeSource.DataRange.BLOCK_BYTES));
            long at = seek(file, stat, 0, OpenFlags.SEEK_DATA);
            while (at < stat.size()) {
                long end = seek(file, stat, at, OpenFlags.SEEK_HOLE);
                while (at < end) {
                    long count =
                            read(file, block.asSlice(0, Math.min(block.byteSize(), end - at)), at);
                    sink.accept(at, block.asSlice(0, count).asByteBuffer());
                    at += count;
                }
                at = seek(file, stat, at, OpenFlags.SEEK_DATA);
            }
        }
    }

    private static long read(int file, MemorySegment into, long offset) throws LocalException {
        try (Arena arena = Arena.ofConfined()) {
            long count =
                    checked(
                            call(
                                    arena,
                                    CFunction.PREAD,
                                    file,
                                    into.address(),
                                    into.byteSize(),
                                    offset));
            if (count == 0) {
                throw new LocalException("the file became shorter while it was read");
            }
            return count;
        }
    }

    /** Finds the next data or hole, and returns the file size if there is none. */
    private static long seek(int file, LocalStat stat, long from, int whence)
            throws LocalException {
        if (!stat.hasHoles()) {
            return whence == OpenFlags.SEEK_DATA ? from : stat.size();
        }
        try (Arena arena = Arena.ofConfined()) {
            long found = call(arena, CFunction.LSEEK, file, from, whence);
            return found == -Errno.ENXIO.number()
                    ? stat.size()
                    : Math.min(checked(found), stat.size());
        }
    }

    /**
     * Looks up the id of a user or a group on this host. Synchronized because the C library returns
     * the results in a single static buffer.
     */
    static synchronized int idOf(String name, boolean isGroup) {
        try (Arena arena = Arena.ofConfined()) {
            long found =
                    call(
                            arena,
                            isGroup ? CFunction.GETGRNAM : CFunction.GETPWNAM,
                            text(arena, name));
            FsException.require(
                    found != 0,
                    Errno.EINVAL,
                    "an ACL names '" + EntryPath.shown(name) + "', which this host does not know");
            // In struct passwd and in struct group, the id follows two pointers.
            return MemorySegment.ofAddress(found)
                    .reinterpret(2 * Long.BYTES + Integer.BYTES)
                    .get(ValueLayout.JAVA_INT, 2 * Long.BYTES);
        }
    }
}
