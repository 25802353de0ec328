package org.keelfs.process;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Applies the setting {@code heap}. A JVM fixes its memory limits before it can read a setting, so
 * a process that needs other limits re-executes itself (execv(3)). The defaults need no restart,
 * because they are flags in scripts/jvm.sh. Stateless.
 */
public final class HeapLimit {
    /** The highest setting, MiB. A larger heap has no compressed references. */
    public static final int MIB_MAX = 31 << 10;

    /** System property that marks the re-executed process. */
    private static final String APPLIED = "keelfs.heap.applied";

    /** Buffers that fit into the direct memory of scripts/jvm.sh. */
    private static final long USUAL_BUFFER_BYTES = 256 << 20;

    /** Direct memory besides the buffers of the settings: connections and encrypted runs. */
    private static final long OTHER_DIRECT_BYTES = 768 << 20;

    private HeapLimit() {}

    /** The limit of this process for its heap. */
    public static long bytes() {
        return Runtime.getRuntime().maxMemory();
    }

    /**
     * Returns when this process has these limits. Call it before the process changes anything.
     *
     * @param heapMib 0 for the default
     * @param bufferBytes buffers outside of the heap
     * @throws FsException EINVAL if the host or the cgroup has less memory
     */
    public static void apply(int heapMib, long bufferBytes) throws IOException {
        var flags = new ArrayList<String>();
        if (heapMib != 0) {
            flags.add("-Xmx" + heapMib + "m");
        }
        if (bufferBytes > USUAL_BUFFER_BYTES) {
            flags.add("-XX:MaxDirectMemorySize=" + (bufferBytes + OTHER_DIRECT_BYTES));
        }
        if (flags.isEmpty() || System.getProperty(APPLIED) != null) {
            return;
        }
        long heap = heapMib == 0 ? bytes() : (long) heapMib << 20;
        long memory = memoryBytes();
        if (heap + bufferBytes > memory) {
            throw new FsException(
                    Errno.EINVAL,
                    "heap (%dM) and buffers (%dM) do not fit into the memory of this host or cgroup (%dM): lower heap, or the settings of the buffers"
                            .formatted(heap >> 20, bufferBytes >> 20, memory >> 20));
        }
        flags.add("-D" + APPLIED);
        String line = Files.readString(Path.of("/proc/self/cmdline"), StandardCharsets.ISO_8859_1);
        // Both launchers set this property after their other flags, and the JVM uses the last
        // occurrence of a flag.
        int at = line.indexOf("\0-Dkeelfs.launcher=");
        if (at < 0) {
            throw new FsException(
                    Errno.EINVAL, "heap and large buffers need a start by the command keelfs");
        }
        String again =
                line.substring(0, at + 1)
                        + String.join("\0", flags)
                        + line.substring(at, line.length() - 1);
        DaemonProcess.replace(List.of(again.split("\0", -1)));
    }

    /**
     * Checks a budget inside of the heap.
     *
     * @throws FsException EINVAL if the setting needs more than half of the heap
     */
    public static void requireFits(String setting, long neededBytes) {
        if (neededBytes > bytes() / 2) {
            throw new FsException(
                    Errno.EINVAL,
                    "%1$s needs %2$dM, which is more than half of the heap (%3$dM): lower %1$s, or raise heap"
                            .formatted(setting, Math.ceilDiv(neededBytes, 1 << 20), bytes() >> 20));
        }
    }

    /**
     * Refuses to start a process that the kernel would later kill for lack of memory.
     *
     * @param neededBytes the size to which the process grows under load
     * @throws FsException EINVAL if the host or the cgroup has less memory
     */
    public static void requireMemory(long neededBytes) {
        if (neededBytes > memoryBytes()) {
            throw new FsException(
                    Errno.EINVAL,
                    "this process needs %dM with its buffers, but its host or cgroup has only %dM: raise the memory limit"
                            .formatted(Math.ceilDiv(neededBytes, 1 << 20), memoryBytes() >> 20));
        }
    }

    private static long memoryBytes() {
        return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class)
                .getTotalMemorySize();
    }
}
