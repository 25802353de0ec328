package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** After a restart of the metadata server, a malicious client claims a lease that it never held. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class FalseReclaimTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @TempDir Path home;

    @Test
    void anUnprivilegedMountKeepsItsUnsyncedData() throws IOException {
        try (var mounts = new LimitedMounts(directory, home)) {
            mounts.start();
            mounts.addHost("liar", "reader");
            Cluster cluster = mounts.cluster();
            String made = "install -m 644 -o 1001 /dev/null root/f; sync root/f; stat -c %i root/f";
            long file = Long.parseLong(mounts.run(made).strip());
            var liar = new RawSession(cluster, "liar");
            // The honest mount is paused, so that the liar's claim arrives first.
            mounts.run(
                    """
                    pgrep -f "java .* $HOME/host$" >mount.pid; mkfifo written go
                    as 1001 perl -MIO::Handle -e 'open F, ">>host/f" or die; syswrite F, "unsynced";
                        print "\\n"; close STDOUT; <STDIN>; F->sync or die $!' <>go >written 2>writer.err &
                    read -r <written; kill -STOP $(<mount.pid)
                    """);
            try {
                cluster.kill9("metadata1");
                cluster.startServer("metadata1");
                liar.reclaimRead(file);
            } finally {
                mounts.run("kill -CONT $(<mount.pid); echo >go");
            }

            assertEquals("unsynced", mounts.run("as 1001 sync host/f; cat root/f writer.err"));
            mounts.run("grep -hE 'WARN' *.log >expected-warnings || true");
            liar.disconnect();
        }
    }
}
