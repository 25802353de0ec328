package org.keelfs.cli.csi;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.Keyring;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs csi secret}. */
@Command(
        name = "secret",
        footer = "%nExample: keelfs csi secret --volume k8s | kubectl apply -f -",
        description = {
            "Prints the two Kubernetes Secrets that the Helm chart needs.",
            "Each has the volume's password, and a new client certificate for this volume alone."
                    + " The controller's certificate may also set quotas on its directories. Run this"
                    + " command on a host with a metadata server."
        })
final class CsiSecret implements Callable<Integer> {
    /** Where the pods mount their Secret. */
    private static final Path IN_POD = Path.of("/etc/keelfs");

    @Mixin AdminOptions admin = new AdminOptions();

    @Option(
            names = "--volume",
            required = true,
            paramLabel = "VOLUME",
            description = "The Keelfs volume in which the driver keeps all claims.")
    String volume = "";

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description =
                    "The Secrets are NAME-node and NAME-controller; default: ${DEFAULT-VALUE}.")
    String name = "keelfs";

    @Option(
            names = "--namespace",
            paramLabel = "NAMESPACE",
            description = "Namespace of the Secrets; default: that of kubectl.")
    @Nullable String namespace;

    @Option(
            names = "--metadata-host",
            paramLabel = "HOST",
            description =
                    "Address at which the pods reach the metadata server; default: as this host does.")
    @Nullable String host;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "File with the volume's password; default: the one that this host has.")
    @Nullable Path passwordFile;

    @Option(
            names = "--output-dir",
            paramLabel = "DIR",
            description =
                    "Write the files to DIR/node and DIR/controller instead, for use without"
                            + " Kubernetes.")
    @Nullable Path outputDir;

    @Override
    public Integer call() throws Exception {
        for (String each : namespace == null ? List.of(name) : List.of(name, namespace)) {
            if (!each.matches("[a-z0-9]([a-z0-9-]{0,50}[a-z0-9])?")) {
                throw new CliException(
                        ExitCode.USAGE,
                        "'%s' is not a name for Kubernetes: use up to 52 small letters, digits and dashes"
                                .formatted(Printable.of(each)));
            }
        }
        if (host != null && !host.matches("[\\w.-]+|\\p{XDigit}*(:[\\p{XDigit}.]*){2,}")) {
            throw new CliException(
                    ExitCode.USAGE, "--metadata-host needs a name or an address, without a port");
        }
        AdminConfig server = admin.load();
        Path password = checkedPassword();
        Path pki = admin.paths().pki();
        if (!CertificateAuthority.exists(pki)) {
            throw new CliException(
                    ExitCode.USAGE,
                    pki + " lacks the CA's key: run this command on a host with a metadata server");
        }
        var authority = CertificateAuthority.load(pki);
        if (outputDir != null) {
            for (Path each :
                    List.of(
                            outputDir,
                            outputDir.resolve("node"),
                            outputDir.resolve("controller"))) {
                if (Files.exists(each) && !Files.isDirectory(each)) {
                    throw new CliException(ExitCode.USAGE, "not a directory: " + each);
                }
            }
        }
        var secrets = new StringBuilder();
        for (String part : List.of("node", "controller")) {
            // Keeps the name of the certificate, because a running mount refuses another one.
            String certificate = "csi-" + volume.replaceAll("[^\\w.-]", "_") + "-" + part;
            authority.issueForVolume(certificate, volume, part.equals("controller"));
            Path place = outputDir == null ? IN_POD : outputDir.toAbsolutePath().resolve(part);
            Map<String, byte[]> files = files(server, pki, certificate, password, place);
            if (outputDir == null) {
                secrets.append(secret(name + "-" + part, files));
            } else {
                write(place, files);
                System.out.println(place.resolve("client.yaml"));
            }
        }
        System.out.print(secrets);
        if (outputDir == null
                && host == null
                && server.metadataHost().matches("127\\..*|localhost|::1")) {
            System.err.printf(
                    "keelfs csi secret: warning: the metadata server's address is %s, which pods on other hosts cannot reach%n",
                    server.metadataHost());
        }
        return ExitCode.OK;
    }

    /** Returns the password file, after checking that it unlocks the volume. */
    private Path checkedPassword() throws Exception {
        VolumeInfo info;
        try (var server = admin.connect()) {
            info = server.volume(VolumeRequest.newBuilder().setInfo(volume).build()).getVolumes(0);
        }
        if (!info.getOwner().isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "'"
                            + volume
                            + "' is private, and the directories of such a volume have no quotas");
        }
        Path file =
                passwordFile != null
                        ? passwordFile
                        : SecretFile.passwordOf(PasswordFile.defaultFile(admin.paths()), volume);
        try {
            var _ =
                    SecretFile.read(file)
                            .unlock(
                                    password ->
                                            Keyring.open(
                                                    info.getKeyring().toByteArray(), password));
        } catch (FsException _) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "%s does not have the password of '%s'%s"
                            .formatted(
                                    file,
                                    volume,
                                    passwordFile == null ? ": give --password-file" : ""));
        }
        return file;
    }

    private Map<String, byte[]> files(
            AdminConfig server, Path pki, String certificate, Path password, Path place)
            throws IOException {
        String address = Objects.requireNonNullElse(host, server.metadataHost());
        String settings =
                String.join(
                        "\n",
                        "volume: " + ConfigFiles.quoted(volume),
                        new ConfigFiles.Metadata(address, server.metadataPort()).lines(),
                        "ca: " + ConfigFiles.quoted(place.resolve("ca.crt")),
                        "cert: " + ConfigFiles.quoted(place.resolve("client.crt")),
                        "key: " + ConfigFiles.quoted(place.resolve("client.key")),
                        "password-file: " + ConfigFiles.quoted(place.resolve("volume.pass")),
                        "state-dir: "
                                + ConfigFiles.quoted(
                                        outputDir == null
                                                ? "/var/lib/keelfs"
                                                : place.resolve("state")),
                        "");
        Map<String, byte[]> files = new TreeMap<>();
        files.put("volume", volume.getBytes(StandardCharsets.UTF_8));
        files.put("client.yaml", settings.getBytes(StandardCharsets.UTF_8));
        files.put("ca.crt", Files.readAllBytes(pki.resolve("ca.crt")));
        files.put("client.crt", Files.readAllBytes(pki.resolve(certificate + ".crt")));
        files.put("client.key", Files.readAllBytes(pki.resolve(certificate + ".key")));
        files.put("volume.pass", Files.readAllBytes(password));
        // With this list, a pod finds the cluster while the configured server is down.
        Path members = MemberList.fileBeside(server.cert());
        if (Files.exists(members)) {
            files.put("client.members", Files.readAllBytes(members));
        }
        return files;
    }

    private String secret(String secretName, Map<String, byte[]> files) {
        var text = new StringBuilder("---\napiVersion: v1\nkind: Secret\nmetadata:\n");
        text.append("  name: ").append(ConfigFiles.quoted(secretName)).append('\n');
        if (namespace != null) {
            text.append("  namespace: ").append(ConfigFiles.quoted(namespace)).append('\n');
        }
        text.append("data:\n");
        files.forEach(
                (file, bytes) ->
                        text.append(
                                "  %s: \"%s\"\n"
                                        .formatted(
                                                file, Base64.getEncoder().encodeToString(bytes))));
        return text.toString();
    }

    private static void write(Path directory, Map<String, byte[]> files) throws IOException {
        Files.createDirectories(directory);
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            AtomicFile.write(directory.resolve(file.getKey()), file.getValue(), "rw-------");
        }
    }
}
