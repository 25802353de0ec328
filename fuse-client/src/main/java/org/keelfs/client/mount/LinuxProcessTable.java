package org.keelfs.client.mount;

import java.io.File;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.activity.Processes;
import org.keelfs.client.job.ProcessTable;

/**
 * Reads the process table with getsid(2) and from /proc/PID/status. Neither waits for a process
 * that is blocked on this mount, as a read of /proc/PID/stat can. Stateless.
 */
final class LinuxProcessTable implements ProcessTable {
    @SuppressWarnings("restricted") // The JDK has no method for this system call.
    private static final MethodHandle GETSID =
            Linker.nativeLinker()
                    .downcallHandle(
                            Linker.nativeLinker().defaultLookup().findOrThrow("getsid"),
                            FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

    @Override
    public int sessionOf(int thread) {
        try {
            // For 0, getsid(2) would return the session of the mount itself.
            return thread == 0 ? 0 : Math.max(0, (int) GETSID.invokeExact(thread));
        } catch (Throwable e) {
            throw new IllegalStateException("getsid(2) cannot be called", e);
        }
    }

    @Override
    public @Nullable ProcessStatus status(int thread) {
        try {
            Map<String, String> fields = Processes.status(thread);
            boolean isZombie =
                    fields.getOrDefault("State", "").startsWith("Z")
                            && "1".equals(fields.get("Threads"));
            return isZombie
                    ? null
                    : new ProcessStatus(
                            Integer.parseInt(fields.getOrDefault("Tgid", "")),
                            Integer.parseInt(fields.getOrDefault("PPid", "")),
                            Integer.parseUnsignedInt(
                                    fields.getOrDefault("Uid", "").split("\\s", 2)[0]),
                            fields.getOrDefault("Name", ""));
        } catch (IOException | NumberFormatException _) {
            return null;
        }
    }

    @Override
    public List<Integer> children(int thread) {
        try {
            String list =
                    Files.readString(Path.of("/proc/" + thread + "/task/" + thread + "/children"))
                            .strip();
            return list.isEmpty()
                    ? List.of()
                    : Stream.of(list.split(" ")).map(Integer::valueOf).toList();
        } catch (IOException _) {
            return List.of();
        }
    }

    @Override
    public List<Integer> all() {
        return Stream.ofNullable(new File("/proc").list())
                .flatMap(Stream::of)
                .filter(name -> Character.isDigit(name.charAt(0)))
                .map(Integer::valueOf)
                .toList();
    }
}
