package org.keelfs.cli.session;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;

/**
 * Builds a client's configuration from a file, the environment and the command line. The command
 * line takes precedence.
 */
public final class ClientSettings {
    /** The first volume of a cluster, and the default of commands. */
    public static final String MAIN_VOLUME = "main";

    private final @Nullable Path file;
    private final Map<String, String> options = new HashMap<>();

    public ClientSettings(@Nullable Path file) {
        this.file = file;
    }

    /**
     * Returns the settings of the logged-in user.
     *
     * @param volume the volume, or null to use the user's only volume, or "main" if there is not
     *     exactly one
     */
    public static ClientSettings of(LoginFiles login, @Nullable String volume) throws IOException {
        var _ = login.validUntil();
        List<String> keys = login.volumes();
        String name =
                Objects.requireNonNullElse(
                        volume, keys.size() == 1 ? keys.getFirst() : MAIN_VOLUME);
        if (!keys.contains(name)) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "%s has no key of a volume '%s' on this device; see `keelfs whoami`"
                            .formatted(login.address().user(), name));
        }
        var settings = new ClientSettings(null);
        settings.set("volume", name);
        settings.set("metadata-host", login.server().host());
        settings.set("metadata-port", Integer.toString(login.server().port()));
        settings.set("ca", login.ca().toString());
        settings.set("cert", login.cert().toString());
        settings.set("key", login.key().toString());
        settings.set("password-file", login.secret(name).toString());
        settings.set("allow-other", "false");
        // A login has no settings file, so take the rack from the host, which may have specified
        // one when it joined.
        Path host = InstallPaths.of(null).client();
        if (Files.isReadable(host)
                && System.getenv().getOrDefault(ConfigFile.environmentName("rack"), "").isEmpty()) {
            settings.set("rack", ConfigFiles.setting(host, "rack"));
        }
        return settings;
    }

    /** Sets a value by its name in the file. */
    public void set(String key, String value) {
        options.put(key, value);
    }

    public MountConfig conclude() {
        return ConfigFile.load(file, MountConfig.class, System.getenv(), options);
    }
}
