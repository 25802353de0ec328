package org.keelfs.cli.session;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.base.Release;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.Owner;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.block.BlockDevices;
import org.keelfs.client.mount.ClientKind;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.client.pack.ChunkMapComparison;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.config.ConfigFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.proto.MetadataProto.PackRunCounts;
import org.keelfs.wire.proto.PeopleProto.NamedId;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesRequest;
import picocli.CommandLine.Option;

/**
 * A file system client that a command runs in its own process, so that it can work on the files of
 * a volume without a mount. It has its own session at the metadata server, and makes its calls as
 * the user who runs the command. Closing it flushes all changes.
 */
public final class VolumeSession implements AutoCloseable {

    private final ClientStack stack;
    private final Call call;
    private final VolumeFiles files;
    private final BlockDevices devices;

    /** Options of commands that work on the files of a volume. */
    public static final class Options {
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
                        "Client configuration file; default: your login, or else the"
                                + " client.yaml found through --dir.")
        @Nullable Path config;

        @Option(
                names = "--volume",
                paramLabel = "VOLUME",
                description = "Name of the volume; default: the configured volume.")
        @Nullable String volume;

        @Option(
                names = "--transport",
                paramLabel = "PROTOCOL",
                description = "tcp or quic; default: as configured, or else tcp.")
        @Nullable String transport;

        /** The files of this host. */
        public InstallPaths paths() {
            return InstallPaths.of(dir);
        }

        /** Whether a configuration or a volume is named. */
        public boolean namesVolume() {
            return config != null || volume != null;
        }

        /** Whether a directory, a configuration or a volume is named. */
        public boolean isGiven() {
            return dir != null || namesVolume();
        }

        /** The options that name the cluster and the volume, as arguments for a child process. */
        public List<String> arguments() {
            var arguments = new ArrayList<String>();
            if (dir != null) {
                arguments.add("--dir=" + dir);
            }
            if (config != null) {
                arguments.add("--config=" + config);
            }
            if (volume != null) {
                arguments.add("--volume=" + volume);
            }
            return arguments;
        }

        /** Whether the command would authenticate with a user's login. */
        public boolean usesLogin() {
            return config == null && dir == null && LoginFiles.ofThisUser().isLoggedIn();
        }

        /**
         * Returns a copy of these options for another volume, which uses this host's configuration
         * rather than a user's login.
         */
        public Options ofHost(String name) {
            var other = new Options();
            other.config = paths().client();
            other.volume = name;
            other.transport = transport;
            return other;
        }

        /** Returns the client settings, for use without a session. */
        public MountConfig hostSettings() throws IOException {
            ClientSettings settings = settings(Map.of());
            // The setting is mandatory, but only a session stores state, so any path will do.
            settings.set("state-dir", paths().client().toString());
            return settings.conclude();
        }

        /**
         * Opens a connection that does not need the volume's key. It authenticates with the user's
         * login, or else with the administrator's files, or else as this host.
         */
        public VolumeConnection connect() throws IOException {
            AdminConnection admin =
                    config == null && !usesLogin() ? AdminOptions.tryConnect(paths()) : null;
            if (admin != null) {
                Map<String, String> host =
                        Files.isReadable(paths().client())
                                ? ConfigFile.read(paths().client())
                                : Map.of();
                return new VolumeConnection(
                        admin,
                        volume == null
                                ? host.getOrDefault("volume", ClientSettings.MAIN_VOLUME)
                                : volume);
            }
            MountConfig host = hostSettings();
            return new VolumeConnection(
                    new AdminConnection(
                            new AdminConfig(
                                    host.metadataHost(),
                                    host.metadataPort(),
                                    host.ca(),
                                    host.cert(),
                                    host.key())),
                    host.volume());
        }

        /**
         * Returns the given options, each preceded by a space, for use in a command that a message
         * suggests.
         */
        public String words() {
            return (dir == null ? "" : " --dir " + dir)
                    + (config == null ? "" : " --config " + config)
                    + (volume == null ? "" : " --volume " + volume);
        }

        /** Returns a copy of these options for the volume that contains a path. */
        public Options of(VolumePath path) throws IOException {
            var other = new Options();
            other.dir = dir;
            other.config = config;
            other.transport = transport;
            other.volume = path.volume(volume);
            if (path.mount() instanceof MountTable.VolumeMount mount
                    && mount.root().getNameCount() > 0) {
                path.requireCluster(other.hostSettings().ca());
            }
            return other;
        }

        /**
         * Converts an absolute path on a mount into a path in its volume, and points these options
         * at that volume. A path that exists in the currently selected volume is left as it is,
         * because a volume that is mounted on /home may itself have a directory /home.
         */
        public String locate(String text) throws IOException {
            VolumePath path = VolumePath.onMount(text);
            if (path == null || exists(text)) {
                VolumePath.warnIfOnMount(text);
                return text;
            }
            volume = path.volume(volume);
            path.requireCluster(hostSettings().ca());
            return VolumePath.text(path.names());
        }

        private boolean exists(String path) throws IOException {
            VolumeSession session;
            try {
                session = open();
            } catch (RuntimeException e) {
                // The user may have no permission for the default volume, or there may be none.
                if (List.of(ExitCode.NOT_FOUND, ExitCode.REFUSED, ExitCode.USAGE)
                        .contains(ExitCode.of(e))) {
                    return false;
                }
                throw e;
            }
            try (session) {
                var _ = session.files().attributes(path);
                return true;
            } catch (FsException e) {
                if (e.errno() == Errno.ENOENT) {
                    return false;
                }
                throw e;
            }
        }

        public VolumeSession open() throws IOException {
            return open("(command)", Map.of());
        }

        /**
         * Opens a session that waits through outages, as a mount does.
         *
         * @param purpose names this client in {@code keelfs status}
         */
        public VolumeSession openDaemon(String purpose) throws IOException {
            return open(ClientKind.DAEMON, purpose, Map.of());
        }

        private ClientSettings settings(Map<String, String> overrides) throws IOException {
            LoginFiles login = LoginFiles.ofThisUser();
            if (config == null && dir == null && !login.isLoggedIn()) {
                Path usual = InstallPaths.of(null).client();
                if (Files.notExists(usual)) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "you are not logged in, and there is no "
                                    + usual
                                    + ": run `keelfs login`, or give --dir");
                }
            }
            var settings =
                    usesLogin()
                            ? ClientSettings.of(login, volume)
                            : new ClientSettings(
                                    config == null ? InstallPaths.of(dir).client() : config);
            overrides.forEach(settings::set);
            if (transport != null) {
                settings.set("transport", transport);
            }
            if (volume != null) {
                settings.set("volume", volume);
            }
            return settings;
        }

        /**
         * @param overrides settings that replace those of the configuration
         */
        public VolumeSession open(String purpose, Map<String, String> overrides)
                throws IOException {
            return open(ClientKind.COMMAND, purpose, overrides);
        }

        private VolumeSession open(ClientKind kind, String purpose, Map<String, String> overrides)
                throws IOException {
            ClientSettings settings = settings(overrides);
            // Each command needs its own identity, because several commands and mounts may run at
            // once.
            Path stateDir = Files.createTempDirectory("keelfs-client-");
            settings.set("state-dir", stateDir.toString());
            // Clean up when the process exits, including after Ctrl-C.
            Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(stateDir)));
            ClientStack stack = ClientStack.open(settings.conclude(), kind, purpose);
            Runtime.getRuntime().addShutdownHook(new Thread(stack::abandon));
            return new VolumeSession(stack);
        }
    }

    /** Takes over an open client. */
    public VolumeSession(ClientStack stack) throws IOException {
        this.stack = stack;
        int pid = Math.toIntExact(ProcessHandle.current().pid());
        this.call = new Call(caller(), pid, Integer.parseInt(ownStatus("Umask"), 8), true);
        this.files = new VolumeFiles(stack.fileSystem(), call);
        this.devices = stack.devices(call);
    }

    /**
     * Adds to an I/O error the reason why a node is unreachable, if a timeout alone does not reveal
     * the cause.
     */
    public FsException explained(FsException error) {
        String failure = stack.hiddenFailure();
        String message = String.valueOf(error.getMessage());
        return error.errno() != Errno.EIO
                        || failure == null
                        || message.contains("UDP port")
                        || Release.awaitsUpgrade(message)
                ? error
                : new FsException(Errno.EIO, message + " [" + failure + "]", error);
    }

    /** All parts of this client. */
    public ClientStack stack() {
        return stack;
    }

    /** Asks the metadata server for the ids or names of users and groups. */
    public List<NamedId> resolve(ResolveNamesRequest.Builder request) {
        return stack.resolve(request.build());
    }

    /** The block devices of the volume, as this command's user sees them. */
    public BlockDevices devices() {
        return devices;
    }

    /** {@link ClientStack#writeBackSteps}. */
    public long writeBackSteps() {
        return stack.writeBackSteps();
    }

    public VolumeFiles files() {
        return files;
    }

    public VolumeSnapshots snapshots() {
        return stack.snapshots();
    }

    public FileSystem fileSystem() {
        return stack.fileSystem();
    }

    /** The user of this command, for calls of the file system. */
    public Call call() {
        return call;
    }

    /** Makes all changes durable. Throws if a change cannot be saved, or was lost before. */
    public void sync() {
        int missing = stack.flush().size() + stack.vfs().finalFlush().lost().size();
        if (missing > 0) {
            throw new CliException(
                    ExitCode.UNSAVED,
                    "could not save the changes of " + Plural.of(missing, "file"));
        }
    }

    /** Tells which files share their chunks. */
    public ChunkMapComparison chunkMaps() {
        return stack.chunkMaps();
    }

    /** Reports the progress of an erasure coding run to the metadata server, for the dashboard. */
    public void reportPackRun(Supplier<PackRunCounts> counts) {
        stack.inspector().reportPackRun(counts);
    }

    /** A new packer. The caller closes it. */
    public Packer packer() {
        return stack.packer();
    }

    /**
     * Returns whether the server would let this session write a file. The server lets the owner
     * write regardless of the mode.
     */
    public boolean mayWrite(Attributes file) {
        SessionPrivileges privileges = stack.fileSystem().privileges();
        return (privileges.role() != VolumeRole.READER && privileges.hasUid(file.uid()))
                || stack.checked().mayWrite(call, file.inode());
    }

    /** The user of this command. */
    private static Caller caller() throws IOException {
        Owner user = Owner.ofThisProcess();
        Stream<String> groups =
                Stream.of(ownStatus("Groups").split("\\s+")).filter(group -> !group.isEmpty());
        return new Caller(
                user.uid(), user.gid(), groups.mapToInt(Integer::parseUnsignedInt).toArray());
    }

    /** A field of proc_pid_status(5). */
    private static String ownStatus(String field) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/status"))) {
            if (line.startsWith(field + ":")) {
                return line.substring(field.length() + 1).strip();
            }
        }
        throw new IOException("/proc/self/status has no field " + field);
    }

    @Override
    public void close() {
        List<String> unsaved;
        try {
            unsaved = stack.flush();
        } finally {
            stack.close();
        }
        if (!unsaved.isEmpty()) {
            throw new CliException(
                    ExitCode.UNSAVED, "could not save " + String.join(", ", unsaved));
        }
    }

    private static void remove(Path directory) {
        try (Stream<Path> all = Files.walk(directory)) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
