package org.keelfs.it.bench;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.keelfs.it.bench.JobSteps.require;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.lang.ref.Reference;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import org.keelfs.base.Errno;

/**
 * A file descriptor, and calls on paths, for jobs that must control their system calls. Each method
 * makes exactly one call of the C library. The JDK does not: it calls lstat before it deletes a
 * file, and it refuses O_DIRECT requests that are smaller than the file system's block size.
 */
final class PosixFile implements AutoCloseable {
    static final int O_RDONLY = 0;
    static final int O_WRONLY = 1;
    static final int O_RDWR = 2;
    static final int O_CREAT = 0x40;
    static final int O_EXCL = 0x80;
    static final int O_TRUNC = 0x200;
    static final int O_DSYNC = 0x1000;
    static final int O_DIRECT = "amd64".equals(System.getProperty("os.arch")) ? 0x4000 : 0x10000;

    private static final int O_CLOEXEC = 0x80000;

    /** Enough for struct stat on every architecture. */
    private static final int STAT_BYTES = 256;

    /** A function of the C library with up to four integers or pointers, passed in registers. */
    private record LibcFunction(String name, MethodHandle handle) {
        @SuppressWarnings("restricted")
        static LibcFunction named(String name) {
            Linker linker = Linker.nativeLinker();
            return new LibcFunction(
                    name,
                    linker.downcallHandle(
                            linker.defaultLookup().findOrThrow(name),
                            FunctionDescriptor.of(
                                    JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG),
                            Linker.Option.captureCallState("errno")));
        }

        /** The path only names the file in an exception. */
        int call(Path path, long first, long second, long third, long fourth) throws IOException {
            int result;
            int errno;
            try (var arena = Arena.ofConfined()) {
                MemorySegment state = arena.allocate(Linker.Option.captureStateLayout());
                result = (int) handle.invokeExact(state, first, second, third, fourth);
                errno = state.get(JAVA_INT, 0);
            } catch (Throwable e) {
                throw new IllegalStateException(name, e);
            }
            if (result >= 0) {
                return result;
            }
            throw errno == Errno.EEXIST.number()
                    ? new FileAlreadyExistsException(path.toString())
                    : new IOException(name + " " + path + ": errno " + errno);
        }
    }

    private static final LibcFunction OPEN = LibcFunction.named("open");
    private static final LibcFunction CLOSE = LibcFunction.named("close");
    private static final LibcFunction READ = LibcFunction.named("read");
    private static final LibcFunction WRITE = LibcFunction.named("write");
    private static final LibcFunction PREAD = LibcFunction.named("pread");
    private static final LibcFunction PWRITE = LibcFunction.named("pwrite");
    private static final LibcFunction FSYNC = LibcFunction.named("fsync");
    private static final LibcFunction FTRUNCATE = LibcFunction.named("ftruncate");
    private static final LibcFunction FSTAT = LibcFunction.named("fstat");
    private static final LibcFunction STAT = LibcFunction.named("stat");
    private static final LibcFunction RENAME = LibcFunction.named("rename");
    private static final LibcFunction UNLINK = LibcFunction.named("unlink");

    private final Path path;
    private final int descriptor;

    private PosixFile(Path path, int descriptor) {
        this.path = path;
        this.descriptor = descriptor;
    }

    /** Throws {@link FileAlreadyExistsException} if O_EXCL finds the file. */
    static PosixFile open(Path path, int flags) throws IOException {
        try (var arena = Arena.ofConfined()) {
            return new PosixFile(
                    path, OPEN.call(path, address(arena, path), flags | O_CLOEXEC, 0666, 0));
        }
    }

    static void stat(Path path) throws IOException {
        try (var arena = Arena.ofConfined()) {
            STAT.call(path, address(arena, path), arena.allocate(STAT_BYTES, 8).address(), 0, 0);
        }
    }

    static void rename(Path from, Path to) throws IOException {
        try (var arena = Arena.ofConfined()) {
            RENAME.call(from, address(arena, from), address(arena, to), 0, 0);
        }
    }

    static void unlink(Path path) throws IOException {
        try (var arena = Arena.ofConfined()) {
            UNLINK.call(path, address(arena, path), 0, 0, 0);
        }
    }

    private static long address(Arena arena, Path path) {
        return arena.allocateFrom(path.toString()).address();
    }

    void fstat() throws IOException {
        try (var arena = Arena.ofConfined()) {
            FSTAT.call(path, descriptor, arena.allocate(STAT_BYTES, 8).address(), 0, 0);
        }
    }

    /** Returns the number of bytes read. */
    int read(MemorySegment buffer) throws IOException {
        return transfer(READ, buffer, 0);
    }

    void write(MemorySegment buffer) throws IOException {
        require(transfer(WRITE, buffer, 0) == buffer.byteSize(), path);
    }

    /** Throws unless the call fills the buffer. */
    void pread(MemorySegment buffer, long offset) throws IOException {
        require(transfer(PREAD, buffer, offset) == buffer.byteSize(), path);
    }

    void pwrite(MemorySegment buffer, long offset) throws IOException {
        require(transfer(PWRITE, buffer, offset) == buffer.byteSize(), path);
    }

    private int transfer(LibcFunction function, MemorySegment buffer, long offset)
            throws IOException {
        try {
            return function.call(path, descriptor, buffer.address(), buffer.byteSize(), offset);
        } finally {
            Reference.reachabilityFence(buffer);
        }
    }

    void ftruncate(long size) throws IOException {
        FTRUNCATE.call(path, descriptor, size, 0, 0);
    }

    void fsync() throws IOException {
        FSYNC.call(path, descriptor, 0, 0, 0);
    }

    @Override
    public void close() throws IOException {
        CLOSE.call(path, descriptor, 0, 0, 0);
    }
}
