package org.keelfs.cli.mount;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.client.mount.Mount;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.Successor;
import org.keelfs.client.mount.Supervisor;
import org.keelfs.config.ConfigFile;
import org.keelfs.fuse.kernel.MountFlag;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.fuse.kernel.Mounting;
import org.keelfs.process.BootWaits;
import org.keelfs.process.DaemonProcess;
import org.keelfs.wire.proto.RestartProto.MountHead;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs mount}. */
@Command(
        name = "mount",
        customSynopsis = {
            "keelfs mount [-o OPTIONS] [--config FILE | --dir CLUSTER_DIR]",
            "                    [--take-over] VOLUME DIR",
            "       keelfs mount --restart [--json] DIR"
        },
        footer = {
            "%nExample: keelfs mount main /mnt/keelfs",
            "Example: keelfs mount --restart /mnt/keelfs"
        },
        description = {
            "Mounts a volume and serves it until it is unmounted or stopped by a signal.",
            "`keelfs umount DIR`, SIGTERM and SIGINT flush all changes and unmount.",
            "If the process crashes, a new one takes over. A dead mount on DIR is replaced."
        })
public final class MountCommand implements Callable<Integer> {
    private static final Logger LOG = LoggerFactory.getLogger(MountCommand.class);

    /** The maximum number of symbolic links that Linux follows (path_resolution(7)). */
    private static final int LINKS_MAX = 40;

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "VOLUME",
            description = "Name of the volume, or VOLUME:/PATH for one of its directories.")
    String source = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "DIR",
            description = "An existing directory.")
    Path directory = Path.of("");

    @Option(
            names = "-o",
            paramLabel = "OPTIONS",
            split = ",",
            description =
                    "Settings as SETTING=VALUE,...; a setting alone means true. They"
                            + " override the environment and the file. `keelfs config describe mount`"
                            + " documents them. site=NAME selects a cluster that this host has"
                            + " joined with --site.")
    List<String> options = new ArrayList<>();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description =
                    "Configuration of the mount; default: your login, else client.yaml in /etc/keelfs, or in"
                            + " ./run/conf of a checkout.")
    @Nullable Path config;

    @Option(
            names = "--dir",
            paramLabel = "CLUSTER_DIR",
            description =
                    "Directory created by scripts/up or `keelfs cluster`. Its client.yaml"
                            + " is the configuration.")
    @Nullable Path dir;

    @Option(
            names = "--restart",
            description =
                    "Replace the process of the mount at DIR with a new one, which runs the installed"
                            + " version and reads the configuration again. Applications only pause.")
    boolean restart;

    @Option(
            names = "--take-over",
            description =
                    "If the volume is mounted at DIR already, take that mount over from its process,"
                            + " which may run in another container. Applications only pause.")
    boolean takesOver;

    @Option(names = "--json", description = "With --restart: print the result as JSON.")
    boolean json;

    @Mixin final HelperFlags helper = new HelperFlags();

    /** The flags of mount(8) that its helper mount.keelfs passes on. */
    static final class HelperFlags {
        @Option(names = "--sloppy", hidden = true, description = "Skip unknown options.")
        boolean isSloppy;

        @Option(names = "--fake", hidden = true, description = "Only check the settings.")
        boolean isFake;

        @Option(names = "--remount", hidden = true, description = "Change the flags of the mount.")
        boolean isRemount;

        @Option(
                names = "--mounted",
                hidden = true,
                description = "With --fake: only check that the running mount has this site.")
        boolean isMounted;
    }

    @Override
    public Integer call() throws IOException {
        boolean hasTwoWords = !directory.toString().isEmpty();
        if (restart) {
            if (source.isEmpty()
                    || hasTwoWords
                    || takesOver
                    || !options.isEmpty()
                    || config != null
                    || dir != null) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--restart needs the mount point and nothing else: keelfs mount --restart DIR");
            }
            return MountRestart.run(withoutLinks(Path.of(source)), json);
        }
        if (!hasTwoWords || json) {
            throw new CliException(
                    ExitCode.USAGE,
                    json
                            ? "--json needs --restart"
                            : "name the volume and the directory: keelfs mount VOLUME DIR");
        }
        if (helper.isRemount) {
            Path point = withoutLinks(directory);
            Set<MountFlag> flags = Remount.flags(point, options, helper.isSloppy);
            if (!helper.isFake) {
                Mounting.remount(point, flags);
            }
            return ExitCode.OK;
        }
        if (helper.isFake && helper.isMounted) {
            Remount.requireSite(withoutLinks(directory), given().get(MountWords.SITE));
            return ExitCode.OK;
        }
        if (helper.isFake) {
            var _ = settings(withoutLinks(directory)).conclude();
            return ExitCode.OK;
        }
        Supervisor supervisor = Supervisor.ofThisProcess().orElse(null);
        return supervisor == null || supervisor.purpose() == Supervisor.Purpose.FIRST
                ? mount(supervisor)
                : takeOver(supervisor);
    }

    /** Must not access the mount point, because no other process may be serving it. */
    private int takeOver(Supervisor supervisor) throws IOException {
        MountHead head = supervisor.readHead();
        // An edit of the configuration file must not keep the mount from recovering after a crash.
        MountConfig concluded =
                supervisor.purpose() != Supervisor.Purpose.SUCCESSOR
                        ? settings(Path.of(head.getMountPoint())).conclude()
                        : ConfigFile.conclude(
                                MountConfig.class,
                                head.getConfigurationMap(),
                                Map.of(),
                                "the previous process");
        return Successor.run(prepare(concluded), supervisor, head);
    }

    private static MountConfig prepare(MountConfig concluded) throws IOException {
        concluded.applyMemoryLimits();
        openAllJars();
        return concluded;
    }

    private int mount(@Nullable Supervisor supervisor) throws IOException {
        Path named = withoutLinks(directory);
        if (MountTable.typeAt(named).isPresent() && MountTable.hasZombie(named)) {
            MountPoint.abort(named); // Its supervisor was killed with it.
        }
        boolean replacesDeadMount = MountPoint.isDead(named);
        DaemonProcess.notReady();
        if (takesOver
                && supervisor != null
                && !replacesDeadMount
                && MountTable.isKeelfs(MountTable.typeAt(named).orElse(""))) {
            var _ = settings(named).conclude(); // Reports a wrong option at once.
            Successor.adoptAndExit(supervisor, named);
        }
        Path mountPoint = replacesDeadMount ? named : freeMountPoint(named);
        MountConfig concluded = prepare(settings(mountPoint).conclude());
        requireLocalCache(concluded, mountPoint);
        BootWaits.awaitClock(concluded.cert());
        if (!replacesDeadMount) {
            leaveContainersToOldProcess(mountPoint, concluded.stateDir());
        }
        return Mount.run(
                concluded,
                mountPoint,
                supervisor,
                () -> {
                    LOG.info("{} is mounted at {}", source, mountPoint);
                    if (!concluded.rack().isEmpty()) {
                        LOG.info(
                                "Reads prefer this host, then the rack {}",
                                Printable.of(concluded.rack()));
                    }

                    DaemonProcess.ready();
                    if (replacesDeadMount) {
                        exportAgain(mountPoint);
                    }
                });
    }

    /** Does not access the directory, because a cache disk that hangs must not stop the mount. */
    private static void requireLocalCache(MountConfig config, Path mountPoint) throws IOException {
        Path cache = Path.of(config.cacheDir()).normalize();
        if (cache.isAbsolute()
                && (cache.startsWith(mountPoint) || MountTable.volumeAt(cache) != null)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "cache-dir must be on a local disk, but " + cache + " is on Keelfs");
        }
    }

    private static void leaveContainersToOldProcess(Path mountPoint, Path stateDir)
            throws IOException {
        ProcessHandle old =
                MountTable.processOf(mountPoint).filter(MountTable::isConnected).orElse(null);
        if (old != null
                && Files.exists(stateDir)
                && MountTable.stateDirOf(old).equals(Optional.of(stateDir.toRealPath()))
                && MountTable.typeAt(mountPoint).isEmpty()) {
            LOG.info(
                    "Process {} still has an earlier mount, which is no longer at {}; this is a new mount",
                    old.pid(),
                    mountPoint);
            Mount.takeOver(stateDir);
        }
    }

    private static void exportAgain(Path mountPoint) {
        try {
            NfsServer.onReplaced(mountPoint);
        } catch (IOException | CliException e) {
            LOG.warn("Restart the NFS server, if it exports {}: {}", mountPoint, e.getMessage());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Opens all jars on the class path, by searching for a resource that does not exist. An upgrade
     * replaces the jars while a mount is running, and jars that are already open keep their old
     * contents.
     */
    public static void openAllJars() {
        var _ = MountCommand.class.getClassLoader().getResource("no/such/name");
    }

    /** The settings of {@code -o}. */
    Map<String, String> given() {
        return MountWords.settings(options, helper.isSloppy);
    }

    private ClientSettings settings(Path mountPoint) throws IOException {
        return settings(mountPoint, given());
    }

    ClientSettings settings(Path mountPoint, Map<String, String> given) throws IOException {
        String[] parts = source.split(":", 2);
        String volume = parts[0];
        String site = given.get(MountWords.SITE);
        Path home = site == null ? dir : directoryOfSite(site);
        InstallPaths paths = InstallPaths.of(home);
        LoginFiles login = LoginFiles.ofThisUser();
        // Several mounts share a login or client.yaml, and each needs an identity of its own.
        String name = URLEncoder.encode(mountPoint.toString(), StandardCharsets.UTF_8);
        ClientSettings settings;
        if (config == null && home == null && login.isLoggedIn()) {
            settings = ClientSettings.of(login, volume);
            settings.set("state-dir", login.mounts().resolve(name).toString());
        } else if (config == null && (home != null || Files.exists(paths.client()))) {
            settings = new ClientSettings(paths.client());
            settings.set("state-dir", paths.data().resolve("mounts").resolve(name).toString());
        } else if (config == null
                && !given.containsKey("metadata-port")
                && System.getenv()
                        .getOrDefault(ConfigFile.environmentName("metadata-port"), "")
                        .isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "you are not logged in, and there is no "
                            + paths.client()
                            + ": run `keelfs login` or `keelfs cluster join --client`, or give --config");
        } else {
            settings = new ClientSettings(config);
        }
        settings.set("volume", volume);
        if (source.endsWith(":") || options.contains("snapshot=") || options.contains("subdir=")) {
            // A script that passes an empty variable must not mount the whole live volume by
            // accident.
            throw new CliException(
                    ExitCode.USAGE, "the name of the snapshot or directory is empty");
        }
        if (parts.length > 1) {
            settings.set("subdir", "/" + parts[1]);
        }
        var others = new HashMap<>(given);
        others.remove(MountWords.SITE);
        others.forEach(settings::set);
        return settings;
    }

    private Path directoryOfSite(String site) {
        if (config != null) {
            throw new CliException(ExitCode.USAGE, "give either site=NAME or --config");
        }
        Path home = InstallPaths.siteDirectory(dir, site);
        if (Files.notExists(InstallPaths.of(home).client())) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "this host has no site '%s' in %s: run `keelfs cluster join --client --site %s`"
                            .formatted(site, home.getParent(), site));
        }
        return home;
    }

    /**
     * Resolves symbolic links. Unlike {@code toRealPath}, it does not access a mount that the links
     * lead to.
     */
    private static Path withoutLinks(Path directory) throws IOException {
        Path at = MountTable.pointAt(directory);
        for (int i = 0;
                i < LINKS_MAX && MountTable.typeAt(at).isEmpty() && Files.isSymbolicLink(at);
                i++) {
            at = MountTable.pointAt(at.resolveSibling(Files.readSymbolicLink(at)));
        }
        return at;
    }

    private Path freeMountPoint(Path mountPoint) throws IOException {
        if (MountTable.typeAt(mountPoint).isPresent()) {
            throw new CliException(
                    ExitCode.IN_USE, "something is mounted at " + directory + " already");
        }
        if (!Files.exists(mountPoint)) {
            throw new CliException(ExitCode.NOT_FOUND, "no such directory: " + directory);
        }
        if (!Files.isDirectory(mountPoint)) {
            throw new CliException(ExitCode.USAGE, "not a directory: " + directory);
        }
        return mountPoint.toRealPath();
    }
}
