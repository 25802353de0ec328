package org.keelfs.cli.session;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.ConfigFile;
import picocli.CommandLine.Option;

/** Options of commands that call the metadata server as an administrator. */
public final class AdminOptions {
    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = {
                "Directory created by scripts/up or `keelfs cluster`;",
                "default: /etc/keelfs, or ./run in a checkout."
            })
    @Nullable Path dir;

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description =
                    "Administrator's configuration; default: the admin.yaml found through --dir.")
    @Nullable Path config;

    /** Whether the command line names an administrator's settings. */
    public boolean isGiven() {
        return dir != null || config != null;
    }

    /** The files of this host, or those of {@code --dir}. */
    public InstallPaths paths() {
        return InstallPaths.of(dir);
    }

    /** Returns a connection to the metadata server, which is established by the first call. */
    public AdminConnection connect() throws Exception {
        return new AdminConnection(loadAsAdmin());
    }

    /** Like {@link #connect}, for the commands with which an administrator watches an upgrade. */
    public AdminConnection connectForStatus() throws IOException {
        return AdminConnection.forStatus(loadAsAdmin());
    }

    private AdminConfig loadAsAdmin() {
        if (isLoggedInUser()) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "only an administrator runs this command: your login is not enough; see --dir");
        }
        return load();
    }

    /**
     * Connects as an administrator, or as the logged-in user if that user has no administrator's
     * files and specifies none.
     */
    public AdminConnection connectAsAdminOrUser() throws Exception {
        if (isLoggedInUser()) {
            return AdminConnection.of(LoginFiles.ofThisUser());
        }
        if (!isGiven() && Files.notExists(paths().admin())) {
            throw new CliException(
                    ExitCode.USAGE,
                    "you are not logged in, and there is no "
                            + paths().admin()
                            + ": run `keelfs login`, or give --dir");
        }
        return connect();
    }

    /** Whether the caller has only a user's login, and no administrator's files. */
    public boolean isLoggedInUser() {
        return !isGiven()
                && LoginFiles.ofThisUser().isLoggedIn()
                && !(Files.isReadable(paths().admin()) && Files.isReadable(load().key()));
    }

    /** Reads the administrator's settings. Throws {@link CliException} if this host has none. */
    public AdminConfig load() {
        if (config == null
                && Files.notExists(paths().admin())
                && (dir == null || Files.isDirectory(paths().conf()))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "there is no "
                            + paths().admin()
                            + ": run this command on a host with a metadata server, or give --dir");
        }
        return ConfigFile.load(config == null ? paths().admin() : config, AdminConfig.class);
    }

    /**
     * Returns a connection that uses a host's administrator files, or null if this user cannot read
     * them.
     */
    public static @Nullable AdminConnection tryConnect(InstallPaths paths) throws IOException {
        AdminConfig found =
                Files.isReadable(paths.admin())
                        ? ConfigFile.load(paths.admin(), AdminConfig.class)
                        : null;
        return found != null && Files.isReadable(found.key()) ? new AdminConnection(found) : null;
    }
}
