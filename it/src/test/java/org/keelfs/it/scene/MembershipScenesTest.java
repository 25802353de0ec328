package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.FileTrees;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.VirtualTime;

/** Metadata servers are added and removed while programs work. */
@Tag(Tags.EXTENDED)
final class MembershipScenesTest {
    @Scene("servers=1" + SteadyLoad.CALLS)
    void aGroupGrowsFromOneToFiveAndShrinksToOne(Simulation run) throws IOException {
        SimulatedCluster cluster = run.cluster();
        var load = new SteadyLoad(run);
        for (int count = 2; count <= 5; count++) {
            try (var _ = beginChange(run)) {
                cluster.join(cluster.addServer());
            }
            assertEquals(count, members(run).size());
            load.awaitProgress();
        }

        // The first server goes first, because all other configurations name only this one.
        remove(run, cluster.servers().getFirst());
        load.awaitProgress();
        remove(run, cluster.followers().stream().filter(ServerHost::isRunning).toList().getFirst());
        for (int i = 0; i < 2; i++) {
            load.awaitProgress();
            remove(run, cluster.leader());
        }
        load.finish();
        assertEquals(List.of(cluster.leader().toString()), members(run));

        List<MountHost> mounts = cluster.mounts();
        mounts.forEach(MountHost::unmount);
        var daemons = new ArrayList<>(cluster.nodes());
        daemons.addFirst(cluster.leader());
        run.faults().begin(FaultKind.KILL, daemons).close();
        mounts.forEach(MountHost::start);

        // The final checks mount on a new host, which needs the list that `cluster join` stores.
        Path pki = cluster.files().directory().resolve("pki");
        Files.copy(pki.resolve("mount1.members"), pki.resolve("mount3.members"));
    }

    /** A change of the members may pause the calls as a short stop of the leader does. */
    private static Injected beginChange(Simulation run) {
        return run.faults().beginCustom(FaultKind.PAUSE, run.cluster().leader(), () -> {});
    }

    private static List<String> members(Simulation run) {
        return run.cluster().status().getMembersList().stream()
                .map(member -> member.getMember().getName())
                .toList();
    }

    private static void remove(Simulation run, ServerHost server) {
        try (var _ = beginChange(run)) {
            run.cluster().require("metadata remove " + server);
            assertTrue(VirtualTime.await(60 * S, () -> !server.isRunning()), "it ends");
        }
        assertFalse(members(run).contains(server.toString()));
    }

    @Scene("servers=3" + SteadyLoad.CALLS)
    void aWipedServerIsANewMember(Simulation run) throws IOException {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        var load = new SteadyLoad(run);
        ServerHost wiped = cluster.leader();
        try (var _ = run.faults().begin(FaultKind.KILL, wiped)) {
            FileTrees.delete(cluster.files().data(wiped.toString()));
            wiped.start();
            String advice = "keelfs metadata remove " + wiped;
            assertTrue(VirtualTime.await(60 * S, () -> run.journal().count(advice) > 0), advice);
            wiped.kill();
            remove(run, wiped);
            cluster.join(wiped);
        }
        assertEquals(List.of("metadata1", "metadata2", "metadata3"), members(run));
        watch.awaitMembersCaughtUp();
        load.awaitProgress();

        // Now each commit needs the new member.
        ServerHost other =
                cluster.servers().stream().filter(each -> !each.equals(wiped)).toList().getFirst();
        try (var _ = run.faults().begin(FaultKind.KILL, other)) {
            load.finish();
        }
    }
}
