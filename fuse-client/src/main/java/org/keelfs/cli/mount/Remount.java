package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.fuse.kernel.MountFlag;
import picocli.CommandLine;

/**
 * Checks {@code mount -o remount} against the command line of the running mount. Only the flags
 * that the kernel alone enforces can change. Stateless.
 */
final class Remount {
    private static final Set<String> CHANGEABLE =
            Set.of("ro", "nosuid", "nodev", "noexec", "nosymfollow");

    /** mount(8) turns these flags off by leaving them out, as it does with the changeable ones. */
    private static final Set<String> FIXED_FLAGS = Set.of("sync", "noatime", "nodiratime");

    /** The words of FUSE, which mount(8) repeats from /proc/mounts. */
    private static final String OF_FUSE = "(user_id|group_id|blksize)=.*|default_permissions";

    private Remount() {}

    /** Returns the mount's new flags, or throws if the words ask for any other change. */
    static Set<MountFlag> flags(Path point, List<String> words, boolean isSloppy)
            throws IOException {
        MountCommand running = commandOf(point);
        Map<String, String> given = running.given();
        Map<String, String> before = ConfigFile.values(running.settings(point, given).conclude());

        var wanted = new HashMap<>(given);
        wanted.keySet().removeAll(CHANGEABLE);
        wanted.keySet().removeAll(FIXED_FLAGS);
        // A flag that the mount's own options have turned off stays off, whatever the file says.
        given.forEach(
                (key, value) -> {
                    if (value.equals("false")) {
                        wanted.put(key, value);
                    }
                });
        wanted.putAll(
                MountWords.settings(
                        words.stream().filter(word -> !word.matches(OF_FUSE)).toList(), isSloppy));
        requireSite(point, wanted.get(MountWords.SITE));
        MountConfig after = running.settings(point, wanted).conclude();

        Map<String, String> values = ConfigFile.values(after);
        var changed = new TreeSet<>(before.keySet());
        changed.addAll(values.keySet());
        changed.removeIf(
                key ->
                        CHANGEABLE.contains(key)
                                || Objects.equals(before.get(key), values.get(key)));
        if (!changed.isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a change of " + String.join(", ", changed) + " needs a new mount");
        }
        if (after.flags().contains(MountFlag.RO) && !words.contains("ro")) {
            throw new CliException(
                    ExitCode.USAGE,
                    "cannot remount %s read-write: %s"
                            .formatted(
                                    point,
                                    after.ro()
                                            ? "its configuration has `ro: true`, which keeps it read-only"
                                            : "a snapshot is read-only"));
        }
        return after.flags();
    }

    /**
     * Throws IN_USE if the running mount is of another site, which /proc/mounts does not show.
     *
     * @param site null for the host's own cluster
     */
    static void requireSite(Path point, @Nullable String site) throws IOException {
        String running = commandOf(point).given().get(MountWords.SITE);
        if (!Objects.equals(running, site)) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "%s is mounted from %s: unmount it first"
                            .formatted(
                                    point,
                                    running == null
                                            ? "this host's own cluster"
                                            : "the site " + running));
        }
    }

    private static MountCommand commandOf(Path point) throws IOException {
        long pid =
                MountTable.processOf(point)
                        .orElseThrow(
                                () ->
                                        new CliException(
                                                ExitCode.NOT_FOUND,
                                                "no process serves a mount at " + point))
                        .pid();
        Path proc = Path.of("/proc", Long.toString(pid));
        List<String> arguments = MountTable.arguments(proc);
        var command = new MountCommand();
        var _ =
                new CommandLine(command)
                        .setExpandAtFiles(false)
                        .setUnmatchedArgumentsAllowed(true)
                        .parseArgs(
                                arguments.stream()
                                        .skip(arguments.indexOf("mount") + 1L)
                                        .toArray(String[]::new));
        Path directory = Files.readSymbolicLink(proc.resolve("cwd"));
        command.config = command.config == null ? null : directory.resolve(command.config);
        command.dir = command.dir == null ? null : directory.resolve(command.dir);
        return command;
    }
}
