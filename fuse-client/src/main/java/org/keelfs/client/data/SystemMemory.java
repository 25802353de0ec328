package org.keelfs.client.data;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the resident memory of this process, and returns memory to the operating system.
 * Stateless.
 */
final class SystemMemory {
    private static final Logger LOG = LoggerFactory.getLogger(SystemMemory.class);

    private static final Path STATUS = Path.of("/proc/self/status");
    private static final int MADV_DONTNEED = 4;
    private static final int MADV_REMOVE = 9;

    private SystemMemory() {}

    /** Linked at the first use: most mounts never give memory back. */
    private static final class Calls {
        static final MethodHandle PAGE_BYTES =
                find("getpagesize", FunctionDescriptor.of(ValueLayout.JAVA_INT));

        static final MethodHandle ADVISE =
                find(
                        "madvise",
                        FunctionDescriptor.of(
                                ValueLayout.JAVA_INT,
                                ValueLayout.ADDRESS,
                                ValueLayout.JAVA_LONG,
                                ValueLayout.JAVA_INT));

        @SuppressWarnings("restricted") // The JDK has no method for these system calls.
        private static MethodHandle find(String name, FunctionDescriptor signature) {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), signature);
        }
    }

    /**
     * Returns the resident bytes (VmRSS of proc_pid_status(5)), or 0 on a system that does not
     * report them.
     */
    static long residentBytes() {
        try {
            return Files.readAllLines(STATUS).stream()
                    .filter(line -> line.startsWith("VmRSS:"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
                    .sum();
        } catch (IOException _) {
            return 0;
        }
    }

    /**
     * Returns the memory of a range to the system (madvise(2)). The range stays usable, but its
     * content is lost. Does nothing unless the range consists of whole system pages, because the
     * system would discard the neighbouring bytes too.
     *
     * @param isFile whether the range maps a file in memory
     * @return whether the memory was released
     */
    static boolean release(ByteBuffer direct, int offset, int bytes, boolean isFile) {
        int advice = isFile ? MADV_REMOVE : MADV_DONTNEED;
        MemorySegment range = MemorySegment.ofBuffer(direct).asSlice(offset, bytes);
        try {
            int page = (int) Calls.PAGE_BYTES.invokeExact();
            return range.address() % page == 0
                    && bytes % page == 0
                    && (int) Calls.ADVISE.invokeExact(range, (long) bytes, advice) == 0;
        } catch (Throwable e) {
            LOG.debug("Memory cannot be given back to the system", e);
            return false;
        }
    }
}
