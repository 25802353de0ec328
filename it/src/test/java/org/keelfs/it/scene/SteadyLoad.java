package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.client.api.FileLock;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.kernel.Descriptor;

/**
 * Keeps the random programs busy while metadata servers fail. Their model notices a call that has
 * had its effect twice or never. In addition, a process on each of the first two mounts holds what
 * only a reclaim can save: both kinds of file lock, and a file without a name.
 */
final class SteadyLoad {
    /** The settings for the random programs. */
    static final String CALLS =
            " calls=APPEND,FSYNC,RENAME,LINK,UNLINK,TREE,SAVE,LOCK,APPLICATION locks=FLOCK,FCNTL";

    private static final int CALLS_PER_ROUND = 60;
    private static final long LIMIT_NS = 90 * S;

    private record Holder(MountShell shell, Descriptor locked, Descriptor unlinked) {}

    private final Simulation run;
    private final List<Holder> holders = new ArrayList<>();
    private int rounds;

    /** Returns when the programs are at work. */
    SteadyLoad(Simulation run) {
        this.run = run;
        for (int mount = 1; mount <= 2; mount++) {
            var shell = MountShell.on(run, mount);
            var holder = new Holder(shell, shell.open("held" + mount), shell.open("unlinked"));
            shell.remove("unlinked");
            holder.locked.lock(true, FileLock.Type.EXCLUSIVE, true);
            holder.locked.lock(false, FileLock.Type.EXCLUSIVE, true);
            holders.add(holder);
        }
        awaitProgress();
    }

    /**
     * Waits until both mounts have stored something. The programs still have half a round to go
     * afterwards, so that the next fault meets calls in progress.
     */
    void awaitProgress() {
        for (int i = 0; i < holders.size(); i++) {
            Holder holder = holders.get(i);
            holder.unlinked.write(rounds, new byte[] {(byte) rounds}, true);
            holder.unlinked.fsync(false);
            assertArrayEquals(
                    new byte[] {(byte) (rounds / 2)}, holder.unlinked.read(rounds / 2, 1));
            try (Descriptor peers = holder.shell.open("held" + (2 - i))) {
                assertFalse(peers.lock(true, FileLock.Type.EXCLUSIVE, false), "flock is lost");
                assertFalse(peers.lock(false, FileLock.Type.EXCLUSIVE, false), "fcntl is lost");
            }
        }
        rounds++;
        run.applications().allow(CALLS_PER_ROUND);
        assertTrue(run.applications().awaitBudget(CALLS_PER_ROUND / 2, LIMIT_NS));
    }

    /** Lets the programs do a last round, and stops them. */
    void finish() {
        awaitProgress();
        run.applications().stop();
        for (Holder holder : holders) {
            holder.locked.close();
            holder.unlinked.close();
        }
    }
}
