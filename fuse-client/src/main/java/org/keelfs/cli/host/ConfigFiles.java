package org.keelfs.cli.host;

import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.config.ConfigException;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.SecretFile;
import org.keelfs.model.DiskClass;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Creates, finds and edits the configuration files of the processes on this host, along with their
 * certificates and passwords. An existing configuration is never regenerated, because an
 * administrator may have changed it.
 *
 * @param paths the location of the files
 */
public record ConfigFiles(InstallPaths paths) {
    /** Port of the metadata server, unless another one is asked for. */
    public static final int METADATA_PORT = 7440;

    /** Storage nodes get the first free ports from this one on. */
    private static final int NODE_PORT = 7450;

    private static final int CONNECT_MS = 500;
    private static final String PRIVATE = "rwx------";

    /** Makes the directories. */
    public void prepare() throws IOException {
        for (Path each : List.of(paths.conf(), paths.pki(), paths.data(), paths.log())) {
            Files.createDirectories(each);
        }
        if (!Files.exists(paths.secret())) {
            Files.createDirectory(
                    paths.secret(),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(PRIVATE)));
        }
    }

    /** All servers of this host. */
    public List<ServerProcess> servers() throws IOException {
        List<ServerProcess> servers = new ArrayList<>();
        for (String name : names("metadata")) {
            servers.add(server(name, "metadata-server"));
        }
        for (String name : names("node")) {
            servers.add(server(name, "storage-node"));
        }
        return servers;
    }

    private ServerProcess server(String name, String command) {
        Path config = paths.config(name);
        String store = setting(config, "data-dir");
        if (store.isEmpty()) {
            throw new ConfigException(config + ": setting 'data-dir' is missing");
        }
        return new ServerProcess(name, command, config, Path.of(store));
    }

    /** Names of the processes that have a configuration, in their order. */
    public List<String> names(String kind) throws IOException {
        Pattern pattern = Pattern.compile("(" + kind + "([0-9]+))\\.yaml");
        return all().stream()
                .map(file -> pattern.matcher(file.getFileName().toString()))
                .filter(Matcher::matches)
                .sorted(Comparator.comparingInt(name -> Integer.parseInt(name.group(2))))
                .map(name -> name.group(1))
                .toList();
    }

    /** All configuration files. */
    public List<Path> all() throws IOException {
        if (!Files.isDirectory(paths.conf())) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(paths.conf())) {
            return files.filter(file -> file.toString().endsWith(".yaml")).toList();
        }
    }

    /**
     * Returns a setting of a configuration file, or an empty string if the file or the setting is
     * missing.
     */
    public static String setting(Path file, String key) {
        return Files.exists(file) ? ConfigFile.read(file).getOrDefault(key, "") : "";
    }

    /** Changes a port, if the file has this setting. Comments and all other text stay. */
    public static void changePort(Path file, String key, int port) throws IOException {
        if (!setting(file, key).isEmpty()) {
            change(file, Map.of(key, Integer.toString(port)));
        }
    }

    /**
     * Points a configuration at another address of the cluster.
     *
     * @param members replaces its list of metadata servers
     */
    public static void changeServer(Path file, Metadata server, List<MetadataMember> members)
            throws IOException {
        MemberList.write(MemberList.fileBeside(Path.of(setting(file, "cert"))), members);
        change(file, server.settings());
    }

    /**
     * Changes or adds settings, all in one step. Comments and all other text stay.
     *
     * @param settings the values in YAML, for example from {@link #quoted}
     */
    public static void change(Path file, Map<String, String> settings) throws IOException {
        String text = Files.readString(file);
        for (var setting : new TreeMap<>(settings).entrySet()) {
            text = withSetting(text, setting.getKey(), setting.getValue());
        }
        Path real = file.toRealPath();
        var before = Files.readAttributes(real, PosixFileAttributes.class);
        AtomicFile.write(
                real,
                text.getBytes(StandardCharsets.UTF_8),
                PosixFilePermissions.toString(before.permissions()));
        // Preserve the group, through which a server reads a configuration that contains a secret.
        var view = Files.getFileAttributeView(real, PosixFileAttributeView.class);
        if (!view.readAttributes().group().equals(before.group())) {
            view.setGroup(before.group());
        }
    }

    private static String withSetting(String text, String key, String value) throws IOException {
        String changed = text.stripTrailing() + "\n" + key + ": " + value + "\n";
        try (JsonParser parser = new YAMLFactory().createParser(text)) {
            for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
                if (token.isScalarValue() && key.equals(parser.currentName())) {
                    String head = text.substring(0, index(text, parser.currentTokenLocation()));
                    changed =
                            (head.endsWith(":") ? head + " " : head)
                                    + value
                                    + text.substring(index(text, parser.currentLocation()));
                }
            }
        }
        return changed;
    }

    /** The YAML parser counts code points, not chars. */
    private static int index(String text, JsonLocation location) {
        return text.offsetByCodePoints(0, Math.toIntExact(location.getCharOffset()));
    }

    /**
     * Configures a metadata server.
     *
     * @param file name of the configuration
     * @param name in the server's certificate
     * @param more settings, one in each line
     */
    public void metadata(String file, String name, String host, int port, String more)
            throws IOException {
        write(
                file,
                "metadata-server",
                "name: " + name,
                "host: " + quoted(host),
                "port: " + port,
                more,
                "authority: " + quoted(paths.pki()),
                "data-dir: " + quoted(paths.data().resolve(name)),
                identity(name));
    }

    /** The storage node of a disk, or null. */
    public @Nullable ServerProcess nodeOn(Path disk) throws IOException {
        Path store = storeOn(disk);
        return servers().stream().filter(p -> p.store().equals(store)).findFirst().orElse(null);
    }

    /** The number of the next storage node of this host, from 1. */
    public int nextNode() {
        int number = 1;
        while (Files.exists(paths.config("node" + number))) {
            number++;
        }
        return number;
    }

    /**
     * Configures a storage node.
     *
     * @param name the name in its certificate, which also names the certificate's file
     * @param host the address at which others reach this host
     * @param rack the node's rack, or empty for the default
     */
    public void node(
            String name, Path disk, DiskClass diskClass, String host, String rack, Metadata server)
            throws IOException {
        write(
                "node" + nextNode(),
                "storage-node",
                "name: " + name,
                "host: " + quoted(host),
                "port: " + freePort(host, NODE_PORT),
                "disk-class: " + diskClass,
                rack.isEmpty() ? "# rack: rack1" : "rack: " + quoted(rack),
                "hostname: " + quoted(host),
                "data-dir: " + quoted(storeOn(disk)),
                server.lines(),
                identity(paths.nodePki(), name));
    }

    /** The first port from here on that no configuration has and no program uses. */
    public int freePort(String host, int from) throws IOException {
        var known = new HashSet<String>();
        for (Path file : all()) {
            for (var setting : ConfigFile.read(file).entrySet()) {
                if (setting.getKey().endsWith("port")) {
                    known.add(setting.getValue());
                }
            }
        }
        int port = from;
        while (known.contains(Integer.toString(port))
                || isTaken(host, port)
                || isTakenByUdp(port)) {
            port++;
        }
        return port;
    }

    /** Whether a program has this UDP port on any address. A server needs the port for QUIC. */
    public static boolean isTakenByUdp(int port) {
        try (var _ = new DatagramSocket(port)) {
            return false;
        } catch (IOException e) {
            return String.valueOf(e.getMessage()).contains("in use");
        }
    }

    /** Whether a program accepts connections at this address. */
    public static boolean isTaken(String host, int port) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(host, port), CONNECT_MS);
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns the store directory on a disk. It is a subdirectory, because the disk itself may
     * contain lost+found, and because an unmounted disk must not look like an empty store.
     */
    public static Path storeOn(Path disk) {
        return disk.toAbsolutePath().normalize().resolve("keelfs");
    }

    /** Address of the metadata server. */
    public record Metadata(String host, int port) {
        public String lines() {
            return "metadata-host: " + quoted(host) + "\nmetadata-port: " + port;
        }

        /** Returns the address as settings for {@link #change}. */
        public Map<String, String> settings() {
            return Map.of("metadata-host", quoted(host), "metadata-port", Integer.toString(port));
        }
    }

    /**
     * Configures a mount, or with the name {@code client} all mounts of this host.
     *
     * @param certificate the name of its certificate
     * @param more further settings, one per line
     */
    public void client(String name, String volume, String certificate, Metadata server, String more)
            throws IOException {
        // Only root may let other users in, unless /etc/fuse.conf allows it to others.
        boolean root = Owner.ofThisProcess().uid() == 0;
        write(
                name,
                "mount",
                "volume: " + quoted(volume),
                server.lines(),
                identity(certificate),
                "password-file: " + quoted(paths.password()),
                "state-dir: " + quoted(paths.data().resolve(name)),
                root ? more : more + "\nallow-other: false");
    }

    /** The line of a client's configuration for its rack. Empty for an empty name. */
    public static String rackLine(String rack) {
        return rack.isEmpty() ? "" : "rack: " + quoted(rack);
    }

    /** Configures the commands of an administrator, who has the certificate of this name. */
    public void admin(String certificate, Metadata server) throws IOException {
        write("admin", "admin", server.lines(), identity(certificate));
    }

    /**
     * Stores the password of a volume where {@link SecretFile#passwordOf} finds it. An earlier
     * password is kept next to its file.
     */
    public void password(String volume, byte[] password) throws IOException {
        String configured = setting(paths.client(), "volume");
        boolean isFirst =
                volume.equals(configured.isEmpty() ? ClientSettings.MAIN_VOLUME : configured);
        Path file = SecretFile.passwordOf(paths.password(), volume);
        if (!isFirst && Files.exists(file) && !PasswordRotation.holds(file, password)) {
            file = SecretFile.ownPassword(paths.password(), volume);
        }
        PasswordRotation.install(file, password);
    }

    /**
     * Switches a process to the certificate that {@link #keep} has stored under this name, along
     * with all other processes of this host that shared its old certificate.
     *
     * @param more further settings, as for {@link #change}
     */
    public void changeIdentity(Path config, String name, Map<String, String> more)
            throws IOException {
        var settings = new TreeMap<>(more);
        settings.put("ca", quoted(paths.pki().resolve("ca.crt")));
        settings.put("cert", quoted(paths.pki().resolve(name + ".crt")));
        settings.put("key", quoted(paths.pki().resolve(name + ".key")));
        String old = setting(config, "cert");
        for (Path other : all()) {
            if (!other.equals(config) && setting(other, "cert").equals(old)) {
                change(other, settings);
            }
        }
        // Change this file last, so that a retry after an interruption finds it unchanged.
        change(config, settings);
    }

    /** Whether a configuration's certificate was issued by a CA that the given CA has replaced. */
    public static boolean isOutdated(Path config, X509Certificate authority) throws IOException {
        Path file = Path.of(setting(config, "cert"));
        return Files.isRegularFile(file)
                && CertificateAuthority.isOutdated(TlsIdentity.readCertificate(file), authority);
    }

    public String identity(String name) {
        return identity(paths.pki(), name);
    }

    private static String identity(Path pki, String name) {
        return "ca: %s%ncert: %s%nkey: %s"
                .formatted(
                        quoted(pki.resolve("ca.crt")),
                        quoted(pki.resolve(name + ".crt")),
                        quoted(pki.resolve(name + ".key")));
    }

    /**
     * Writes a key, its certificate and the CA's certificate. Storage nodes have a directory of
     * their own. Returns the name in the certificate.
     *
     * @param members the {@link MemberList} for the certificate's process; if it is empty, none is
     *     written
     */
    public String keep(TlsIdentity identity, List<MetadataMember> members) throws IOException {
        PeerIdentity holder = identity.self();
        Path pki = holder.role() == Role.NODE ? paths.nodePki() : paths.pki();
        Files.createDirectories(pki);
        PemFile.write(pki.resolve("ca.crt"), identity.authority());
        PemFile.write(pki.resolve(holder.commonName() + ".key"), identity.key());
        Path certificate = pki.resolve(holder.commonName() + ".crt");
        PemFile.write(certificate, identity.certificate());
        if (!members.isEmpty()) {
            MemberList.write(MemberList.fileBeside(certificate), members);
        }
        return holder.commonName();
    }

    /**
     * The expired certificates of these processes, by file. A process without a file is left out.
     */
    public Map<Path, X509Certificate> expired(List<String> names) throws IOException {
        Map<Path, X509Certificate> expired = new LinkedHashMap<>();
        for (String name : names) {
            Path file = Path.of(setting(paths.config(name), "cert"));
            if (Files.isRegularFile(file)) {
                X509Certificate certificate = TlsIdentity.readCertificate(file);
                if (certificate.getNotAfter().toInstant().isBefore(Instant.now())) {
                    expired.put(file, certificate);
                }
            }
        }
        return expired;
    }

    /** Allows one `cluster create` or `join` at a time. Closing the file releases the lock. */
    public FileChannel lock() throws IOException {
        FileChannel file =
                FileChannel.open(
                        paths.secret().resolve(".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        if (file.tryLock() == null) {
            file.close();
            throw new CliException(
                    ExitCode.IN_USE, "another `cluster create` or `join` is at work on this host");
        }
        return file;
    }

    /** Returns the value as a quoted YAML string. */
    public static String quoted(Object value) {
        // YAML accepts the escapes of JSON, but has more line ends and forbidden characters.
        return '"'
                + Printable.of(
                        new String(JsonStringEncoder.getInstance().quoteAsString(value.toString())))
                + '"';
    }

    /** Writes a configuration, unless it exists. */
    public void write(String name, String kind, String... lines) throws IOException {
        Path file = paths.config(name);
        if (!Files.exists(file)) {
            String head = "# All settings: keelfs config describe " + kind + "\n";
            String text = head + String.join("\n", lines) + "\n";
            // The address of a webhook may hold a secret.
            String permissions = text.contains("\nalert-webhook: ") ? "rw-r-----" : "rw-r--r--";
            AtomicFile.write(file, text.getBytes(StandardCharsets.UTF_8), permissions);
        }
    }
}
