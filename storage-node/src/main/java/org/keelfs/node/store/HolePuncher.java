package org.keelfs.node.store;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Returns the space of dead ranges in a file to the file system, by fallocate(2) with
 * FALLOC_FL_PUNCH_HOLE. The JDK has no method for this call. On a system without it, only
 * compaction frees space.
 */
public final class HolePuncher {
    private static final Logger LOG = LoggerFactory.getLogger(HolePuncher.class);

    private static final int O_WRONLY = 1;
    private static final int O_CLOEXEC = 0x80000;
    private static final int FALLOC_FL_KEEP_SIZE = 1;
    private static final int FALLOC_FL_PUNCH_HOLE = 2;
    private static final int ENOSYS = 38;
    private static final int EOPNOTSUPP = 95;

    private final MethodHandle open;
    private final MethodHandle close;
    private final MethodHandle fallocate;
    private volatile boolean refused;

    /** Finds the three system calls. */
    @SuppressWarnings("restricted") // The JDK has no method for these system calls.
    public HolePuncher() {
        var linker = Linker.nativeLinker();
        var lookup = linker.defaultLookup();
        open =
                linker.downcallHandle(
                        lookup.findOrThrow("open"),
                        FunctionDescriptor.of(
                                ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT),
                        Linker.Option.firstVariadicArg(2));
        close =
                linker.downcallHandle(
                        lookup.findOrThrow("close"),
                        FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));
        fallocate =
                linker.downcallHandle(
                        lookup.findOrThrow("fallocate"),
                        FunctionDescriptor.of(
                                ValueLayout.JAVA_INT,
                                ValueLayout.JAVA_INT,
                                ValueLayout.JAVA_INT,
                                ValueLayout.JAVA_LONG,
                                ValueLayout.JAVA_LONG),
                        Linker.Option.captureCallState("errno"));
    }

    /**
     * Punches a hole over the range. Once the file system has said that it cannot, later calls do
     * nothing.
     */
    public void punch(Path file, long offset, long length) throws IOException {
        if (refused || length <= 0) {
            return;
        }
        try (var arena = Arena.ofConfined()) {
            MemorySegment path = arena.allocateFrom(file.toString(), StandardCharsets.UTF_8);
            int fd = (int) open.invokeExact(path, O_WRONLY | O_CLOEXEC);
            if (fd < 0) {
                LOG.warn("{} cannot be opened to punch a hole; its space comes back later", file);
                return;
            }
            MemorySegment state = arena.allocate(Linker.Option.captureStateLayout());
            int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
            int result = (int) fallocate.invokeExact(state, fd, mode, offset, length);
            int _ = (int) close.invokeExact(fd);
            int errno = result == 0 ? 0 : state.get(ValueLayout.JAVA_INT, 0);
            if (errno == EOPNOTSUPP || errno == ENOSYS) {
                refused = true;
                LOG.info("{}: the file system punches no holes; only compaction frees space", file);
            } else if (errno != 0) {
                LOG.warn(
                        "{}: punching a hole failed with errno {}; its space comes back later",
                        file,
                        errno);
            }
        } catch (Throwable e) {
            throw new IOException("punching a hole into " + file + ": " + e, e);
        }
    }
}
