package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.fuse.kernel.ListedMount;

/**
 * Finds mounted file systems, and the processes that serve them, by reading proc(5). It never
 * accesses the mounts themselves, because a hung mount would block this process.
 */
public final class MountTable {
    private MountTable() {}

    /**
     * Returns the absolute path of a mount point that a user specified. Only the parent is
     * resolved, because the mount point itself may be a hung mount.
     */
    public static Path pointAt(Path directory) throws IOException {
        Path named = directory.toAbsolutePath().normalize();
        Path parent = named.getParent();
        return parent == null || !Files.isDirectory(parent)
                ? named
                : parent.toRealPath().resolve(named.getFileName());
    }

    /**
     * Returns the type of the file system mounted on exactly this path, or of the topmost one if
     * there are several. An automounter's trigger is ignored, because it exists to be mounted over.
     */
    public static Optional<String> typeAt(Path path) throws IOException {
        return typeAt(path, ListedMount.of("self"));
    }

    static Optional<String> typeAt(Path path, List<ListedMount> mounts) {
        return mounts.stream()
                .filter(mount -> mount.point().equals(path.toString()))
                .map(mount -> mount.mounted().type())
                .reduce((_, later) -> later)
                .filter(type -> !type.equals("autofs"));
    }

    /** The mount points of all Keelfs mounts. */
    public static List<Path> points() throws IOException {
        List<ListedMount> mounts = ListedMount.of("self");
        return mounts.stream()
                .filter(mount -> isKeelfs(mount.mounted().type()))
                .map(mount -> Path.of(mount.point()))
                .filter(point -> isKeelfs(typeAt(point, mounts).orElse("")))
                .distinct()
                .toList();
    }

    public static boolean isMountedBelow(Path dir) throws IOException {
        return !pointsBelow(dir).isEmpty();
    }

    /** The mount points of all file systems within a directory, except the directory itself. */
    public static Set<Path> pointsBelow(Path dir) throws IOException {
        return ListedMount.of("self").stream()
                .map(mount -> Path.of(mount.point()))
                .filter(point -> point.startsWith(dir) && !point.equals(dir))
                .collect(Collectors.toSet());
    }

    /**
     * Returns the mount point of the Keelfs mount that contains a path. Symbolic links in the path
     * are not followed.
     *
     * @throws CliException if there is none
     */
    public static Path mountOf(Path path) throws IOException {
        List<ListedMount> mounts = ListedMount.of("self");
        for (Path at = path.toAbsolutePath().normalize(); at != null; at = at.getParent()) {
            if (isKeelfs(typeAt(at, mounts).orElse(""))) {
                return at;
            }
        }
        throw new CliException(ExitCode.NOT_FOUND, path + " is not on a mount of Keelfs");
    }

    /**
     * A mount of Keelfs.
     *
     * @param root the directory of the volume that it shows
     */
    public record VolumeMount(Path point, String volume, Path root) {}

    /**
     * Returns the mount that contains an absolute, normalized path, or null if the path is on a
     * file system other than Keelfs.
     */
    public static @Nullable VolumeMount volumeAt(Path path) throws IOException {
        ListedMount mount = ListedMount.covering(path).orElse(null);
        if (mount == null || !isKeelfs(mount.mounted().type())) {
            return null;
        }
        String[] source = mount.mounted().source().replaceFirst("^keelfs:", "").split(":/", 2);
        Path root = Path.of("/", source.length > 1 ? source[1] : "", mount.root());
        return new VolumeMount(Path.of(mount.point()), source[0], root);
    }

    /**
     * Finds the process that runs for as long as a mount does, by its command line. This is the
     * mount's supervisor if it has one. A mount that a newer one has taken over from is ignored.
     */
    public static Optional<ProcessHandle> processOf(Path mountPoint) {
        ProcessHandle own = supervisorOr(ProcessHandle.current());
        return ProcessHandle.allProcesses()
                .filter(process -> serves(procOf(process), mountPoint))
                .map(MountTable::supervisorOr)
                .filter(process -> !process.equals(own))
                .filter(
                        process ->
                                openFiles(process)
                                        .noneMatch(file -> file.endsWith("mount.lock (deleted)")))
                .max(Comparator.comparing(MountTable::hasStateDir));
    }

    private static boolean hasStateDir(ProcessHandle process) {
        return stateDirOf(process).isPresent();
    }

    /** Returns the supervisor of a mount's process, or the process itself if it has none. */
    public static ProcessHandle supervisorOr(ProcessHandle process) {
        return process.parent().filter(MountTable::isSupervisor).orElse(process);
    }

    private static boolean isSupervisor(ProcessHandle process) {
        return supervisorAt(arguments(procOf(process))) >= 0;
    }

    /** The position of the supervisor's script in a command line, or -1. */
    private static int supervisorAt(List<String> arguments) {
        return arguments.size() > 1 && arguments.get(1).endsWith("/" + Launcher.SUPERVISOR)
                ? 1
                : -1;
    }

    /**
     * Returns whether the process of a mount was killed but cannot exit, because one of its threads
     * is blocked in the kernel. In that state, only the blocked thread still shows the command
     * line.
     */
    public static boolean hasZombie(Path mountPoint) {
        return processOf(mountPoint).isEmpty()
                && ProcessHandle.allProcesses()
                        .map(MountTable::procOf)
                        .filter(proc -> String.join("", arguments(proc)).isEmpty())
                        .flatMap(
                                proc ->
                                        Stream.ofNullable(
                                                proc.resolve("task").toFile().listFiles()))
                        .flatMap(Arrays::stream)
                        .anyMatch(thread -> serves(thread.toPath(), mountPoint));
    }

    private static Path procOf(ProcessHandle process) {
        return Path.of("/proc", Long.toString(process.pid()));
    }

    /** The state directory of a mount's process, found by its open lock file. */
    public static Optional<Path> stateDirOf(ProcessHandle process) {
        return openFiles(process)
                .filter(file -> file.endsWith("mount.lock"))
                .findFirst()
                .map(Path::getParent);
    }

    /** Whether the kernel can still send requests to a mount's process. */
    public static boolean isConnected(ProcessHandle process) {
        return openFiles(process).anyMatch(Path.of("/dev/fuse")::equals);
    }

    /** For a supervisor, these are the files of its children. */
    private static Stream<Path> openFiles(ProcessHandle process) {
        return (isSupervisor(process) ? process.children() : Stream.of(process))
                .flatMap(each -> Stream.ofNullable(procOf(each).resolve("fd").toFile().listFiles()))
                .flatMap(Arrays::stream)
                .flatMap(link -> Stream.ofNullable(target(link.toPath())));
    }

    /**
     * A mount point at which some process sees a file system.
     *
     * @param point the path in the mount namespace of that process
     */
    public record Holder(long pid, Path point) {
        /**
         * The path by which this process reaches the mount point, provided that it may inspect the
         * other process.
         */
        public Path path() {
            return Path.of("/proc/" + pid + "/root" + point);
        }
    }

    /**
     * Lists the mounts of a file system in all mount namespaces that have a visible process. Each
     * mount is listed once.
     *
     * @param device as "major:minor"
     */
    public static List<Holder> holdersOf(String device) {
        var byMountId = new LinkedHashMap<String, Holder>();
        for (ProcessHandle process : ProcessHandle.allProcesses().toList()) {
            for (ListedMount mount : mountsOf(process)) {
                if (mount.mounted().device().equals(device)) {
                    byMountId.putIfAbsent(
                            mount.id(), new Holder(process.pid(), Path.of(mount.point())));
                }
            }
        }
        return List.copyOf(byMountId.values());
    }

    private static List<ListedMount> mountsOf(ProcessHandle process) {
        try {
            return ListedMount.of(Long.toString(process.pid()));
        } catch (IOException _) {
            return List.of(); // The process has exited.
        }
    }

    /**
     * Returns whether this file system type belongs to Keelfs. A mount that is told of sync(2) has
     * the type {@code fuseblk.keelfs}.
     */
    public static boolean isKeelfs(String type) {
        return type.equals("fuse.keelfs") || type.equals("fuseblk.keelfs");
    }

    private static boolean serves(Path proc, Path mountPoint) {
        List<String> arguments = arguments(proc);
        // The supervisor's arguments are the launcher and its arguments.
        int main =
                supervisorAt(arguments) >= 0
                        ? supervisorAt(arguments) + 1
                        : arguments.indexOf(Launcher.MAIN_CLASS);
        if (main < 0
                || arguments.size() <= main + 1
                || !arguments.get(main + 1).equals("mount")
                || arguments.stream().anyMatch(each -> each.matches("--(restart|remount|fake)"))) {
            return false;
        }
        Path directory = target(proc.resolve("cwd"));
        return arguments.stream()
                .skip(main + 2L)
                .anyMatch(argument -> resolves(directory, argument, mountPoint));
    }

    private static boolean resolves(@Nullable Path directory, String argument, Path mountPoint) {
        try {
            Path path = Path.of(argument);
            return (directory == null ? path : directory.resolve(path))
                    .normalize()
                    .equals(mountPoint);
        } catch (java.nio.file.InvalidPathException _) {
            return false;
        }
    }

    /**
     * Returns the command line of a process, given its directory in proc(5), or an empty list if it
     * cannot be read.
     */
    public static List<String> arguments(Path proc) {
        try {
            return List.of(Files.readString(proc.resolve("cmdline")).split("\0"));
        } catch (IOException _) {
            // The process has exited or belongs to another user.
            return List.of();
        }
    }

    private static @Nullable Path target(Path link) {
        try {
            return Files.readSymbolicLink(link);
        } catch (IOException _) {
            return null;
        }
    }
}
