package org.keelfs.cli.host;

import java.io.IOException;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.mount.SeenKeys;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.join.LoginToken;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.PeopleProto.WalletValue;

/**
 * The files that a login stores on this device, accessible only to the user who runs this process.
 *
 * <pre>
 * login.yaml     the address for the next login, and that of the metadata server
 * ca.crt, user.crt, user.key
 * volumes/NAME   the secret that opens the user's key slot of this volume
 * private/       the newest keys that this device has seen of each private volume
 * mounts/        identities of mounts
 * </pre>
 */
public record LoginFiles(Path directory) {
    /** {@code keelfs} in XDG_CONFIG_HOME, or in ~/.config. */
    public static LoginFiles ofThisUser() {
        String config = System.getenv().getOrDefault("XDG_CONFIG_HOME", "");
        String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home", ""));
        Path parent = config.isEmpty() ? Path.of(home, ".config") : Path.of(config);
        return new LoginFiles(parent.toAbsolutePath().resolve("keelfs"));
    }

    public Path ca() {
        return directory.resolve("ca.crt");
    }

    public Path cert() {
        return directory.resolve("user.crt");
    }

    public Path key() {
        return directory.resolve("user.key");
    }

    /** The parent of the state directories of the user's mounts. */
    public Path mounts() {
        return directory.resolve("mounts");
    }

    private Path settings() {
        return directory.resolve("login.yaml");
    }

    private Path secrets() {
        return directory.resolve("volumes");
    }

    /** The file with the secret of a volume. */
    public Path secret(String volume) {
        return secrets()
                .resolve(URLEncoder.encode(volume, StandardCharsets.UTF_8).replace(".", "%2E"));
    }

    public boolean isLoggedIn() {
        return Files.exists(cert());
    }

    /**
     * Returns the time at which the login expires. Throws if there is no login, or if it has
     * expired.
     */
    public Instant validUntil() throws IOException {
        if (!isLoggedIn()) {
            throw new CliException(ExitCode.REFUSED, "you are not logged in: run `keelfs login`");
        }
        Instant end = TlsIdentity.readCertificate(cert()).getNotAfter().toInstant();
        if (end.isBefore(Instant.now())) {
            throw new CliException(ExitCode.REFUSED, "your login has expired: run `keelfs login`");
        }
        return end;
    }

    /** Returns the user and the cluster of the last login. They are retained after a logout. */
    public LoginToken address() {
        String address = ConfigFiles.setting(settings(), "address");
        if (address.isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "nobody has logged in here yet: run `keelfs login --token-file -`");
        }
        return LoginToken.decode(address);
    }

    public ConfigFiles.Metadata server() {
        return new ConfigFiles.Metadata(
                ConfigFiles.setting(settings(), "metadata-host"),
                Integer.parseInt(ConfigFiles.setting(settings(), "metadata-port")));
    }

    /** Returns the sorted names of the volumes whose secrets are stored on this device. */
    public List<String> volumes() throws IOException {
        if (!Files.isDirectory(secrets())) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(secrets())) {
            return files.filter(file -> !AtomicFile.isUnfinished(file))
                    .map(
                            file ->
                                    URLDecoder.decode(
                                            String.valueOf(file.getFileName()),
                                            StandardCharsets.UTF_8))
                    .sorted()
                    .toList();
        }
    }

    /** Returns the secret of a private volume, or null if this device does not have it. */
    public @Nullable SlotSecret privateSecret(String volume) throws IOException {
        Path file = secret(volume);
        return Files.isRegularFile(file) ? SlotSecret.parse(Files.readString(file)) : null;
    }

    /**
     * Returns the stored secrets of private volumes, provided that the last login on this device
     * was by the same user in the same cluster. Clusters are compared by the subject of their CA,
     * because the CA may have been replaced since then and a new CA keeps the subject.
     */
    public Map<String, SlotSecret> privateSecrets(String user, X509Certificate authority)
            throws IOException {
        var found = new TreeMap<String, SlotSecret>();
        if (Files.exists(settings())
                && address().user().equals(user)
                && Files.exists(ca())
                && TlsIdentity.readCertificate(ca())
                        .getSubjectX500Principal()
                        .equals(authority.getSubjectX500Principal())) {
            for (String volume : volumes()) {
                SlotSecret secret = privateSecret(volume);
                if (secret != null) {
                    found.put(volume, secret);
                }
            }
        }
        return found;
    }

    /** This device's record of the newest keys that it has seen for a private volume. */
    public SeenKeys seen(String volume) {
        return SeenKeys.beside(cert(), volume);
    }

    /** Creates the directory. A login calls this before it consumes its token. */
    public void prepare() throws IOException {
        Files.createDirectories(directory);
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
    }

    /**
     * Replaces the stored login. The certificate is written last, because its presence marks the
     * login as complete.
     */
    void keep(
            LoginToken address,
            JoinClient.Admitted admitted,
            TlsIdentity identity,
            WalletValue wallet)
            throws IOException {
        Files.deleteIfExists(cert());
        // Keep the secrets of private volumes, because after a password reset this device may have
        // the only remaining copy.
        Set<String> kept = privateSecrets(address.user(), identity.authority()).keySet();
        for (String volume : volumes()) {
            if (!kept.contains(volume)) {
                Files.deleteIfExists(secret(volume));
            }
        }
        PemFile.write(ca(), identity.authority());
        String text =
                "# `keelfs login` writes this file.\naddress: "
                        + ConfigFiles.quoted(address.encoded())
                        + "\n"
                        + admitted.leader().lines()
                        + "\n";
        AtomicFile.write(settings(), text.getBytes(StandardCharsets.UTF_8), "rw-------");
        FindLeaderReply group = admitted.reply().getGroup();
        MemberList.write(
                MemberList.fileBeside(cert()),
                group.getMembersCount() > 1 ? group.getMembersList() : List.of());
        keep(wallet);
        PemFile.write(key(), identity.key());
        PemFile.write(cert(), identity.certificate());
    }

    /** Writes the secrets of a wallet. */
    public void keep(WalletValue wallet) throws IOException {
        Files.createDirectories(secrets());
        for (WalletValue.Secret each : wallet.getSecretsList()) {
            AtomicFile.write(
                    secret(each.getVolume()), each.getPasswordBytes().toByteArray(), "rw-------");
        }
    }

    /** Deletes the certificate, its key and the secrets of the volumes. */
    public void logOut() throws IOException {
        Files.deleteIfExists(cert());
        Files.deleteIfExists(key());
        FileTrees.delete(secrets());
    }
}
