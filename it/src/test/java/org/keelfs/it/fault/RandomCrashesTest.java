package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** A mount's process is killed at random times under running applications. */
@Tag(Tags.FAULTS)
final class RandomCrashesTest {
    private static final int KILLS = Integer.getInteger("keelfs.kills", 200);

    /** For the takeover, and the work until the next kill, on a busy host. */
    private static final Duration KILL_MAX = Duration.ofSeconds(30);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    /**
     * Every fourth kill hits a successor during or just after its takeover. The others leave it the
     * time to settle, because a mount ends if its processes keep crashing.
     */
    @Test
    void noApplicationSeesAnErrorAndNothingIsLostOrAppliedTwice() throws IOException {
        String kills =
                """
                pause() { local ms=$(($1 + RANDOM % $2)); sleep ${ms}e-3; }
                for i in $(seq $KILLS); do
                    if ((i % 4)); then
                        stat -f $A >/dev/null; echo "$EPOCHREALTIME serves" >>kills; pause 2000 2000
                    else
                        await '[ "$(<$D/pid/mount1.pid)" != $killed ]'; pause 0 4000
                    fi
                    check_load; killed=$(<$D/pid/mount1.pid); echo "$EPOCHREALTIME kill $i of $killed" >>kills; crash
                done""";
        Cluster.Builder cluster = Cluster.builder().mounts(2);
        // For a host that is too busy to start a successor within the default term of a lease.
        if (System.getProperty("keelfs.kills.term") instanceof String term) {
            cluster.setting("lease-term", term);
        }
        try (var hosts = new HostScripts(cluster, directory)) {
            hosts.run(
                    "KILLS=%d\n%s%s"
                            .formatted(
                                    KILLS,
                                    TakeoverScripts.FUNCTIONS,
                                    TakeoverScripts.underLoad(kills)),
                    KILL_MAX.multipliedBy(KILLS).plusMinutes(2));
        }
    }
}
