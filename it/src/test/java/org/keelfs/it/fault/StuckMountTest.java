package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** The process of a mount hangs, or is killed while it saves its last changes. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class StuckMountTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts = new HostScripts(Cluster.builder().mounts(3), directory);
    }

    @Test
    void commandsSayThatTheyWaitForAHungMount() {
        hosts.run(
"""
signal STOP mount1; waiting=()
for command in "sync $A" "mount --restart $D/mnt1" "du $A/new"; do
  $KEELFS $command 2>"${command%% *}.said" & waiting+=($!)
done
for name in sync mount du; do await "grep -q 'waiting for the mount at $D/mnt1, .* 120 s' $name.said"; done
signal CONT mount1; wait ${waiting[0]}; wait ${waiting[1]}; wait ${waiting[2]} || true
is $(grep -c waiting sync.said) 1
""");
    }

    /** The write-back has to wait, because the mount's leases have expired. */
    @Test
    void mappedPagesAreStoredAlthoughTheProcessThatWritesThemBackIsKilled() {
        hosts.run(
"""
echo old >$A/f; sync $A/f
python3 - $A/f <<'END' & writer=$!
import mmap, os, sys, time
pages = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0); pages[:3] = b"new"; open("ready", "w")
while not os.path.exists("go"): time.sleep(0.05)
open("flushes", "w"); pages.flush()
END
await '[ -e ready ]'; signal STOP metadata1; sleep 12; touch go; await '[ -e flushes ]'; sleep 1
kill -9 $writer; sleep 4; signal CONT metadata1; wait $writer || true; is "$(<$B/f)" new
""");
    }

    @Test
    void aProcessThatIsKilledAfterTheUnmountLosesNothing() {
        hosts.run(
"""
echo base >$C/f; sync $C/f; old=$(<$D/pid/mount3.pid); count=$(logged 'Unmounted ')
signal STOP node1 node2 node3; echo more >>$C/f; $KEELFS umount $D/mnt3 2>said & unmount=$!
await '[ $(logged "Unmounted ") -gt $count ]'; await "grep -q 'waiting for the mount at $D/mnt3' said"
kill -9 $old; signal CONT node1 node2 node3; wait $unmount
is "$(xargs <$B/f)" 'base more'; remount3
""");
    }

    @Test
    void aProcessThatIsKilledDuringAShutdownInAnOutageLeavesASpool() {
        hosts.run(
"""
echo base >$C/f; sync $C/f; old=$(<$D/pid/mount3.pid); count=$(logged 'Unmounted ')
signal STOP node1 node2 node3; echo more >>$C/f
{ await '[ $(logged "Unmounted ") -gt $count ]'; kill -9 $old; } &
exits 3 $KEELFS umount -f $D/mnt3; says 'not saved: '; says 'the changes are kept in '
signal CONT node1 node2 node3; remount3; await '[ "$(xargs <$B/f)" = "base more" ]'
""");
    }
}
