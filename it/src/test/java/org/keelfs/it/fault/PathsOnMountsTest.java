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

/** Commands and block devices beside a mount of the same volume. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class PathsOnMountsTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts hosts;

    @BeforeAll
    void start() throws IOException {
        hosts = new HostScripts(Cluster.builder().nodes(3).mounts(2), directory);
    }

    @Test
    void commandsTakeAnAbsolutePathOnAMount() {
        hosts.run(
                """
                echo bytes >$A/f; sync $A/f
                is "$(admin ls $B)" f
                exits 4 admin ls $B/none
                admin quota set $A --files 9; exits 0 admin quota list; says " /$N "
                admin quota remove $A
                admin access grant $A 1234 read; exits 0 admin access show $B/f; says 1234
                admin pack rule $A --parity xor; exits 0 admin pack rule list; says "^/$N "
                admin pack rule remove $A
                is "$(admin layout $A/f)" "$(admin layout /$N/f)"
                exits 2 admin ls $A --volume other; says 'not of other'
                mkdir -p $D/mnt1$B/inner; is "$(admin ls $B | tr -d /)" inner
                admin quota set /$N --files 9; exits 4 admin quota remove $B; admin quota remove /$N
                """);
    }

    @Test
    void aMountOfAnotherClusterIsRefused() throws IOException {
        try (var _ =
                Cluster.builder()
                        .nodes(1)
                        .replicas(1)
                        .mounts(2)
                        .start(directory.resolve("other"))) {
            hosts.run(
                    """
                    other=${D%/*}/other/mnt1
                    exits 2 admin quota set $other --files 1; says 'another cluster'
                    exits 2 admin access grant $other 1234 write; says 'another cluster'
                    """);
        }
    }

    @Test
    void aBlockDeviceIsAudited() {
        hosts.run(
                """
                admin block create disk --size 1M
                head -c 4096 /dev/zero | admin block write disk 7
                await 'admin audit show | grep "open-write.*disk"'
                exits 0 admin audit verify --json; says '"findingCount" *: *0'
                await 'exits 0 admin heal status --json'; says '^{'
                admin volume create small --chunk-size 1M --password-file <(echo a long password)
                exits 0 admin volume info small --json; says 1048576
                """);
    }
}
