package org.keelfs.cli.admin;

import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.config.ConfigFile;
import picocli.CommandLine.Option;

/** Options of commands that call the metadata server as an administrator. */
public final class AdminOptions {
    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = {
                "A directory that scripts/up or `keelfs cluster` made;",
                "default: /etc/keelfs, or ./run in a checkout."
            })
    @Nullable Path dir;

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = "Where the cluster is; default: admin.yaml of that directory.")
    @Nullable Path config;

    /** Whether the command line names an administrator's settings. */
    boolean isGiven() {
        return dir != null || config != null;
    }

    InstallPaths paths() {
        return InstallPaths.of(dir);
    }

    /** A connection to the metadata server. It connects with the first call. */
    public AdminConnection connect() throws Exception {
        return new AdminConnection(load());
    }

    /**
     * The same, or a connection of the person who has logged in, if she has no administrator's
     * files and names none.
     */
    AdminConnection connectAsAdminOrPerson() throws Exception {
        return isPerson() ? AdminConnection.of(LoginFiles.ofThisUser()) : connect();
    }

    boolean isPerson() {
        return !isGiven()
                && LoginFiles.ofThisUser().isLoggedIn()
                && !(Files.isReadable(paths().admin()) && Files.isReadable(load().key()));
    }

    AdminConfig load() {
        return ConfigFile.load(config == null ? paths().admin() : config, AdminConfig.class);
    }
}
