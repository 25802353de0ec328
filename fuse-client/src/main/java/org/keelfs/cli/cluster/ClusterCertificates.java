package org.keelfs.cli.cluster;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.admin.AdminOptions;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "certificates",
        description = {
            "Lists the last certificate of each name: valid, expired or revoked.",
            "Some fields are unknown for a certificate that was issued on another host."
        })
final class ClusterCertificates implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Option(names = "--json", description = "Print a JSON array.")
    boolean json;

    /** One line of the list. Null: unknown. */
    private record Listed(
            String name,
            @Nullable String role,
            String state,
            @Nullable String issued,
            @Nullable String validUntil) {}

    @Override
    public Integer call() throws Exception {
        List<Listed> all;
        try (var server = admin.connect()) {
            all = server.certificates().stream().map(ClusterCertificates::listed).toList();
        }
        if (json) {
            JsonOutput.print(all);
            return ExitCode.OK;
        }
        var table = new Table().left("NAME", "ROLE", "STATE", "ISSUED", "VALID UNTIL");
        for (Listed each : all) {
            table.add(
                    each.name(),
                    Objects.requireNonNullElse(each.role(), "-"),
                    each.state(),
                    Objects.requireNonNullElse(each.issued(), "-"),
                    Objects.requireNonNullElse(each.validUntil(), "-"));
        }
        table.print();
        return ExitCode.OK;
    }

    private static Listed listed(CertificateStatus status) {
        return new Listed(
                status.getName(),
                status.getRole().isEmpty() ? null : status.getRole(),
                state(status),
                time(status.getIssuedMs()),
                time(status.getUntilMs()));
    }

    private static String state(CertificateStatus status) {
        if (status.getRevoked()) {
            return "revoked";
        }
        if (status.getUntilMs() == 0) {
            return "unknown";
        }
        return status.getUntilMs() < System.currentTimeMillis() ? "expired" : "valid";
    }

    private static @Nullable String time(long ms) {
        return ms == 0 ? null : Instant.ofEpochMilli(ms).truncatedTo(ChronoUnit.SECONDS).toString();
    }
}
