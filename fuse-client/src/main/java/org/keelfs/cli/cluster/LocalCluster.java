package org.keelfs.cli.cluster;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Poll;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;

/**
 * The files of a cluster that runs on this host in a single directory: configuration, certificates
 * and the volume's password. Each file is created only once, so that a user's changes are
 * preserved.
 */
final class LocalCluster {
    private static final String LOCALHOST = "127.0.0.1";

    /** The port range lies below the kernel's ephemeral ports. */
    private static final int PORT_MIN = 20_000;

    private static final int PORTS = 11_000;

    /**
     * How often a port is checked before it is considered taken, because the kernel may still be
     * closing the sockets of a process that was just killed.
     */
    private static final int TAKEN_LOOKS = 30;

    static final List<String> DIRECTORIES =
            List.of("conf", "data", "log", "pid", "pki", "secret", "tmp");

    /**
     * How long to wait for another `up` or `down` in this directory, which finishes within this
     * time.
     */
    private static final long LOCK_S = 120;

    /** The numbers that `up` was asked for. */
    record Size(int nodes, int replicas, int mounts) {}

    private final Path directory;
    private final InstallPaths paths;
    private final ConfigFiles files;
    private int nextPort;

    /**
     * @param basePort the first port to use, or 0 for a random one
     */
    LocalCluster(Path directory, int basePort) {
        this.directory = directory;
        this.paths = InstallPaths.of(directory);
        this.files = new ConfigFiles(paths);
        this.nextPort = basePort == 0 ? PORT_MIN + new SecureRandom().nextInt(PORTS) : basePort;
    }

    /** The cluster of a directory, which is made if it is missing. */
    static LocalCluster at(Path directory, int basePort) throws IOException {
        Path dir = directory.toAbsolutePath().normalize();
        if (dir.toString().matches("(?s).*[\"\\\\\n].*")) {
            throw new CliException(
                    ExitCode.USAGE,
                    "no quotes, backslashes or line ends in the name of the directory, please");
        }
        if (!Files.exists(dir)) {
            Files.createDirectories(dir);
            // Other users may use the mount. Everything beside it is private.
            Files.setPosixFilePermissions(dir, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
        return new LocalCluster(dir.toRealPath(), basePort);
    }

    Path directory() {
        return directory;
    }

    InstallPaths paths() {
        return paths;
    }

    ConfigFiles files() {
        return files;
    }

    /** File with the {@link Size}. {@code up} makes this file first. */
    private Path size() {
        return paths.config("cluster");
    }

    /** Files with process ids and mount points. */
    Path pid(String file) {
        return directory.resolve("pid").resolve(file);
    }

    /**
     * Refuses a directory that contains unrelated files, because {@code down} would remove them.
     */
    void requireNoFilesOfOthers() throws IOException {
        // A restored backup may have no settings. An administrator may have made only settings.
        if (Files.exists(paths.password()) || !files.all().isEmpty()) {
            return;
        }
        for (String name : DIRECTORIES) {
            Path ours = directory.resolve(name);
            if (Files.isDirectory(ours)) {
                try (Stream<Path> found = Files.list(ours)) {
                    if (found.findAny().isPresent()) {
                        throw new CliException(
                                ExitCode.IN_USE,
                                ours + " has files of others: give another directory as --dir");
                    }
                }
            }
        }
    }

    /**
     * Refuses a copy of another cluster's directory, whose settings still point to the original's
     * stores.
     */
    void requireOwnStores() throws IOException {
        for (String name : files.names("metadata")) {
            Path config = paths.config(name);
            Path store = Path.of(ConfigFiles.setting(config, "data-dir"));
            Path original = store.resolve("../..").normalize();
            if (store.isAbsolute()
                    && Files.exists(InstallPaths.of(original).config("cluster"))
                    && !Files.isSameFile(original, directory)) {
                throw new CliException(
                        ExitCode.IN_USE,
                        "%s names a store of the cluster in %s: correct the paths in %s, or give another --dir"
                                .formatted(config, original, paths.conf()));
            }
        }
    }

    void makeDirectories() throws IOException {
        for (String name : DIRECTORIES) {
            Files.createDirectories(directory.resolve(name));
        }
    }

    /** Allows one `up` or `down` at a time. Closing the file releases the lock. */
    FileChannel lock() throws IOException, InterruptedException {
        FileChannel file =
                FileChannel.open(
                        directory.resolve(".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(LOCK_S);
        while (file.tryLock() == null) {
            if (System.nanoTime() - untilNs > 0) {
                file.close();
                throw new IOException("another up or down is at work in " + directory);
            }
            Poll.pause(Poll.INTERVAL);
        }
        return file;
    }

    // ---- settings ----

    /** The number that an earlier `up` was asked for, or 0. */
    int earlier(String option) {
        String text = ConfigFiles.setting(size(), option);
        return text.isEmpty() ? 0 : Integer.parseInt(text);
    }

    void remember(Size size) throws IOException {
        write(
                size(),
                "# What scripts/up was asked for.\nnodes: %d\nreplicas: %d\nmounts: %d\n"
                        .formatted(size.nodes, size.replicas, size.mounts));
    }

    private static void write(Path file, String text) throws IOException {
        AtomicFile.write(file, text.getBytes(StandardCharsets.UTF_8), "rw-------");
    }

    // ---- certificates and password ----

    void makeCertificates(List<String> servers, List<String> nodes) throws IOException {
        var wanted = new LinkedHashMap<String, Role>();
        servers.forEach(name -> wanted.put(name, Role.METADATA));
        wanted.put("client", Role.CLIENT);
        wanted.put("admin", Role.ADMIN);
        nodes.forEach(name -> wanted.put(name, Role.NODE));
        Path pki = paths.pki();
        if (!Files.exists(pki.resolve("ca.crt"))) {
            System.err.println("making certificates in " + pki);
            var _ = CertificateAuthority.create(pki);
        }
        CertificateAuthority authority = null;
        for (Map.Entry<String, Role> each : wanted.entrySet()) {
            if (!Files.exists(pki.resolve(each.getKey() + ".crt"))) {
                authority = authority == null ? CertificateAuthority.load(pki) : authority;
                var _ = authority.issue(each.getKey(), each.getValue(), List.of());
            }
        }
    }

    /**
     * Returns the file with the volume's password, which is created together with the volume.
     *
     * @param given the file that the user named, or null for that of this directory
     */
    Path password(@Nullable Path given) throws IOException {
        if (given != null) {
            Path file = given.toAbsolutePath().normalize();
            if (!Files.isReadable(file)) {
                throw new CliException(
                        ExitCode.NOT_FOUND,
                        "cannot read the password file "
                                + file
                                + " that KEELFS_PASSWORD_FILE names");
            }
            return file;
        }
        return paths.password();
    }

    // ---- configuration files ----

    void configure(List<String> servers, Size size, int racks) throws IOException {
        for (String name : servers) {
            if (!Files.exists(paths.config(name))) {
                // A follower can redirect a browser only to a fixed port.
                String dashboard = servers.size() > 1 ? "\ndashboard-port: " + freePort() : "";
                files.metadata(
                        name,
                        name,
                        LOCALHOST,
                        freePort(),
                        "raft-port: %d%nmetrics-port: %d%njoin-port: %d"
                                        .formatted(freePort(), freePort(), freePort())
                                + dashboard);
            }
        }
        ConfigFiles.Metadata server = metadataAddress(servers.getFirst());
        for (int i = 1; i <= size.nodes; i++) {
            String name = "node" + i;
            if (!Files.exists(paths.config(name))) {
                configureNode(
                        name,
                        name,
                        new InetSocketAddress(LOCALHOST, freePort()),
                        "rack: rack%d%nhostname: host%d".formatted((i - 1) % racks + 1, i),
                        server);
            }
        }
        for (int i = 1; i <= size.mounts; i++) {
            String name = "mount" + i;
            if (!Files.exists(paths.config(name))) {
                files.client(name, "main", "client", server, "metrics-port: " + freePort());
            }
        }
        files.client("client", "main", "client", server, "");
        files.admin("admin", server);
    }

    /**
     * Configures a storage node.
     *
     * @param file name of the configuration
     * @param name in the node's certificate
     * @param place the settings for its rack and its host
     */
    void configureNode(
            String file,
            String name,
            InetSocketAddress address,
            String place,
            ConfigFiles.Metadata server)
            throws IOException {
        int metricsPort = freePort();
        files.write(
                file,
                "storage-node",
                "name: " + plain(name),
                "host: " + plain(address.getHostString()),
                "port: " + address.getPort(),
                "metrics-port: " + (metricsPort == address.getPort() ? freePort() : metricsPort),
                place,
                "data-dir: " + ConfigFiles.quoted(paths.data().resolve(name)),
                server.lines(),
                files.identity(name));
    }

    /** Adds quotes where YAML could read a number, a boolean or null. */
    private static String plain(String text) {
        return text.equals(LOCALHOST) || text.matches("node[0-9]+")
                ? text
                : ConfigFiles.quoted(text);
    }

    // ---- ports ----

    /** Where the processes of this host reach a metadata server. */
    ConfigFiles.Metadata metadataAddress(String name) {
        String host = address(name);
        return new ConfigFiles.Metadata(
                host.equals("0.0.0.0") ? LOCALHOST : host,
                Integer.parseInt(ConfigFiles.setting(paths.config(name), "port")));
    }

    /** Whether a process accepts connections. */
    boolean isListening(String name) {
        String port = ConfigFiles.setting(paths.config(name), "port");
        return ConfigFiles.isTaken(address(name), Integer.parseInt(port));
    }

    private int freePort() throws IOException {
        int port = files.freePort(LOCALHOST, nextPort);
        nextPort = port + 1;
        return port;
    }

    /** The address of a process. A user may have changed it, so that other hosts reach it. */
    String address(String name) {
        String all = System.getenv("KEELFS_HOST");
        String own = ConfigFiles.setting(paths.config(name), "host");
        return all != null ? all : own.isEmpty() ? LOCALHOST : own;
    }

    /**
     * Assigns new ports to a stopped process if another program is using its configured ones.
     *
     * @param isInUse whether a running process knows the port of the metadata server
     * @param isRecorded whether the ports of this metadata server are recorded in the replicated
     *     log
     */
    void renewPorts(String name, boolean isInUse, boolean isRecorded)
            throws IOException, InterruptedException {
        for (String key :
                List.of("port", "raft-port", "join-port", "dashboard-port", "metrics-port")) {
            String port = ConfigFiles.setting(paths.config(name), key);
            String host = key.equals("metrics-port") ? LOCALHOST : address(name);
            // 0 means any free port, and -1 means none.
            boolean fixed = port.matches("[1-9][0-9]*");
            if (!fixed || !staysTaken(host, Integer.parseInt(port))) {
                continue;
            }
            if (isRecorded && !key.equals("metrics-port")) {
                throw new CliException(
                        ExitCode.IN_USE,
                        "%s %s of %s is taken by another program, and the ports of a member cannot change: end that program"
                                .formatted(key, port, name));
            }
            boolean known = name.equals("metadata1") && key.equals("port");
            if (known && isInUse) {
                throw new CliException(
                        ExitCode.IN_USE,
                        "port %s of metadata1 is taken by another program, and running processes know it: scripts/down, then up again"
                                .formatted(port));
            }
            int fresh = freePort();
            System.err.printf(
                    "%s: %s %s is taken by another program, using %d%n", name, key, port, fresh);
            ConfigFiles.changePort(paths.config(name), key, fresh);
            if (known) {
                for (Path file : files.all()) {
                    ConfigFiles.changePort(file, "metadata-port", fresh);
                }
            }
        }
    }

    private static boolean staysTaken(String host, int port) throws InterruptedException {
        for (int i = 0; i < TAKEN_LOOKS; i++) {
            if (!ConfigFiles.isTaken(host, port)) {
                return false;
            }
            Poll.pause(Poll.INTERVAL);
        }
        return true;
    }
}
