package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** What a successful sync, close or flush has covered survives kill -9. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class SavedChangesTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts =
                new HostScripts(
                        HostScripts.withShortTerm().nodes(1).replicas(1).mounts(3), directory);
    }

    @Test
    void eachKindOfSyncStoresAllFiles() {
        hosts.run(
"""
mkdir source; for i in $(seq 50); do head -c 20000 /dev/urandom >source/$i; done
remount3; cp -r source $C/command; $KEELFS sync $C
remount3 -o sync_close; cp -r source $C/close
remount3 -o syncfs; cp -r source $C/syncfs; sync -f $C
loop=/sys/dev/block/$(mountpoint -d $D/mnt3)/loop; test -d $loop
remount3; await '[ ! -d $loop ]'
for how in command close syncfs; do diff -r source $A/$how; done
""");
    }

    /** Other bytes stay unsent for 20 s. */
    @Test
    void aRewrittenFileIsStoredSoonAfterItsClose() {
        hosts.run(
"""
remount3; echo old >$C/f; sync $C/f
echo new >$C/f; sleep 8; remount3
is "$(<$A/f)" new
""");
    }

    /** A marker of another boot stops nothing. */
    @Test
    void noServerStartsOverLostWrites() {
        hosts.run(
"""
admin block create $N --size 16M; serve $N
qemu-io -f raw $(<uri) -c 'write -P 1 0 4k' -c flush; kill -9 $server; wait $server || true
serve $N
stdbuf -oL qemu-io -f raw -t writeback $(<uri) -c 'write -P 2 0 4k' -c 'sleep 200000' >printed &
await 'grep -q wrote printed'; kill -9 $server; wait $server || true
exits 3 admin block serve $N --socket $SOCKET; says --accept-lost-writes
serve $N --accept-lost-writes; kill $server; wait $server; test ! -e $SOCKET.unflushed
cat /proc/sys/kernel/random/uuid >$SOCKET.unflushed; serve $N; kill $server; wait $server
""");
    }
}
