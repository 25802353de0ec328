package org.keelfs.cli.cluster;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.CertificateReport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(
        name = "certificates",
        description = {
            "Lists the latest certificate for each name: valid, expired or revoked.",
            "Some fields are unknown for a certificate that was issued on another host."
        })
final class ClusterCertificates implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Mixin final JsonOption json = new JsonOption();

    @Override
    public Integer call() throws Exception {
        List<CertificateReport> all;
        try (var server = admin.connect()) {
            all = server.certificates().stream().map(CertificateReport::of).toList();
        }
        if (json.isSet()) {
            JsonOutput.print(all);
            return ExitCode.OK;
        }
        var table = new Table().left("NAME", "ROLE", "STATE", "ISSUED", "VALID UNTIL");
        for (CertificateReport each : all) {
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
}
