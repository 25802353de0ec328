package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Three hosts share SQLite databases in WAL mode, whose index is a mapped file. */
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class SqliteWalTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void aPausedHostLosesNoAcknowledgedCommit() throws IOException {
        var cluster = HostScripts.withShortTerm().metadata(3).nodes(1).replicas(1).mounts(3);
        try (var hosts = new HostScripts(cluster, directory)) {
            hosts.runSqliteWal("");
            hosts.runSqliteWal(hosts.cluster.servers().leader());
        }
    }
}
