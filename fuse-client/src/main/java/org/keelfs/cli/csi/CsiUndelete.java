package org.keelfs.cli.csi;

import java.io.IOException;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.volume.Volume;
import org.keelfs.csi.KeptClaims;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs csi undelete}. */
@Command(
        name = "undelete",
        footer = "%nExample: keelfs csi undelete pvc-7c1e --volume k8s",
        description = {
            "Brings back a deleted claim that its storage class still keeps.",
            "Pods can use it again once you create a PersistentVolume with the ID as its volumeHandle."
        })
final class CsiUndelete implements Callable<Integer> {
    @Parameters(
            paramLabel = "ID",
            description = "The ID in the directory /kept/ID@TIME that `keelfs csi list` shows.")
    String id = "";

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Override
    public Integer call() throws IOException {
        try (VolumeSession session = options.open("(command)", Volume.SETTINGS)) {
            new KeptClaims(new Volume(session.fileSystem(), session.call())).undelete(id);
            session.sync();
        }
        System.out.println(
                "the claim is back; create a PersistentVolume with the volumeHandle " + id);
        return ExitCode.OK;
    }
}
