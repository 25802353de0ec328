package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.SecretFile;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The command {@code keelfs pki}. */
@Command(
        name = "pki",
        footer = "%nExample: keelfs pki issue --pki ./pki --host db2 node4=node",
        description = "Makes the cluster's certificate authority and its certificates.",
        subcommands = {PkiCommand.Init.class, PkiCommand.Issue.class})
public final class PkiCommand {
    private static final class Directory {
        @Option(
                names = "--pki",
                paramLabel = "DIR",
                description =
                        "Directory of the CA; default: /var/lib/keelfs/pki, or ./run/pki in"
                                + " a checkout.")
        @Nullable Path given;

        Path path() {
            return given == null ? InstallPaths.of(null).pki() : given;
        }
    }

    @Command(
            name = "init",
            description = "Creates a certificate authority (CA). Never replaces an existing one.")
    static final class Init implements Callable<Integer> {
        @picocli.CommandLine.Mixin Directory directory = new Directory();

        @Option(names = "--if-absent", description = "Succeed if a CA already exists.")
        boolean ifAbsent;

        @Override
        public Integer call() throws IOException {
            if (!ifAbsent || !Files.exists(directory.path().resolve("ca.crt"))) {
                CertificateAuthority.create(directory.path());
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "issue",
            description = "Issues certificates: NAME.crt and NAME.key in the CA's directory.")
    static final class Issue implements Callable<Integer> {
        @Spec @Nullable CommandSpec spec;

        @picocli.CommandLine.Mixin Directory directory = new Directory();

        @Parameters(
                arity = "1..*",
                paramLabel = "NAME=ROLE",
                description = "Role: client, node, metadata or admin.")
        List<String> wanted = new ArrayList<>();

        @Option(
                names = "--host",
                paramLabel = "HOST",
                description = "Name or address besides those of this host; may be repeated.")
        List<String> hosts = new ArrayList<>();

        @Option(
                names = "--volume",
                paramLabel = "VOLUME",
                description = "A client may use this volume only; may be repeated.")
        List<String> volumes = new ArrayList<>();

        @Option(names = "--if-absent", description = "Skip certificates that already exist.")
        boolean ifAbsent;

        @Override
        public Integer call() throws IOException {
            List<Certificate> certificates = wanted.stream().map(this::parse).toList();
            for (String host : hosts) {
                if (!host.matches("[\\w.:*-]+")) {
                    throw new CliException(
                            ExitCode.USAGE, "'" + host + "' is not a name or address of a host");
                }
            }
            SecretFile.requirePrivate(directory.path().resolve("ca.key"));
            var authority = CertificateAuthority.load(directory.path());
            for (Certificate each : certificates) {
                if (!ifAbsent || !Files.exists(directory.path().resolve(each.name() + ".crt"))) {
                    authority.issue(each.name(), each.role(), hosts, volumes);
                }
            }
            return ExitCode.OK;
        }

        private record Certificate(String name, Role role) {}

        private Certificate parse(String text) {
            int equals = text.indexOf('=');
            try {
                String name = text.substring(0, equals);
                if (!CertificateAuthority.isUsable(name)) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "'"
                                    + name
                                    + "' cannot be the name of a certificate: letters, digits,"
                                    + " '.', '-' and '_', please, and not 'ca'");
                }
                Role role = Role.valueOf(text.substring(equals + 1).toUpperCase(Locale.ROOT));
                if (role == Role.PERSON) {
                    throw new CliException(
                            ExitCode.USAGE, "a user gets a certificate with `keelfs login`");
                }
                return new Certificate(name, role);
            } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
                if (spec == null) {
                    throw e;
                }
                throw new ParameterException(
                        spec.commandLine(),
                        "'" + text + "' is not NAME=client, node, metadata or admin");
            }
        }
    }
}
