package org.keelfs.cli.mount;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;

/** Translates the words of {@code -o} into settings of a mount. Stateless. */
final class MountWords {
    /** The only key that is not a setting. It selects the configuration file. */
    static final String SITE = "site";

    /**
     * Options that mount(8) and systemd act on themselves, or that ask for what Keelfs does anyway.
     * mount(8) may also pass an empty word.
     */
    private static final Pattern IGNORED =
            Pattern.compile(
                    "|defaults|nofail|_netdev|silent|loud|nomand|(user|comment)=.*|[xX]-.*"
                            + "|(no)?(auto|users?|owner|group|relatime|lazytime|iversion)");

    private static final Map<String, String> SYNONYMS =
            Map.of(
                    "rw", "ro=false",
                    "suid", "nosuid=false",
                    "dev", "nodev=false",
                    "exec", "noexec=false",
                    "atime", "noatime=false",
                    "diratime", "nodiratime=false",
                    "nostrictatime", "strictatime=false",
                    "symfollow", "nosymfollow=false",
                    "async", "sync=false",
                    "dirsync", "sync-namespace");

    private MountWords() {}

    /**
     * Returns the settings by their keys. A word is {@code key=value}, {@code key} alone for true,
     * or a standard option of mount(8). The last word for a key counts.
     *
     * @param isSloppy whether to skip unknown words
     */
    static Map<String, String> settings(List<String> words, boolean isSloppy) {
        var settings = new HashMap<String, String>();
        for (String word : words) {
            String[] parts = SYNONYMS.getOrDefault(word, word).split("=", 2);
            String key = parts[0].replace('_', '-');
            if (key.equals(SITE)) {
                settings.put(key, parts.length > 1 ? parts[1] : "");
            } else if (ConfigFile.hasSetting(MountConfig.class, key)) {
                settings.put(key, parts.length > 1 ? parts[1] : "true");
            } else if (!isSloppy && !IGNORED.matcher(word).matches()) {
                throw new CliException(
                        ExitCode.USAGE,
                        "unknown mount option '" + key + "' (see keelfs config describe mount)");
            }
        }
        return settings;
    }
}
