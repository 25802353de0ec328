package org.keelfs.cli.csi;

import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.volume.Volume;
import org.keelfs.csi.ClaimReport;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The command {@code keelfs csi list}. */
@Command(
        name = "list",
        footer = "%nExample: keelfs csi list --volume k8s",
        description = {
            "Lists the claims of Kubernetes with their directories and usage.",
            "The list includes the deleted claims that their storage class still keeps."
        })
final class CsiList implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Mixin final JsonOption json = new JsonOption();

    @Override
    public Integer call() throws IOException {
        List<ClaimReport> all;
        try (VolumeSession session = options.open("(command)", Volume.SETTINGS)) {
            all = ClaimReport.all(new Volume(session.fileSystem(), session.call()));
        }
        if (json.isSet()) {
            JsonOutput.print(all);
            return ExitCode.OK;
        }
        var table =
                new Table()
                        .left("NAMESPACE", "NAME", "DIRECTORY")
                        .right("USED", "SIZE", "FILES")
                        .left("STATE");
        for (ClaimReport each : all) {
            table.add(
                    Objects.toString(each.namespace(), "-"),
                    Objects.toString(each.name(), "-"),
                    each.directory(),
                    Units.bytes(each.usedBytes()),
                    Units.bytes(each.sizeBytes()),
                    each.usedFiles(),
                    each.keptUntil() == null ? "present" : "deleted");
        }
        table.print();
        return ExitCode.OK;
    }
}
