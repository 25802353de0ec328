package org.keelfs.cli.host;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.client.activity.Processes;
import org.keelfs.process.DaemonProcess;

/**
 * Prints one line when a command has waited 5 s for a mount, whichever system call it waits in. It
 * only reads proc(5), because a probe of the mount would make umount(2) fail with EBUSY.
 */
public final class MountWatch {
    private static final Duration PERIOD = Duration.ofSeconds(1);
    private static final int QUIET_PERIODS = 5;

    /** The kernel functions in which a caller of a FUSE file system sleeps (proc_pid_wchan(5)). */
    private static final Pattern IN_FUSE = Pattern.compile("request_wait_answer|fuse_(?!dev)");

    private static volatile @Nullable Path awaited;

    private MountWatch() {}

    /** Watches this process until it becomes a daemon. */
    public static void start(List<String> arguments) {
        Thread.ofPlatform().daemon().name("keelfs-mount-watch").start(() -> watch(arguments));
    }

    /** From now on this command waits for the process of a mount, though not in a call of it. */
    public static void onWaitUntilExit(Path mountPoint) {
        awaited = mountPoint;
    }

    private static void watch(List<String> arguments) {
        Map<String, Integer> waits = Map.of();
        while (!waits.containsValue(QUIET_PERIODS)) {
            Poll.pause(PERIOD);
            if (DaemonProcess.State.isStarted()) {
                return;
            }
            waits = count(waits);
        }
        try {
            List<Path> points = awaited instanceof Path point ? List.of(point) : named(arguments);
            if (!points.isEmpty()) {
                String names =
                        points.stream().map(Path::toString).collect(Collectors.joining(" or "));
                System.err.println(
                        "keelfs: still waiting for the mount at %s, whose log may say why; a hung process is normally replaced after 120 s"
                                .formatted(Printable.of(names)));
            }
        } catch (IOException | InvalidPathException _) {
            System.err.println("keelfs: still waiting for a mount");
        }
    }

    /** Returns the present waits, each with the number of periods for which it has lasted. */
    private static Map<String, Integer> count(Map<String, Integer> before) {
        var waits = new HashMap<String, Integer>();
        if (awaited != null) {
            waits.put("exit", 1);
        }
        String[] threads = new File("/proc/self/task").list();
        for (String thread : threads == null ? new String[0] : threads) {
            try {
                if (IN_FUSE.matcher(Files.readString(Path.of("/proc/self/task", thread, "wchan")))
                        .find()) {
                    // Each reply wakes the thread, so this count tells one wait from the next.
                    var status = Processes.status(Integer.parseInt(thread));
                    waits.put(thread + " " + status.get("voluntary_ctxt_switches"), 1);
                }
            } catch (IOException _) {
                // The thread has ended.
            }
        }
        waits.replaceAll((wait, _) -> before.getOrDefault(wait, 0) + 1);
        return waits;
    }

    /**
     * The mounts that the arguments lead to, or all if that is unknown, as with a symbolic link.
     */
    private static List<Path> named(List<String> arguments) throws IOException {
        List<Path> paths =
                arguments.stream().map(each -> Path.of(each).toAbsolutePath().normalize()).toList();
        List<Path> all = MountTable.points();
        List<Path> named =
                all.stream()
                        .filter(point -> paths.stream().anyMatch(path -> path.startsWith(point)))
                        .toList();
        return named.isEmpty() ? all : named;
    }
}
