package org.keelfs.cli.host;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.SecretFile;

/**
 * The locations of a cluster's files on this host. {@code scripts/up} and {@code --dir} keep them
 * all under one directory, whereas the installed package follows Debian's layout.
 *
 * @param conf configuration files
 * @param pki certificates and keys
 * @param nodePki certificates and keys of storage nodes, which must not be able to read the others
 * @param secret volume passwords
 * @param data data stores, and the identities of mounts
 * @param log logs of processes that run without systemd
 */
public record InstallPaths(Path conf, Path pki, Path nodePki, Path secret, Path data, Path log) {
    private static final Path ETC = Path.of("/etc/keelfs");
    private static final Path VAR = Path.of("/var/lib/keelfs");

    /** Not below {@link #VAR}, whose owner, the metadata server, must not get a password. */
    private static final Path SITES = Path.of("/var/lib/keelfs-sites");

    /** Whether this program comes from a package, a tarball or an image, and not a checkout. */
    public static final boolean INSTALLED = Boolean.getBoolean("keelfs.installed");

    /**
     * @param dir the directory that contains all files, or null for the default: the package's
     *     paths if Keelfs is installed, or {@code run} in a source checkout
     */
    public static InstallPaths of(@Nullable Path dir) {
        if (dir == null && INSTALLED) {
            return new InstallPaths(
                    ETC,
                    VAR.resolve("pki"),
                    Path.of("/var/lib/keelfs-node"),
                    ETC.resolve("secret"),
                    VAR,
                    Path.of("/var/log/keelfs"));
        }
        Path all = (dir == null ? Path.of("run") : dir).toAbsolutePath().normalize();
        return new InstallPaths(
                all.resolve("conf"),
                all.resolve("pki"),
                all.resolve("node-pki"),
                all.resolve("secret"),
                all.resolve("data"),
                all.resolve("log"));
    }

    /**
     * Returns the directory with this host's client files for a further cluster. It has the layout
     * of {@code --dir}, and shares no file with the host's own cluster.
     *
     * @param dir as for {@link #of}
     */
    public static Path siteDirectory(@Nullable Path dir, String site) {
        if (!site.matches("[A-Za-z0-9][A-Za-z0-9_-]{0,62}")) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the name of a site has 1 to 63 letters, digits, '-' and '_', and begins with a letter or digit");
        }
        return (dir == null && INSTALLED ? SITES : of(dir).conf.resolveSibling("sites"))
                .resolve(site);
    }

    /** Configuration file of a process, for example {@code node1}. */
    public Path config(String name) {
        return conf.resolve(name + ".yaml");
    }

    /** Configuration of `status`, `node` and other commands of an administrator. */
    public Path admin() {
        return config("admin");
    }

    /** Configuration of mounts, `put`, `get` and `ls`. */
    public Path client() {
        return config("client");
    }

    /** The password file of the volume that the configuration files refer to. */
    public Path password() {
        return secret.resolve(SecretFile.FIRST_PASSWORD);
    }

    /** The key of the encrypted backups of the metadata. */
    public Path backupKey() {
        return secret.resolve("backup.key");
    }

    /**
     * The options of {@code keelfs coord}. This file exists only in directories used by that
     * command.
     */
    public Path coord() {
        return config("coord");
    }
}
