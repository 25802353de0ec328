package org.keelfs.cli.doctor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.process.BootWaits;
import org.keelfs.report.ClusterHealth;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.TransportKind;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/**
 * One certificate of this host, and the metadata server that its holder is configured to call.
 *
 * @param name of the configuration file, for example {@code node1}; or {@code login}
 */
record Credential(String name, Role role, AdminConfig config, RpcConfig transport) {
    private static final Set<String> SETTINGS =
            Set.of("metadata-host", "metadata-port", "ca", "cert", "key");

    /** Extracts the connection settings from the settings of a configuration file. */
    static Credential of(String name, Role role, Path file, Map<String, String> settings) {
        var own = new HashMap<>(settings);
        if (role == Role.METADATA) {
            own.put("metadata-host", settings.getOrDefault("host", "127.0.0.1"));
            own.put("metadata-port", settings.getOrDefault("port", "0"));
        }
        own.keySet().retainAll(SETTINGS);
        boolean quic =
                settings.getOrDefault("transport", "").toLowerCase(Locale.ROOT).equals("quic");
        return new Credential(
                name,
                role,
                ConfigFile.conclude(AdminConfig.class, own, Map.of(), file.toString()),
                RpcConfig.DEFAULT.withKind(quic ? TransportKind.QUIC : TransportKind.TCP));
    }

    static Credential of(LoginFiles login) {
        var server = login.server();
        return new Credential(
                "login",
                Role.PERSON,
                new AdminConfig(
                        server.host(), server.port(), login.ca(), login.cert(), login.key()),
                RpcConfig.DEFAULT);
    }

    /** The name of the check of this certificate. */
    String check() {
        return "certificate " + name;
    }

    /** Loads the files with the same checks and exceptions as a starting process. */
    TlsIdentity load() {
        return TlsFiles.load(config.ca(), config.cert(), config.key(), role);
    }

    /** Checks the files. Only a server can tell whether the certificate is revoked. */
    Diagnostic examine() throws IOException {
        if (isForbidden(config.key())) {
            return Diagnostic.skipped(check(), "this user may not read " + config.key());
        }
        String early = BootWaits.clockProblem(config.cert());
        if (early != null) {
            return Diagnostic.failed(check(), early, ClusterChecks.SET_CLOCK);
        }
        Instant end = TlsIdentity.readCertificate(config.cert()).getNotAfter().toInstant();
        Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        if (end.isBefore(now)) {
            return Diagnostic.failed(
                    check(),
                    "expired at %s; this host's clock says %s".formatted(end, now),
                    "Correct the clock if it is wrong. Otherwise " + renewal());
        }
        String detail = "%s, valid until %s".formatted(load().self().commonName(), end);
        // A login certificate is short-lived, and is renewed only in its last days.
        boolean overdue =
                role != Role.PERSON
                        && Duration.between(now, end).compareTo(ClusterHealth.CERTIFICATE) < 0;
        return overdue
                ? Diagnostic.warning(
                        check(),
                        detail + ", and not renewed yet",
                        role == Role.ADMIN
                                ? "Before it expires, " + renewal()
                                : "Start its process, which renews it, or see the log of that process")
                : Diagnostic.ok(check(), detail);
    }

    /** Whether the file may exist, but this user cannot read it. */
    static boolean isForbidden(Path file) {
        return !Files.isReadable(file) && !Files.notExists(file);
    }

    private String renewal() {
        return switch (role) {
            case PERSON -> "run `keelfs login`";
            case CLIENT, NODE -> "run `keelfs cluster join TOKEN` with a new token";
            case METADATA -> "run `keelfs cluster create --name NAME` again";
            case ADMIN -> "run `keelfs pki issue NAME=admin` on the host of a metadata server";
        };
    }

    /** The outcome for a certificate that a server has reported as revoked. */
    Diagnostic revoked() {
        String remedy =
                switch (role) {
                    case PERSON -> "Run `keelfs login`";
                    case CLIENT ->
                            "Remove client.yaml, and run `keelfs cluster join TOKEN --client` with a new token";
                    case NODE ->
                            "If you trust the node, run `keelfs pki issue NAME=node` on the host of a metadata server, install the files here, and restart the node";
                    case METADATA ->
                            "Stop this server, remove its configuration, and run `keelfs cluster join TOKEN --metadata`";
                    case ADMIN -> "To get a new one, " + renewal();
                };
        return Diagnostic.failed(check(), config.cert() + " is revoked", remedy);
    }
}
