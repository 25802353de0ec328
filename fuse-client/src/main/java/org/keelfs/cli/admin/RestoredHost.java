package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.Endpoints;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.ConfigFile;
import org.keelfs.process.BootWaits;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Sets up the configuration and the certificates of the metadata server that a restore produces. A
 * new host gets them from the backup. The constructor only validates, and changes nothing on the
 * host. Used by one thread.
 */
final class RestoredHost {
    private final ConfigFiles files;
    private final InstallPaths paths;
    private final String process;
    private final Path unpacked;
    private final Map<String, String> settings;

    /** The directory of the CA, or null if certificates are issued by hand. */
    private final @Nullable Path authority;

    /** The CA that replaces the current one, or null if the current one is kept. */
    private final @Nullable CertificateAuthority successor;

    /** Whether the backup was made under a CA that this host's CA has since replaced. */
    private final boolean isOfEarlierAuthority;

    /**
     * @param process name of the server's configuration, which a new host does not have yet
     * @param unpacked the files of the backup; only a database if the source is a directory
     * @param address the address of a new host; if null, that of the backup if this host has it,
     *     otherwise the default
     * @param newAuthority whether the CA is replaced
     */
    RestoredHost(
            ConfigFiles files,
            String process,
            Path unpacked,
            @Nullable String address,
            boolean newAuthority)
            throws IOException {
        this.files = files;
        this.paths = files.paths();
        this.process = process;
        this.unpacked = unpacked;
        boolean isNew = !Files.exists(paths.config(process));
        settings = isNew ? newSettings(address) : ConfigFile.read(paths.config(process));
        X509Certificate theirs = certificateIn(unpacked.resolve(BackupFile.AUTHORITY));
        X509Certificate own = certificateIn(path("ca"));
        if (theirs != null && own != null) {
            requireSameCluster(theirs, own, newAuthority);
        }
        isOfEarlierAuthority =
                theirs != null && own != null && CertificateAuthority.replaces(own, theirs);
        boolean hasKey =
                !setting("authority").isEmpty()
                        && (newAuthority
                                || CertificateAuthority.exists(path("authority"))
                                || (!isOfEarlierAuthority
                                        && Files.exists(
                                                unpacked.resolve(BackupFile.AUTHORITY_KEY))));
        authority = hasKey ? path("authority") : null;
        X509Certificate latest = theirs == null || isOfEarlierAuthority ? own : theirs;
        if (newAuthority && (authority == null || latest == null)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--new-authority needs a directory for its key: add the setting 'authority' to "
                            + paths.config(process));
        }
        successor =
                newAuthority
                        ? CertificateAuthority.successor(
                                path("authority"), Objects.requireNonNull(latest))
                        : null;
        if (!hasKey && !Files.exists(path("cert"))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the backup has no key of the authority: first put the server's certificate"
                            + " and its configuration %s in place"
                                    .formatted(paths.config(process)));
        }
    }

    private static @Nullable X509Certificate certificateIn(Path file) throws IOException {
        return Files.isRegularFile(file) ? TlsIdentity.readCertificate(file) : null;
    }

    private void requireSameCluster(
            X509Certificate theirs, X509Certificate own, boolean newAuthority) {
        if (!theirs.getSubjectX500Principal().equals(own.getSubjectX500Principal())) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "the backup is of another cluster than this host: its authority is not "
                            + path("ca"));
        }
        if (!newAuthority && !theirs.equals(own) && !CertificateAuthority.replaces(own, theirs)) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "the backup has a later authority than %s: restore it on a host that has joined since, or on a new one"
                            .formatted(path("ca")));
        }
    }

    /** Whether the secrets in the database date from a CA that is no longer trusted. */
    boolean distrustsSecrets() {
        return successor != null || isOfEarlierAuthority;
    }

    private Map<String, String> newSettings(@Nullable String address) throws IOException {
        var all = new TreeMap<>(ConfigFile.read(unpacked.resolve(BackupFile.SETTINGS)));
        String old = all.getOrDefault("host", "127.0.0.1");
        if (address == null) {
            all.put("host", BootWaits.isOwnAddress(old) ? old : ThisHost.address());
        } else {
            all.put("host", ThisHost.own(address));
        }
        all.put("name", process);
        all.putIfAbsent("port", Integer.toString(ConfigFiles.METADATA_PORT));
        all.put("authority", paths.pki().toString());
        all.put("data-dir", paths.data().resolve(process).toString());
        all.put("ca", paths.pki().resolve("ca.crt").toString());
        all.put("cert", paths.pki().resolve(process + ".crt").toString());
        all.put("key", paths.pki().resolve(process + ".key").toString());
        return all;
    }

    private String setting(String key) {
        return settings.getOrDefault(key, "");
    }

    private Path path(String key) {
        return Path.of(setting(key));
    }

    String name() {
        return settings.getOrDefault("name", "metadata1");
    }

    private ConfigFiles.Metadata server() {
        return new ConfigFiles.Metadata(
                settings.getOrDefault("host", "127.0.0.1"),
                Integer.parseInt(settings.getOrDefault("port", "0")));
    }

    /** Where nodes and mounts find the server. */
    String address() {
        return Endpoints.of(server().host(), server().port());
    }

    /**
     * Returns the names of all servers that the backup or this host knows. The restored server's
     * own name is included if it gets a new certificate, because its old host may come back.
     */
    Set<String> formerServers() throws IOException {
        Set<String> names = new TreeSet<>();
        formerMembers().forEach(member -> names.add(member.getName()));
        names.removeIf(name -> !CertificateAuthority.isUsable(name));
        if (authority == null) {
            names.remove(name());
        }
        return names;
    }

    private Set<MetadataMember> formerMembers() throws IOException {
        List<Path> lists = new ArrayList<>(List.of(unpacked.resolve(BackupFile.MEMBERS)));
        for (Path config : files.all()) {
            String certificate = ConfigFiles.setting(config, "cert");
            if (!certificate.isEmpty()) {
                lists.add(MemberList.fileBeside(Path.of(certificate)));
            }
        }
        Set<MetadataMember> members = new HashSet<>();
        for (Path list : lists) {
            members.addAll(MemberList.read(list));
        }
        return members;
    }

    /** Throws if the former servers still have a leader. Changes nothing. */
    void requireNoLeader() throws IOException {
        FormerLeader.requireNone(caller(), formerMembers());
    }

    /**
     * Returns an identity for contacting the former servers. A temporary certificate is issued if
     * possible, because a new host has none yet, and that of an old host may be revoked.
     */
    private TlsIdentity caller() throws IOException {
        Path directory =
                authority == null || CertificateAuthority.exists(authority) ? authority : unpacked;
        if (directory == null || !CertificateAuthority.exists(directory)) {
            return TlsIdentity.load(path("ca"), path("cert"), path("key"));
        }
        var issuer = CertificateAuthority.load(directory);
        KeyRequest key = KeyRequest.create();
        return new TlsIdentity(
                issuer.certificate(),
                issuer.certify("restore", Role.ADMIN, List.of(), key.encoded()),
                key.key());
    }

    /** Gives the server a certificate that a revocation up to this time does not cover. */
    void certify(long revokedUntilMs) throws IOException {
        if (authority == null) {
            return;
        }
        Files.createDirectories(authority);
        if (successor == null && !CertificateAuthority.exists(authority)) {
            var certificate = TlsIdentity.readCertificate(unpacked.resolve(BackupFile.AUTHORITY));
            var key = TlsIdentity.readKey(unpacked.resolve(BackupFile.AUTHORITY_KEY));
            PemFile.write(authority.resolve("ca.key"), key);
            PemFile.write(authority.resolve("ca.crt"), certificate);
        }
        Instant issued =
                Instant.ofEpochMilli(Math.max(System.currentTimeMillis(), revokedUntilMs + 1));
        TlsIdentity identity =
                issuer(authority)
                        .issue(
                                name(),
                                Role.METADATA,
                                List.of(server().host()),
                                List.of(),
                                issued.minus(PeerIdentity.BACKDATED),
                                issued.plus(CertificateAuthority.CERTIFICATE_VALIDITY));
        PemFile.write(path("key"), identity.key());
        PemFile.write(path("cert"), identity.certificate());
    }

    private CertificateAuthority issuer(Path directory) throws IOException {
        return successor == null ? CertificateAuthority.load(directory) : successor;
    }

    /**
     * Writes the missing configurations, and member lists that contain only this server. A new CA
     * is saved last, so that the server cannot start with its new certificate before everything
     * else is in place.
     */
    void configure() throws IOException {
        if (!Files.exists(paths.config(process))) {
            files.prepare();
            files.write(
                    process,
                    "metadata-server",
                    settings.entrySet().stream().map(RestoredHost::line).toArray(String[]::new));
        }
        if (authority != null && !Files.exists(paths.admin())) {
            var _ = issuer(authority).issue("admin", Role.ADMIN, List.of());
            files.admin("admin", server());
        }
        var alone =
                List.of(
                        MetadataMember.newBuilder()
                                .setName(name())
                                .setHost(server().host())
                                .setPort(server().port())
                                .build());
        MemberList.write(MemberList.fileBeside(path("cert")), alone);
        String admin = ConfigFiles.setting(paths.admin(), "cert");
        if (!admin.isEmpty()) {
            MemberList.write(MemberList.fileBeside(Path.of(admin)), alone);
        }
        if (successor != null) {
            LocalCertificates.replace(files, successor, alone.getFirst());
            successor.save();
            PemFile.write(path("ca"), successor.certificate());
        }
    }

    private static String line(Map.Entry<String, String> setting) {
        String value = setting.getValue();
        boolean plain = value.matches("-?[0-9]{1,9}[A-Za-z]*");
        return setting.getKey() + ": " + (plain ? value : ConfigFiles.quoted(value));
    }

    /**
     * Takes another metadata server of this host out of use, so that nothing starts it again.
     *
     * @param aside the directory to which its configuration and certificate are moved
     */
    void retire(String other, Path aside) throws IOException {
        Path config = paths.config(other);
        Path certificate = Path.of(ConfigFiles.setting(config, "cert"));
        String name = ConfigFiles.setting(config, "name");
        for (Path file :
                List.of(
                        MemberList.fileBeside(certificate),
                        certificate.resolveSibling(name + ".started"),
                        Path.of(ConfigFiles.setting(config, "key")),
                        certificate,
                        config)) {
            if (Files.isRegularFile(file)) {
                Files.move(file, aside.resolve(String.valueOf(file.getFileName())));
            }
        }
        FileTrees.sync(paths.conf());
    }

    /**
     * Gives the restored files to the owner of this directory, because root runs the restore, while
     * the server may run as that user.
     */
    void handOver(Path owned) throws IOException {
        List<Path> all = new ArrayList<>(FileTrees.list(path("data-dir")));
        all.addAll(List.of(path("cert"), path("key"), MemberList.fileBeside(path("cert"))));
        if (authority != null) {
            all.addAll(FileTrees.list(authority));
        }
        if (Files.getOwner(owned).equals(Files.getOwner(unpacked))) {
            return;
        }
        for (String id : List.of("unix:uid", "unix:gid")) {
            Object owner = Files.getAttribute(owned, id);
            for (Path path : all) {
                Files.setAttribute(path, id, owner, LinkOption.NOFOLLOW_LINKS);
            }
        }
    }
}
