package org.keelfs.client.api;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * The system call in which an application's thread is blocked, as read from proc_pid_syscall(5). It
 * lets the mount find out which system call caused a request.
 *
 * @param registers the call's number, arguments, stack pointer and program counter, as the kernel
 *     prints them. Empty if this process may not inspect the thread.
 */
public record SystemCall(String registers) {
    /** The call of a thread that cannot be inspected. */
    public static final SystemCall UNKNOWN = new SystemCall("");

    /** A thread that has sent a request goes to sleep within this time, even on a busy host. */
    private static final long ASLEEP_NS = 1_000_000_000;

    private static final long POLL_NS = 100_000;

    private static final int FIELDS = 9;
    private static final int STACK_POINTER_FIELD = 7;

    /** Architectures other than x86 use the system call numbers of asm-generic/unistd.h. */
    private static final boolean IS_X86 = OpenFlags.IS_X86;

    /** rename, renameat and renameat2. */
    private static final Set<Integer> RENAMES = IS_X86 ? Set.of(82, 264, 316) : Set.of(38, 276);

    /**
     * The families of stat, access, readlink and chdir; inotify_add_watch, fanotify_mark, connect
     * and name_to_handle_at.
     */
    private static final Set<Integer> LOOKS =
            IS_X86
                    ? Set.of(4, 5, 6, 262, 332, 21, 269, 439, 89, 267, 80, 81, 254, 301, 42, 303)
                    : Set.of(79, 80, 291, 48, 439, 78, 49, 50, 27, 263, 203, 264);

    /**
     * Calls that take a path and return no attributes: the families of open, mkdir, mknod, link,
     * symlink, unlink, rmdir, rename, access, readlink, chdir, execve, chmod, chown and utimensat.
     */
    private static final Set<Integer> WITHOUT_ATTRIBUTES =
            IS_X86
                    ? Set.of(
                            2, 85, 257, 437, 83, 258, 133, 259, 86, 265, 88, 266, 87, 263, 84, 82,
                            264, 316, 21, 269, 439, 89, 267, 80, 59, 90, 268, 92, 94, 260, 280)
                    : Set.of(
                            56, 437, 34, 33, 37, 36, 35, 38, 276, 48, 439, 78, 49, 221, 53, 54, 88);

    /** fstat, getdents, fchmod, fchown, the xattr calls on a descriptor, ioctl and bind. */
    private static final Set<Integer> UNREPEATED =
            IS_X86
                    ? Set.of(5, 78, 217, 91, 93, 190, 193, 196, 199, 16, 49)
                    : Set.of(80, 61, 52, 55, 7, 10, 13, 16, 29, 200);

    /** With the flag AT_EMPTY_PATH, the C library uses these two for fstat(3). */
    private static final int NEWFSTATAT = IS_X86 ? 262 : 79;

    private static final int STATX = IS_X86 ? 332 : 291;
    private static final int AT_EMPTY_PATH = 0x1000;

    private static final int OPEN_BY_HANDLE_AT = IS_X86 ? 304 : 265;
    private static final int PWRITEV2 = IS_X86 ? 328 : 287;
    private static final int LSEEK = IS_X86 ? 8 : 62;
    private static final int SYNCFS = IS_X86 ? 306 : 267;
    private static final int UMOUNT2 = IS_X86 ? 166 : 39;
    private static final int MNT_DETACH = 2;

    /** read, pread64, readv, preadv and preadv2. */
    private static final Set<Integer> READS =
            IS_X86 ? Set.of(0, 17, 19, 295, 327) : Set.of(63, 67, 65, 69, 286);

    /** Without a path this is futimens(3). */
    private static final int UTIMENSAT = IS_X86 ? 280 : 88;

    /** Whether this process may read the calls of a thread, which is a permission of ptrace(2). */
    public static boolean isVisible(int thread) {
        try {
            return !Files.readString(Path.of("/proc/" + thread + "/syscall")).isEmpty();
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns the current system call of a thread that has sent a request. Waits until the thread
     * is asleep.
     */
    public static SystemCall of(int thread) {
        return of(thread, () -> {});
    }

    /** Like {@link #of(int)}, but calls {@code beforeWait} before each wait. That may throw. */
    public static SystemCall of(int thread, Runnable beforeWait) {
        Path file = Path.of("/proc/" + thread + "/syscall");
        long beganNs = System.nanoTime();
        try {
            String state = Files.readString(file);
            while (state.startsWith("running")) {
                if (System.nanoTime() - beganNs > ASLEEP_NS) {
                    return UNKNOWN;
                }
                beforeWait.run();
                LockSupport.parkNanos(POLL_NS);
                state = Files.readString(file);
            }
            return new SystemCall(state.strip());
        } catch (IOException _) {
            return UNKNOWN;
        }
    }

    /**
     * Returns the system call number, or -1 if it is unknown or the application is 32-bit, which
     * uses different numbers.
     */
    private int number() {
        String[] fields = registers.split(" ", FIELDS);
        return fields.length == FIELDS
                        && fields[STACK_POINTER_FIELD].length() > "0xffffffff".length()
                ? Integer.parseInt(fields[0])
                : -1;
    }

    /** Whether the call is known to return no attributes of any inode to the application. */
    public boolean showsNoAttributes() {
        return WITHOUT_ATTRIBUTES.contains(number());
    }

    /** Whether this is rename(2) or one of its variants. */
    public boolean isRename() {
        return RENAMES.contains(number());
    }

    /** The flags that were passed to pwritev2(2); 0 for any other call. */
    public long writeFlags() {
        return number() == PWRITEV2 ? argument(5) : 0;
    }

    private long argument(int index) {
        return Long.parseUnsignedLong(
                registers.split(" ", FIELDS)[1 + index].substring("0x".length()), 16);
    }

    /** Whether the number of the call is known. */
    public boolean isKnown() {
        return number() >= 0;
    }

    /** False for sync(2) and for a remount, which ignore errors. */
    public boolean mayBeSyncfs() {
        return !isKnown() || number() == SYNCFS;
    }

    /** Whether this is umount2(2) without MNT_DETACH. */
    public boolean isWaitingUnmount() {
        return number() == UMOUNT2 && (argument(1) & MNT_DETACH) == 0;
    }

    /** Whether this is lseek(2). */
    public boolean isSeek() {
        return number() == LSEEK;
    }

    /** The descriptor that was passed to lseek(2) or a variant of read(2); else empty. */
    public OptionalInt readDescriptor() {
        if (!isSeek() && !READS.contains(number())) {
            return OptionalInt.empty();
        }
        return OptionalInt.of((int) argument(0));
    }

    /** Whether the call is known to open nothing, and to lock no directory. */
    public boolean onlyLooks() {
        return LOOKS.contains(number());
    }

    /**
     * Returns whether the call has no path that the kernel could look up again after ESTALE, in
     * which case the application gets that error.
     */
    public boolean isNeverRepeated() {
        int number = number();
        return UNREPEATED.contains(number)
                || (number == UTIMENSAT && argument(1) == 0)
                || (number == NEWFSTATAT && (argument(3) & AT_EMPTY_PATH) != 0)
                || (number == STATX && (argument(2) & AT_EMPTY_PATH) != 0);
    }

    /** Whether the call is known, and does not name its file by a handle as NFS servers do. */
    public boolean isOrdinary() {
        return isKnown() && number() != OPEN_BY_HANDLE_AT;
    }

    /** Whether a thread has exited, or is known to be asleep outside this call. Never waits. */
    public static boolean hasLeft(int thread, SystemCall call) {
        Path directory = Path.of("/proc/" + thread);
        try {
            String state = Files.readString(directory.resolve("syscall")).strip();
            return !state.startsWith("running") && !call.mayBe(new SystemCall(state));
        } catch (IOException _) {
            return Files.notExists(directory);
        }
    }

    /**
     * Returns whether both may be the same invocation. Two iterations of a loop can also look
     * identical.
     */
    public boolean mayBe(SystemCall other) {
        return equals(other) || equals(UNKNOWN) || other.equals(UNKNOWN);
    }
}
