package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;

/** A host loses some permissions while a user who keeps hers goes on working. */
@Tag(Tags.EXTENDED)
final class NarrowingScenesTest {
    private static final String NARROW = "host set mount1 --role writer --uids 1000";

    @Scene("limited=1 private=0" + SteadyLoad.CALLS)
    void programsGoOnWhileTheirHostLosesTheRoleRoot(Simulation run) {
        mountAsRoot(run);
        var load = new SteadyLoad(run);

        run.cluster().require(NARROW);

        load.awaitProgress();
        assertTrue(host(run).stack().fileSystem().privileges().isUnprivileged());
        run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
        load.finish();
    }

    /** The queued commands name a group that the host has lost by the time they are sent. */
    @Scene("limited=1 private=0 programs=0")
    void anAbsentHostKeepsTheChangesThatAreStillAllowed(Simulation run) {
        mountAsRoot(run);
        var shell = MountShell.on(run, 1);
        shell.mkdir("new");

        try (var _ = run.faults().begin(FaultKind.ISOLATE, host(run))) {
            try (Descriptor file = shell.open("new/closed")) {
                file.write(0, "kept".getBytes(StandardCharsets.UTF_8), true);
            }
            run.cluster().require(NARROW);
            VirtualTime.sleep(30 * S);
        }
        VirtualTime.sleep(30 * S);

        assertEquals("kept", MountShell.on(run, 2).text("new/closed"));
        assertTrue(host(run).stack().fileSystem().privileges().isUnprivileged());
    }

    private static void mountAsRoot(Simulation run) {
        run.cluster().require("host set mount1 --role root");
        host(run).unmount();
        host(run).start();
    }

    private static MountHost host(Simulation run) {
        return run.cluster().mounts().getFirst();
    }
}
