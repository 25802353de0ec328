package org.keelfs.cli.mount;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;

/**
 * Configuration of a client from a file, the environment and the command line. The command line
 * wins.
 */
final class ClientSettings {
    private final @Nullable Path file;
    private final Map<String, String> options = new HashMap<>();

    ClientSettings(@Nullable Path file) {
        this.file = file;
    }

    /** Sets a value by its name in the file. */
    void set(String key, String value) {
        options.put(key, value);
    }

    /** Options of mount(8) that need no action here. */
    private static final Set<String> IGNORED =
            Set.of("defaults", "relatime", "auto", "noauto", "nofail", "_netdev");

    /** Words of mount(8) that reverse another one. */
    private static final Map<String, String> OPPOSITES =
            Map.of(
                    "rw", "ro",
                    "suid", "nosuid",
                    "dev", "nodev",
                    "exec", "noexec",
                    "atime", "noatime",
                    "diratime", "nodiratime");

    /**
     * Sets an option of {@code -o}: {@code key=value}, {@code key} for true, or a word of mount(8).
     */
    void setOption(String option) {
        String opposite = OPPOSITES.get(option);
        if (opposite != null) {
            set(opposite, "false");
            return;
        }
        if (IGNORED.contains(option)) {
            return;
        }
        int equals = option.indexOf('=');
        String key = (equals < 0 ? option : option.substring(0, equals)).replace('_', '-');
        if (!ConfigFile.hasSetting(MountConfig.class, key)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "unknown mount option '" + key + "' (see keelfs config describe mount)");
        }
        set(key, equals < 0 ? "true" : option.substring(equals + 1));
    }

    MountConfig conclude() {
        return ConfigFile.load(file, MountConfig.class, System.getenv(), options);
    }
}
