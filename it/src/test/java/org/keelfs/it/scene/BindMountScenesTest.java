package org.keelfs.it.scene;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.restart.Fact.Bound;
import org.keelfs.client.vfs.BindOperations;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.VirtualTime;

/** The bind mounts of pods, whose node may be shut down as soon as they have ended. */
@Tag(Tags.EXTENDED)
final class BindMountScenesTest {
    @Scene("programs=0")
    void theEndOfABindMountSavesItsOpenFiles(Simulation run) {
        MountHost mount = run.cluster().mounts().getFirst();
        var shell = MountShell.on(run, 1);
        BindOperations binds = mount.stack().vfs().binds();
        binds.bind(new Bound(1, shell.mkdir("ending"), AtimePolicy.ALL, false));
        binds.bind(new Bound(2, shell.mkdir("running"), AtimePolicy.ALL, false));
        shell.mkdir("ending/deep");
        shell.open("running/file").append(0, "later".getBytes(UTF_8));
        shell.open("ending/deep/file").append(0, "saved".getBytes(UTF_8));

        Thread ending = mount.process().spawn("unbind", () -> binds.unbind(1));
        VirtualTime.await(60 * S, () -> !ending.isAlive());
        try (var _ = run.faults().begin(FaultKind.ISOLATE, mount)) {
            assertEquals("saved", MountShell.on(run, 2).text("ending/deep/file"));
        }
    }
}
