package org.keelfs.client.mount;

import java.io.File;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.regex.Pattern;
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

    @SuppressWarnings("restricted") // Likewise, and glibc has no pidfd functions before 2.36.
    private static final MethodHandle SYSCALL =
            Linker.nativeLinker()
                    .downcallHandle(
                            Linker.nativeLinker().defaultLookup().findOrThrow("syscall"),
                            FunctionDescriptor.of(
                                    ValueLayout.JAVA_LONG,
                                    ValueLayout.JAVA_LONG,
                                    ValueLayout.JAVA_LONG,
                                    ValueLayout.JAVA_LONG,
                                    ValueLayout.JAVA_LONG,
                                    ValueLayout.JAVA_LONG),
                            Linker.Option.firstVariadicArg(1));

    // These calls have the same numbers on x86-64 and arm64.
    private static final long SYS_PIDFD_SEND_SIGNAL = 424;
    private static final long SYS_PIDFD_OPEN = 434;
    private static final long SYS_CLOSE_RANGE = 436;

    private static final long SIGKILL = 9;

    /** The mount ID and the inode number in /proc/PID/fdinfo, from Linux 5.14. */
    private static final Pattern DESCRIPTOR = Pattern.compile("mnt_id:\\t(\\d+)\\nino:\\t(\\d+)");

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

    /**
     * Whether a process has a descriptor of a certain file. Sends no request to any file system.
     *
     * @param device "major:minor" of the file system, which is the same for its bind mounts
     * @param isFile tests an inode number
     */
    boolean hasOpen(int process, String device, LongPredicate isFile) {
        Path proc = Path.of("/proc/" + process);
        return Stream.ofNullable(proc.resolve("fdinfo").toFile().listFiles())
                .flatMap(Stream::of)
                .map(descriptor -> DESCRIPTOR.matcher(read(descriptor.toPath())))
                .filter(info -> info.find() && isFile.test(Long.parseUnsignedLong(info.group(2))))
                .anyMatch(
                        info ->
                                Pattern.compile("(?md)^" + info.group(1) + " \\d+ " + device + " ")
                                        .matcher(read(proc.resolve("mountinfo")))
                                        .find());
    }

    /** Returns nothing if the process has exited, or belongs to another user. */
    private static String read(Path file) {
        try {
            return Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }

    /**
     * Kills a process if the condition holds, and returns whether it did. The signal goes through a
     * pidfd that is opened before the test, so it cannot hit a later process with the same ID.
     *
     * @throws IOException if the process lives on
     */
    boolean killIf(int process, BooleanSupplier condition) throws IOException {
        long pidfd = syscall(SYS_PIDFD_OPEN, process, 0);
        try {
            if (!condition.getAsBoolean()) {
                return false;
            }
            if (pidfd < 0 || syscall(SYS_PIDFD_SEND_SIGNAL, pidfd, SIGKILL) < 0) {
                throw new IOException("this mount cannot send it a signal");
            }
            return true;
        } finally {
            if (pidfd >= 0) {
                long _ = syscall(SYS_CLOSE_RANGE, pidfd, pidfd);
            }
        }
    }

    private static long syscall(long number, long first, long second) {
        try {
            return (long) SYSCALL.invokeExact(number, first, second, 0L, 0L);
        } catch (Throwable e) {
            throw new IllegalStateException("syscall(2) cannot be called", e);
        }
    }
}
