package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Servers lose their power, and with it what they have not synced. */
@Tag(Tags.EXTENDED)
final class PowerCutScenesTest {
    /** NFS promises that a change of attributes is durable once it has its reply. */
    @Scene("programs=0 private=0 limited=0")
    void aGatewayLosesNoAttributesWithItsHost(Simulation run) {
        var other = MountShell.on(run, 2);
        Name label = Name.of("user.label");
        InodeId file =
                changeAndDie(
                        run,
                        "mode",
                        (gateway, open) ->
                                gateway.setAttributes(
                                        open.inode(), "chmod", AttributeChange.ofMode(0600)));
        assertEquals(0600, other.process().stat(file).mode());
        file =
                changeAndDie(
                        run,
                        "xattr",
                        (gateway, open) -> gateway.setXattr(open.inode(), label, new byte[3]));
        assertEquals(3, other.process().xattrLength(file, label));
        file = changeAndDie(run, "size", (_, open) -> open.truncate(100));
        assertEquals(100, other.process().stat(file).size());
    }

    private static InodeId changeAndDie(
            Simulation run, String name, BiConsumer<UserProcess, Descriptor> change) {
        MountHost host = run.cluster().mounts().getFirst();
        var gateway = new MountShell(host.kernel().startGateway());
        gateway.append(name, "text");
        Descriptor open = gateway.open(name);
        change.accept(gateway.process(), open);
        run.faults().begin(FaultKind.KILL, host).close();
        VirtualTime.sleep(20 * S);
        return open.inode();
    }

    /** A restarted server reads its unsynced entries from the page cache, and confirms them. */
    @Scene("servers=3")
    void aServerSurvivesAPowerCutSoonAfterAKill(Simulation run) {
        // A power cut may spare the unsynced sectors.
        for (int attempt = 0; attempt < 5; attempt++) {
            ServerHost old = run.cluster().leader();
            try (var _ = run.faults().begin(FaultKind.HUNG_DISK, old)) {
                VirtualTime.sleep(400 * MS);
                old.kill();
            }
            // In the next term, the server begins a new segment of its log.
            assertTrue(VirtualTime.await(30 * S, () -> !run.cluster().leader().equals(old)));
            old.start();
            run.applications().allow(20);
            VirtualTime.sleep(3 * S);
            run.faults().begin(FaultKind.POWER_CUT, old).close();
            VirtualTime.sleep(3 * S);
        }
    }
}
