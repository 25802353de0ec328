package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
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
 * The configuration and the certificates of the server that a restore yields. A new host gets them
 * from the backup. The constructor only checks. Used by one thread.
 */
final class RestoredHost {
    private final ConfigFiles files;
    private final InstallPaths paths;
    private final String process;
    private final Path unpacked;
    private final Map<String, String> settings;

    /** The directory of the authority; null: certificates are issued by hand. */
    private final @Nullable Path authority;

    /**
     * @param process name of the server's configuration, which a new host does not have yet
     * @param unpacked the files of the backup; only a database if the source is a directory
     * @param address of a new host; null: that of the backup if this host has it, else the default
     */
    RestoredHost(ConfigFiles files, String process, Path unpacked, @Nullable String address)
            throws IOException {
        this.files = files;
        this.paths = files.paths();
        this.process = process;
        this.unpacked = unpacked;
        boolean isNew = !Files.exists(paths.config(process));
        settings = isNew ? newSettings(address) : ConfigFile.read(paths.config(process));
        Path theirs = unpacked.resolve(BackupFile.AUTHORITY);
        if (Files.exists(theirs)
                && Files.exists(path("ca"))
                && !TlsIdentity.readCertificate(theirs)
                        .equals(TlsIdentity.readCertificate(path("ca")))) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "the backup is of another cluster than this host: its authority is not "
                            + path("ca"));
        }
        boolean hasKey =
                !setting("authority").isEmpty()
                        && (CertificateAuthority.exists(path("authority"))
                                || Files.exists(unpacked.resolve(BackupFile.AUTHORITY_KEY)));
        authority = hasKey ? path("authority") : null;
        if (!hasKey && !Files.exists(path("cert"))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the backup has no key of the authority: first put the server's certificate"
                            + " and its configuration %s in place"
                                    .formatted(paths.config(process)));
        }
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
     * The names of all servers that the backup or this host knows. The restored server's own name
     * is one of them if the server gets a new certificate: its old host may come back.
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

    /** A new host has no certificate yet, and that of an old host may be revoked. */
    private TlsIdentity caller() throws IOException {
        if (authority == null) {
            return TlsIdentity.load(path("ca"), path("cert"), path("key"));
        }
        var issuer =
                CertificateAuthority.load(
                        CertificateAuthority.exists(authority) ? authority : unpacked);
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
        if (!CertificateAuthority.exists(authority)) {
            var certificate = TlsIdentity.readCertificate(unpacked.resolve(BackupFile.AUTHORITY));
            var key = TlsIdentity.readKey(unpacked.resolve(BackupFile.AUTHORITY_KEY));
            PemFile.write(authority.resolve("ca.key"), key);
            PemFile.write(authority.resolve("ca.crt"), certificate);
        }
        Instant issued =
                Instant.ofEpochMilli(Math.max(System.currentTimeMillis(), revokedUntilMs + 1));
        TlsIdentity identity =
                CertificateAuthority.load(authority)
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

    /** Writes the configurations that are missing, and lists of members with this server only. */
    void configure() throws IOException {
        if (!Files.exists(paths.config(process))) {
            files.prepare();
            files.write(
                    process,
                    "metadata-server",
                    settings.entrySet().stream().map(RestoredHost::line).toArray(String[]::new));
            if (authority != null && !Files.exists(paths.admin())) {
                var _ = CertificateAuthority.load(authority).issue("admin", Role.ADMIN, List.of());
                files.admin("admin", server());
            }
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
    }

    private static String line(Map.Entry<String, String> setting) {
        String value = setting.getValue();
        boolean plain = value.matches("-?[0-9]{1,9}[A-Za-z]*");
        return setting.getKey() + ": " + (plain ? value : ConfigFiles.quoted(value));
    }

    /**
     * Takes another metadata server of this host out of use, so that nothing starts it again.
     *
     * @param aside gets its configuration and its certificate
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

    /** Root restores, and the server may run as the user who owns this directory. */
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
