package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Calls that add more to a quota than a mount may decide on its own. */
@Tag(Tags.EXTENDED)
final class QuotaScenesTest {
    private static final long LARGE = 300L * MountShell.MIB;

    /** The ways in which a call brings {@link #LARGE} bytes under a quota. */
    private enum LargeCall {
        TRUNCATE,
        FALLOCATE,
        WRITE,
        CLONE,
        RENAME,
        RENAME_TREE,
        LINK,
        CHOWN
    }

    @Scene("programs=0")
    void aGrowingFileAndAChangeOfItsQuotasDoNotStall(Simulation run) {
        var grower = MountShell.on(run, 1);
        var mover = MountShell.on(run, 2);
        InodeId first = grower.mkdir("p");
        InodeId second = grower.mkdir("q");
        for (String holder : List.of("/p", "/q", "--user 1001")) {
            run.cluster().require("quota set " + holder + " --size 900G");
        }
        Name name = Name.of("f");
        try (Descriptor file = grower.open("p/f");
                var _ =
                        new BackgroundLoop(
                                MS, () -> List.of(LARGE, 2 * LARGE).forEach(file::truncate))) {
            file.fsync(false);
            for (int i = 0; i < 20; i++) {
                chown(mover, file.inode(), 1001);
                chown(mover, file.inode(), 0);
                mover.process().rename(first, name, second, name, 0);
                mover.process().rename(second, name, first, name, 0);
            }
        }
        new ClusterWatch(run).assertLongestCall(S);
    }

    /** Both hosts see enough headroom for their call, but there is only enough for one. */
    @Scene("programs=0 delay-us=1000")
    void largeCallsOfTwoHostsNeverShareTheLastHeadroom(Simulation run) throws InterruptedException {
        for (LargeCall kind : LargeCall.values()) {
            var shell = MountShell.on(run, 1);
            shell.process().fsyncDirectory(shell.mkdir(kind.name()));
            String holder = kind == LargeCall.CHOWN ? "--user 1001" : "/" + kind;
            run.cluster().require("quota set " + holder + " --size 400M");
            var shells = List.of(MountShell.on(run, 1), MountShell.on(run, 2));
            List<Runnable> calls =
                    List.of(prepare(shells.get(0), 1, kind), prepare(shells.get(1), 2, kind));
            List<String> results = new ArrayList<>();
            List<Thread> threads =
                    calls.stream()
                            .map(
                                    call ->
                                            Thread.startVirtualThread(
                                                    () -> results.add(resultOf(call))))
                            .toList();
            for (Thread thread : threads) {
                thread.join();
            }
            assertEquals(List.of("EDQUOT", "ok"), results.stream().sorted().toList(), kind::name);
            shells.forEach(
                    each -> List.copyOf(each.process().descriptors()).forEach(Descriptor::close));
        }
    }

    /** The second call asks for the usage when the server has counted the first one already. */
    @Scene("programs=0 sync-us=2000")
    void largeCallsOfOneHostGetAllTheHeadroom(Simulation run) throws InterruptedException {
        run.cluster().require("quota set / --size 700M");
        try (Descriptor first = MountShell.on(run, 1).open("a");
                Descriptor second = MountShell.on(run, 1).open("b")) {
            for (int delay = 0; delay < 20; delay++) {
                Thread other = Thread.startVirtualThread(() -> first.truncate(LARGE));
                VirtualTime.sleep(delay * MS / 2);
                second.truncate(LARGE);
                other.join();
                first.truncate(0);
                second.truncate(0);
            }
        }
    }

    @Scene("programs=0")
    void aWriteFarBeyondTheEndKeepsItsBytesOrChangesNothing(Simulation run) {
        var shell = MountShell.on(run, 1);
        run.cluster().require("quota set / --size 400M");
        try (Descriptor file = shell.open("f")) {
            file.write(0, new byte[] {1}, true);
            file.write(LARGE + 1, new byte[] {2}, true);
            assertEquals("EDQUOT", resultOf(() -> file.write(2 * LARGE, new byte[] {3}, true)));
        }
        var other = MountShell.on(run, 2);
        assertEquals(LARGE + 2, other.process().stat(other.inode("f")).size());
        assertTrue(other.read("f", 0, 2)[0] == 1 && other.read("f", LARGE, 2)[1] == 2);
    }

    private static String resultOf(Runnable call) {
        try {
            call.run();
            return "ok";
        } catch (FailedCall e) {
            return e.errno().name();
        }
    }

    private static Runnable prepare(MountShell shell, int mount, LargeCall kind) {
        String own = kind + "-of-" + mount;
        InodeId outside = shell.mkdir(own);
        InodeId limited = shell.inode(kind.name());
        shell.mkdir(own + "/tree");
        InodeId tree = shell.inode(own + "/tree");
        Descriptor large = shell.open(own + "/tree/large");
        large.truncate(LARGE);
        large.fsync(false);
        Descriptor file = shell.open(kind + "/" + own);
        file.fsync(false);
        UserProcess process = shell.process();
        Name moved = Name.of("moved" + mount);
        return switch (kind) {
            case TRUNCATE -> () -> file.truncate(LARGE);
            case FALLOCATE -> () -> file.fallocate(0, 0, LARGE);
            case WRITE -> () -> file.write(LARGE, new byte[1], true);
            case CLONE -> () -> file.copyFrom(large, 0, 0, (int) LARGE);
            case RENAME -> () -> process.rename(tree, Name.of("large"), limited, moved, 0);
            case RENAME_TREE -> () -> process.rename(outside, Name.of("tree"), limited, moved, 0);
            case LINK -> {
                Descriptor unnamed = process.createUnnamed(outside);
                unnamed.truncate(LARGE);
                unnamed.fsync(false);
                yield () -> process.link(unnamed.inode(), limited, moved);
            }
            case CHOWN -> () -> chown(shell, large.inode(), 1001);
        };
    }

    private static void chown(MountShell shell, InodeId inode, int uid) {
        shell.process().setAttributes(inode, "chown " + uid, AttributeChange.ofOwner(uid, null));
    }
}
