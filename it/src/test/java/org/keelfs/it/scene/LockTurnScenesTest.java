package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.FileLock;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;

/** Hosts take turns to lock a file and to raise the counter in it, which must lose no turn. */
@Tag(Tags.EXTENDED)
final class LockTurnScenesTest {
    private int turns;

    @Scene("programs=0 servers=3")
    void turnsOutlastFailovers(Simulation run) {
        takeTurns(
                run,
                () -> {
                    for (int i = 0; i < 3; i++) {
                        try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
                            awaitTurns(20);
                        }
                    }
                });
    }

    @Scene("programs=0")
    void turnsOutlastResetsAndRestartsOfMounts(Simulation run) {
        takeTurns(
                run,
                () -> {
                    for (int i = 0; i < 20; i++) {
                        var mount = run.cluster().mounts().get(i % 2);
                        if (i % 5 == 0) {
                            run.faults().crash(mount);
                        } else {
                            run.faults().resetSoon(mount.host(), 10 * MS);
                        }
                        awaitTurns(6);
                    }
                });
    }

    @Scene("programs=0")
    void noTurnWritesIntoASnapshot(Simulation run) {
        var reader = MountShell.on(run, 1);
        var seen = new LinkedHashMap<String, Integer>();
        takeTurns(
                run,
                () -> {
                    for (int i = 0; i < 8; i++) {
                        run.cluster().require("snapshot create s" + i);
                        int turnsAfter = turns;
                        awaitTurns(6);
                        seen.put(".snapshots/s" + i + "/counter", turnsAfter);
                    }
                });
        seen.forEach(
                (path, turnsAfter) -> assertTrue(counter(reader.read(path)) <= turnsAfter, path));
    }

    private void awaitTurns(int count) {
        int until = turns + count;
        assertTrue(VirtualTime.await(120 * S, () -> turns >= until));
    }

    private void takeTurns(Simulation run, Runnable meanwhile) {
        MountShell first = MountShell.on(run, 1);
        first.write("counter", 0, new byte[Integer.BYTES]);
        try (Descriptor a = first.open("counter");
                Descriptor b = MountShell.on(run, 2).open("counter");
                var _ = new BackgroundLoop(MS, () -> turn(a));
                var _ = new BackgroundLoop(MS, () -> turn(b))) {
            awaitTurns(10);
            meanwhile.run();
        }
        assertEquals(turns, counter(first.read("counter")));
    }

    private void turn(Descriptor file) {
        file.lockByte(0, FileLock.Type.EXCLUSIVE);
        assertEquals(turns, counter(file.read(0, Integer.BYTES)));
        file.write(0, ByteBuffer.allocate(Integer.BYTES).putInt(++turns).array(), false);
        VirtualTime.sleep(20 * MS);
        file.lockByte(0, FileLock.Type.UNLOCK);
    }

    private static int counter(byte[] bytes) {
        return ByteBuffer.wrap(bytes).getInt();
    }
}
