package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.activity.Processes;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates a directory before a mount, detects and removes dead mounts, and finds the processes
 * that use a mount. Stateless.
 */
public final class MountPoint {
    private static final Logger LOG = LoggerFactory.getLogger(MountPoint.class);

    /** Maximum number of processes to name in a message. The rest are only counted. */
    private static final int USERS_NAMED_MAX = 5;

    /**
     * Timeout of a liveness probe. The kernel responds immediately for a dead mount; the time
     * allows for a busy host.
     */
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    /** ENOTCONN, or ECONNABORTED if the process has died during the call. */
    private static final Pattern DISCONNECTED =
            Pattern.compile("(not connected|connection abort)$");

    /** A line of mountinfo: "major:minor", file system type, source. */
    public record Mounted(String device, String type, String source) {}

    private MountPoint() {}

    /**
     * Returns the real path of a directory that can be used as a mount point. A dead mount is left
     * in place, because applications would otherwise write to the local disk until the new mount is
     * ready.
     *
     * @throws MountException with the reason why the directory cannot be used
     */
    public static Path checked(Path dir, List<Path> ownDirectories) {
        Path absolute = dir.toAbsolutePath().normalize();
        if (isDead(absolute)) {
            refuseOwn(absolute, ownDirectories);
            return absolute;
        }
        Path real = real(absolute);
        refuseMounted(real);
        refuseOwn(real, ownDirectories);
        return real;
    }

    static void refuseMounted(Path dir) {
        Mounted mounted = mountedOn(dir);
        if (mounted != null) {
            throw new MountException(
                    "%s is a mount point already (%s, type %s); unmount it first"
                            .formatted(dir, mounted.source, mounted.type));
        }
    }

    /**
     * Returns whether the topmost mount on this real path is a FUSE mount whose connection is
     * closed, as after kill -9 of its process. A mount that does not respond within five seconds is
     * not considered dead.
     */
    public static boolean isDead(Path dir) {
        return probe(dir) == Liveness.DEAD;
    }

    /**
     * Returns whether the topmost mount on this real path is a FUSE mount that responds within five
     * seconds.
     */
    public static boolean isAlive(Path dir) {
        return probe(dir) == Liveness.ALIVE;
    }

    private enum Liveness {
        NOT_MOUNTED,
        SILENT,
        DEAD,
        ALIVE
    }

    private static Liveness probe(Path dir) {
        Mounted mounted = mountedOn(dir);
        if (mounted == null || !mounted.type.startsWith("fuse")) {
            return Liveness.NOT_MOUNTED;
        }
        // The kernel may serve stat(2) from its cache, but never statfs(2). A child process makes
        // the call, because it may hang.
        var statfs = new ProcessBuilder("stat", "--file-system", "--format=", dir.toString());
        statfs.environment().put("LC_ALL", "C");
        try {
            Process process = statfs.start();
            try {
                if (!process.waitFor(PROBE_TIMEOUT)) {
                    return Liveness.SILENT;
                }
                String said = process.errorReader().readAllAsString();
                return DISCONNECTED.matcher(said).find() ? Liveness.DEAD : Liveness.ALIVE;
            } finally {
                process.destroyForcibly();
            }
        } catch (IOException e) {
            throw new MountException("cannot run stat: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MountException("interrupted while checking " + dir, e);
        }
    }

    /** Frees the directory of a dead mount. fusermount and libfuse cannot mount over one. */
    public static void unmountIfDead(Path dir) {
        if (isDead(dir)) {
            LOG.warn("replacing the dead mount on {}", dir);
            Mounting.unmount(dir, true);
        }
    }

    /**
     * Aborts the connection of the FUSE mount on this directory, if there is one. The mount
     * remains, as a dead mount. The caller must know that its process was killed.
     */
    public static void abort(Path dir) {
        Mounted mounted = mountedOn(dir);
        if (mounted != null && mounted.type().startsWith("fuse")) {
            try (var files = new ControlFiles(mounted, () -> mounted.equals(mountedOn(dir)))) {
                files.abort(dir);
            }
        }
    }

    /**
     * Returns whether any mount namespace still has this file system. Also returns false if fusectl
     * provides no information.
     */
    public static boolean exists(Mounted mounted) {
        return Files.exists(ControlFiles.directoryOf(mounted));
    }

    private static Path real(Path dir) {
        try {
            Path real = dir.toRealPath();
            if (!Files.isDirectory(real)) {
                throw new MountException("mount point " + dir + " is not a directory");
            }
            return real;
        } catch (NoSuchFileException e) {
            throw new MountException("mount point " + dir + " does not exist; create it first", e);
        } catch (IOException e) {
            throw new MountException(
                    "cannot use mount point %s: %s".formatted(dir, e.getMessage()), e);
        }
    }

    /**
     * Refuses a mount point above files that this process uses. A process that reads a file of its
     * own mount may wait for itself for ever.
     */
    private static void refuseOwn(Path dir, List<Path> ownDirectories) {
        var own = new ArrayList<>(ownDirectories);
        own.addAll(ownFiles());
        for (Path path : own) {
            Path absolute = path.toAbsolutePath().normalize();
            if (absolute.startsWith(dir) || realOrSame(absolute).startsWith(dir)) {
                throw new MountException(
                        "cannot mount on %s: this process itself uses %s".formatted(dir, path));
            }
        }
    }

    /**
     * Files that this process has open or mapped: the Java runtime, jars, libraries in /tmp, logs.
     */
    private static List<Path> ownFiles() {
        var files = new ArrayList<Path>();
        try {
            for (String line :
                    Files.readAllLines(Path.of("/proc/self/maps"), StandardCharsets.ISO_8859_1)) {
                int slash = line.indexOf('/');
                if (slash >= 0) {
                    files.add(Path.of(ListedMount.unescape(line.substring(slash))));
                }
            }
        } catch (IOException e) {
            LOG.warn("cannot see which files this process has mapped: {}", e.getMessage());
        }
        try (DirectoryStream<Path> open = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path link : open) {
                String target = link(link);
                if (target.startsWith("/")) {
                    files.add(Path.of(target));
                }
            }
        } catch (IOException e) {
            LOG.warn("cannot see which files this process has open: {}", e.getMessage());
        }
        return files;
    }

    private static String link(Path link) {
        try {
            return Files.readSymbolicLink(link).toString();
        } catch (IOException e) {
            return "";
        }
    }

    private static Path realOrSame(Path path) {
        try {
            return path.toRealPath();
        } catch (IOException e) {
            return path;
        }
    }

    /**
     * Removes the mounts that dead processes have left on this directory, without accessing them.
     * Each connection is aborted, because a thread of a killed process may still be waiting in the
     * kernel for a reply, and only that frees it.
     *
     * @throws MountException if the directory stays mounted
     */
    public static void removeDead(Path dir) {
        Mounted mounted = mountedOn(dir);
        while (mounted != null && mounted.type().startsWith("fuse")) {
            abort(dir);
            Mounting.unmount(dir, true);
            mounted = mountedOn(dir);
        }
    }

    /**
     * The topmost mount on exactly this directory, or null if there is none or if it is the trigger
     * of an automounter. Does not touch the mount.
     */
    public static @Nullable Mounted mountedOn(Path dir) {
        Mounted top = topmostOn(dir);
        return isTrigger(top) ? null : top;
    }

    /**
     * Whether the topmost mount on this directory is the trigger of an automounter. A trigger is
     * there to be mounted over, and must never be unmounted: the automounter would not restore it.
     */
    public static boolean isTrigger(Path dir) {
        return isTrigger(topmostOn(dir));
    }

    private static boolean isTrigger(@Nullable Mounted mounted) {
        return mounted != null && mounted.type.equals("autofs");
    }

    private static @Nullable Mounted topmostOn(Path dir) {
        try {
            return ListedMount.of("self").reversed().stream()
                    .filter(mount -> mount.point().equals(dir.toString()))
                    .map(ListedMount::mounted)
                    .findFirst()
                    .orElse(null);
        } catch (IOException e) {
            LOG.warn("cannot read the list of mounts: {}", e.getMessage());
            return null;
        }
    }

    /**
     * Processes with a working directory or open file below {@code dir}, by their links in /proc.
     */
    static List<String> users(Path dir) {
        var users = new ArrayList<String>();
        int more = 0;
        try (DirectoryStream<Path> processes =
                Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            for (Path process : processes) {
                String how = uses(process, dir);
                if (how != null && users.size() < USERS_NAMED_MAX) {
                    int pid = Integer.parseInt(process.getFileName().toString());
                    users.add("process %d (%s, %s)".formatted(pid, Processes.program(pid), how));
                } else if (how != null) {
                    more++;
                }
            }
        } catch (IOException e) {
            LOG.debug("cannot list /proc: {}", e.toString());
        }
        if (more > 0) {
            users.add(more + " more");
        }
        return users;
    }

    private static @Nullable String uses(Path process, Path dir) {
        if (linksBelow(process.resolve("cwd"), dir)) {
            return "working directory";
        }
        if (linksBelow(process.resolve("root"), dir)) {
            return "root directory";
        }
        try (DirectoryStream<Path> open = Files.newDirectoryStream(process.resolve("fd"))) {
            for (Path link : open) {
                if (linksBelow(link, dir)) {
                    return "open file";
                }
            }
        } catch (IOException e) {
            return null;
        }
        return null;
    }

    private static boolean linksBelow(Path link, Path dir) {
        try {
            return Files.readSymbolicLink(link).startsWith(dir);
        } catch (IOException e) {
            return false;
        }
    }
}
