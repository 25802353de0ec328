package org.keelfs.client.activity;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.keelfs.client.api.FileServer;

/** Reads information about local processes and threads from /proc (proc(5)). Stateless. */
public final class Processes {
    /**
     * The bit of SIGKILL in a signal set. The kernel turns a fatal signal that has no handler into
     * SIGKILL.
     */
    private static final long KILL = 1L << (9 - 1);

    // From linux/sched.h.
    private static final long PF_EXITING = 0x4;
    private static final long PF_SIGNALED = 0x400;

    /** Index of the flags among the fields that follow the name in /proc/PID/stat. */
    private static final int FLAGS_FIELD = 6;

    private Processes() {}

    /**
     * The fields of /proc/PID/status, of a process or thread. Reading them needs no lock that a
     * process in a page fault could hold.
     */
    public static Map<String, String> status(int pid) throws IOException {
        var fields = new HashMap<String, String>();
        Path file = Path.of("/proc/" + pid + "/status");
        for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
            String[] field = line.split(":", 2);
            fields.put(field[0], field[field.length - 1].strip());
        }
        return fields;
    }

    /** Whether a signal such as SIGSTOP has stopped a process. */
    public static boolean isStopped(int process) {
        try {
            return status(process).getOrDefault("State", "").startsWith("T");
        } catch (IOException _) {
            return false;
        }
    }

    /** Whether a thread is in the PID namespace of this process, and not in a nested one. */
    public static boolean sharesPidNamespace(int thread) {
        try {
            return pidNamespaceDepth(thread)
                    == pidNamespaceDepth((int) ProcessHandle.current().pid());
        } catch (IOException _) {
            return false;
        }
    }

    private static long pidNamespaceDepth(int thread) throws IOException {
        return status(thread).getOrDefault("NSpid", "").chars().filter(c -> c == '\t').count();
    }

    /** Returns the process ID of a thread, or the thread's own ID if it has exited. */
    public static int ofThread(int thread) {
        try {
            return Integer.parseInt(status(thread).getOrDefault("Tgid", ""));
        } catch (IOException | NumberFormatException _) {
            return thread;
        }
    }

    /**
     * Returns whether a thread may belong to this file server. The result is also true if reading
     * /proc fails, for example for lack of descriptors, but false for a thread that this process
     * cannot see.
     */
    public static boolean mayBeOf(FileServer server, int thread) {
        try {
            String process = status(thread).getOrDefault("Tgid", "");
            String program =
                    Files.readString(
                            Path.of("/proc", process, "comm"), StandardCharsets.ISO_8859_1);
            return FileServer.named(program.strip()) == server;
        } catch (NoSuchFileException _) {
            return false;
        } catch (IOException _) {
            return true;
        }
    }

    /** Returns whether this is the real user ID of a thread. False if the thread has exited. */
    public static boolean belongsTo(int thread, int uid) {
        try {
            String real = status(thread).getOrDefault("Uid", "").split("\\s", 2)[0];
            return real.equals(Integer.toUnsignedString(uid));
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns whether a thread has exited or is being killed. False for thread 0, which stands for
     * a thread in another PID namespace.
     */
    public static boolean isBeingKilled(int thread) {
        try {
            return thread != 0 && hasKillPending(thread);
        } catch (IOException | NumberFormatException _) {
            return true;
        }
    }

    /**
     * Returns whether a thread is being killed. False if it has exited, or if this cannot be
     * determined.
     */
    public static boolean isSurelyBeingKilled(int thread) {
        try {
            return (flags(thread) & PF_SIGNALED) != 0 || hasKillPending(thread);
        } catch (IOException | NumberFormatException _) {
            return false;
        }
    }

    /**
     * Whether a thread is within exit(2), where no signal reaches it. False when this cannot be
     * known.
     */
    public static boolean isExiting(int thread) {
        try {
            return (flags(thread) & PF_EXITING) != 0;
        } catch (IOException | NumberFormatException _) {
            return false;
        }
    }

    /** Whether a thread is running or waits for a CPU. False when this cannot be known. */
    public static boolean isRunnable(int thread) {
        try {
            return status(thread).getOrDefault("State", "").startsWith("R");
        } catch (IOException _) {
            return false;
        }
    }

    /** The CPU time that a thread has used, as of the last timer tick; 0 if it is unknown. */
    public static long cpuTimeNs(int thread) {
        try {
            String times = Files.readString(Path.of("/proc/" + thread + "/schedstat"));
            return Long.parseLong(times.split(" ", 2)[0]);
        } catch (IOException | NumberFormatException _) {
            return 0;
        }
    }

    private static long flags(int thread) throws IOException {
        // Reading stat waits for a running execve(2), which may in turn wait for this mount. So
        // read it only for a thread that has no memory, as is the case when it exits.
        if (status(thread).containsKey("VmSize")) {
            return 0;
        }
        String stat =
                Files.readString(Path.of("/proc/" + thread + "/stat"), StandardCharsets.ISO_8859_1);
        String[] fields =
                stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ", FLAGS_FIELD + 2);
        return fields.length > FLAGS_FIELD ? Long.parseLong(fields[FLAGS_FIELD]) : 0;
    }

    private static boolean hasKillPending(int thread) throws IOException {
        Map<String, String> fields = status(thread);
        return ((signals(fields, "SigPnd") | signals(fields, "ShdPnd")) & KILL) != 0;
    }

    private static long signals(Map<String, String> status, String field) {
        return Long.parseUnsignedLong(status.getOrDefault(field, "0"), 16);
    }

    /** Returns the command name of a process, or an empty string if the process has exited. */
    public static String program(int process) {
        try {
            return Files.readString(Path.of("/proc/" + process + "/comm")).strip();
        } catch (IOException _) {
            return "";
        }
    }
}
