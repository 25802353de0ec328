package org.keelfs.process;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Unix daemon behaviour that all long-running Keelfs processes share. The process's files are
 * private, SIGHUP makes it reopen its log file and reload its certificate, and it reports its state
 * to systemd.
 */
public final class DaemonProcess {
    private static final Logger LOG = LoggerFactory.getLogger(DaemonProcess.class);

    private static final String READY_FILE = "KEELFS_READY_FILE";

    private static final int PRIVATE_UMASK = 077;
    private static final int STANDARD_OUTPUT = 1;
    private static final int STANDARD_ERROR = 2;

    /** Of signal(2). */
    private static final int SIGHUP = 1;

    private static final MemorySegment SIG_DFL = MemorySegment.NULL;

    /** O_WRONLY and O_APPEND of Linux. */
    private static final int APPEND = 01 | 02000;

    /** Of Linux, for sockets. */
    private static final int AF_UNIX = 1;

    private static final int SOCK_DGRAM = 2;
    private static final int SOCK_CLOEXEC = 02000000;

    private static final int MFD_CLOEXEC = 1;

    /** A class of its own, so that asking does not initialize logging beside another thread. */
    public static final class State {
        private static volatile boolean isStarted;

        private State() {}

        /** Whether this process has become a daemon. */
        public static boolean isStarted() {
            return isStarted;
        }
    }

    private DaemonProcess() {}

    /** An action that fails with a message of one line. */
    @FunctionalInterface
    public interface Renewal {
        /** Reads files that may have been replaced. */
        void run() throws IOException;
    }

    /**
     * Makes this process a daemon. Files that it creates from now on are readable by their owner
     * only.
     *
     * @param store directory of the process; made private if it exists
     */
    public static void start(Path store) {
        State.isStarted = true;
        keepFilesPrivate();
        if (Files.isDirectory(store)) {
            try {
                Files.setPosixFilePermissions(store, PosixFilePermissions.fromString("rwx------"));
            } catch (IOException e) {
                LOG.warn("Other users may be able to read {}: {}", store, e.toString());
            }
        }
    }

    /** Makes the files and sockets that this process creates accessible to their owner only. */
    public static void keepFilesPrivate() {
        int _ = call("umask", PRIVATE_UMASK);
    }

    /**
     * Handles SIGHUP from now on: opens the log file again, if standard error is a file, and then
     * runs {@code renewal}. A failure is logged and changes nothing.
     */
    public static void onHangUp(Renewal renewal) {
        Path log = fileBehind(STANDARD_ERROR);
        boolean both = log != null && log.equals(fileBehind(STANDARD_OUTPUT));
        // The JVM installs no handler while the signal is ignored, as it is after nohup(1).
        int _ = call("signal", SIGHUP, SIG_DFL);
        handle(
                "HUP",
                () -> {
                    try {
                        if (log != null) {
                            reopen(log, both);
                        }
                        renewal.run();
                        LOG.info("SIGHUP: this is the new log file");
                    } catch (IOException | RuntimeException e) {
                        LOG.error("SIGHUP: nothing changes: {}", e.getMessage());
                    }
                });
    }

    /** Sends standard output and standard error to an inherited descriptor from now on. */
    public static void redirectOutput(int descriptor) {
        int _ = call("dup2", descriptor, STANDARD_OUTPUT);
        int _ = call("dup2", descriptor, STANDARD_ERROR);
    }

    /** Creates an empty file in memory, with memfd_create(2), and returns its descriptor. */
    public static int createMemoryFile(String name) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            int descriptor = call("memfd_create", arena.allocateFrom(name), MFD_CLOEXEC);
            if (descriptor < 0) {
                throw new IOException("memfd_create(2) has failed");
            }
            return descriptor;
        }
    }

    /** Closes an inherited descriptor. */
    public static void closeDescriptor(int descriptor) {
        int _ = call("close", descriptor);
    }

    /** From now on, SIGTERM and SIGINT run {@code action} instead of terminating this process. */
    public static void onStop(Runnable action) {
        handle("TERM", action);
        handle("INT", action);
    }

    /**
     * Returns the current path of the file that a descriptor refers to, before log rotation renames
     * it. Returns null for a terminal or a pipe.
     */
    private static @Nullable Path fileBehind(int descriptor) {
        try {
            Path file = Path.of("/proc/self/fd/" + descriptor).toRealPath();
            return Files.isRegularFile(file) ? file : null;
        } catch (IOException e) {
            return null;
        }
    }

    private static void reopen(Path log, boolean both) throws IOException {
        Files.newOutputStream(log, StandardOpenOption.CREATE, StandardOpenOption.APPEND).close();
        int file;
        try (Arena arena = Arena.ofConfined()) {
            file = call("open", arena.allocateFrom(log.toString()), APPEND);
        }
        if (file < 0) {
            throw new IOException("cannot open " + log);
        }
        int _ = call("dup2", file, STANDARD_ERROR);
        if (both) {
            int _ = call("dup2", file, STANDARD_OUTPUT);
        }
        int _ = call("close", file);
    }

    /** Starts this program again in the same process. Each character of an argument is one byte. */
    static void replace(List<String> arguments) throws IOException {
        String program = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment vector = arena.allocate(ADDRESS, arguments.size() + 1L);
            for (int i = 0; i < arguments.size(); i++) {
                vector.setAtIndex(
                        ADDRESS,
                        i,
                        arena.allocateFrom(arguments.get(i), StandardCharsets.ISO_8859_1));
            }
            int _ = call("execv", arena.allocateFrom(program), vector);
        }
        throw new IOException("cannot start " + program + " again");
    }

    /**
     * Calls a function of the C library that returns an int.
     *
     * @param arguments of the types Integer, Long and MemorySegment
     */
    @SuppressWarnings("restricted") // The JDK has no method for these system calls.
    private static int call(String name, Object... arguments) {
        MemoryLayout[] types =
                Stream.of(arguments).map(DaemonProcess::typeOf).toArray(MemoryLayout[]::new);
        Linker linker = Linker.nativeLinker();
        MethodHandle function =
                linker.downcallHandle(
                        linker.defaultLookup().findOrThrow(name),
                        FunctionDescriptor.of(JAVA_INT, types));
        try {
            return (int) function.invokeWithArguments(arguments);
        } catch (Throwable e) {
            throw new IllegalStateException(name, e);
        }
    }

    private static MemoryLayout typeOf(Object argument) {
        return switch (argument) {
            case MemorySegment _ -> ADDRESS;
            case Long _ -> JAVA_LONG;
            default -> JAVA_INT;
        };
    }

    /**
     * Tells systemd that this process is ready, as a unit of {@code Type=notify} does
     * (sd_notify(3)), if systemd has started it. Also creates the file that the variable
     * KEELFS_READY_FILE names, for the readiness probe of a container.
     */
    public static void ready() {
        tellSystemd("READY=1");
        if (System.getenv(READY_FILE) instanceof String file) {
            try {
                Files.write(Path.of(file), new byte[0]);
            } catch (IOException _) {
                LOG.warn("The file {} of {} cannot be created", file, READY_FILE);
            }
        }
    }

    /** Removes the file that {@link #ready} has created in an earlier run. */
    public static void notReady() throws IOException {
        if (System.getenv(READY_FILE) instanceof String file) {
            boolean _ = Files.deleteIfExists(Path.of(file));
        }
    }

    /**
     * Tells the watchdog of systemd that this process still works. Call this more often than twice
     * in {@code WatchdogSec} of its unit.
     */
    public static void alive() {
        tellSystemd("WATCHDOG=1");
    }

    /** Tells systemd that the start makes progress, and may take five more minutes. */
    public static void stillStarting() {
        tellSystemd("EXTEND_TIMEOUT_USEC=300000000");
    }

    private static void tellSystemd(String state) {
        String address = System.getenv("NOTIFY_SOCKET");
        if (address == null) {
            return;
        }
        byte[] path = address.getBytes(StandardCharsets.UTF_8);
        if (path[0] == '@') {
            path[0] = 0; // A name of the abstract namespace (unix(7)).
        }
        try (Arena arena = Arena.ofConfined()) {
            int socket = call("socket", AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
            MemorySegment to = arena.allocate(2L + path.length);
            to.set(JAVA_SHORT, 0, (short) AF_UNIX);
            MemorySegment.copy(path, 0, to, JAVA_BYTE, 2, path.length);
            byte[] text = state.getBytes(StandardCharsets.US_ASCII);
            MemorySegment from = arena.allocateFrom(JAVA_BYTE, text);
            int _ = call("sendto", socket, from, (long) text.length, 0, to, (int) to.byteSize());
            int _ = call("close", socket);
        }
    }

    /**
     * Installs a signal handler by reflection. Every JDK has the class (module jdk.unsupported),
     * but the compiler always warns about its package.
     */
    private static void handle(String name, Runnable onSignal) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Object proxy =
                    Proxy.newProxyInstance(
                            DaemonProcess.class.getClassLoader(),
                            new Class<?>[] {handler},
                            (_, _, _) -> {
                                onSignal.run();
                                return null;
                            });
            var _ =
                    signal.getMethod("handle", signal, handler)
                            .invoke(
                                    null,
                                    signal.getConstructor(String.class).newInstance(name),
                                    proxy);
        } catch (ReflectiveOperationException | IllegalArgumentException e) {
            LOG.warn("SIG{} cannot be handled and ends this process: {}", name, e.toString());
        }
    }
}
