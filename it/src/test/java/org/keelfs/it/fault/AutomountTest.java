package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/**
 * systemd and automount(8) mount a volume on demand through the package's mount.keelfs. They run in
 * user-mode-linux; the scripts are in the resource directory {@code automount}.
 */
@Tag(Tags.WORKLOADS)
@Timeout(value = 1260, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class AutomountTest {
    private static final Duration SHELL = Duration.ofMinutes(20);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    /** All processes of the script end with its namespaces. */
    private void run(String script) throws IOException {
        Files.writeString(
                directory.resolve("script"),
                "set -euo pipefail; . \"$ROOT/it/src/test/resources/automount/host.sh\"\n"
                        + script);
        var environment =
                Map.of(
                        "ROOT", System.getProperty("keelfs.root"),
                        "JAVA_HOME", System.getProperty("java.home"));
        String command = "unshare --mount --pid --fork --kill-child --mount-proc bash script";
        Shell.bash(directory, environment, command, SHELL).orThrow();
    }

    /** One test has all scenes, because the guest boots slowly. */
    @Test
    void systemdAndAutomountMountOnDemand() throws IOException {
        run(
                """
                boot 'main /mnt/data keelfs _netdev,x-systemd.automount 0 0
                main /mnt/idle keelfs _netdev,x-systemd.automount,x-systemd.idle-timeout=5s 0 0
                main /mnt/rest keelfs _netdev,x-systemd.automount,x-systemd.idle-timeout=5s,syncfs 0 0
                main /mnt/sync keelfs _netdev,x-systemd.automount,syncfs 0 0
                main /mnt/down keelfs _netdev,x-systemd.automount,operation_timeout=3s 0 0'
                scene start_automount
                client 'mkdir -p /mnt/direct/home/alice'
                scene recovers_from_a_crash /mnt/direct
                scene expires /mnt/home/alice ''

                scene expires /mnt/idle autofs
                scene unmounts_and_keeps_the_trigger /mnt/data fuse.keelfs
                scene replaces_a_dead_mount /mnt/data fuse.keelfs
                scene outlives_its_terminal /mnt/plain

                # The guest's kernel is too old to get sync mode without the option.
                scene expires /mnt/rest autofs
                scene expires /mnt/home/sync ''
                scene unmounts_and_keeps_the_trigger /mnt/sync fuseblk.keelfs
                scene replaces_a_dead_mount /mnt/sync fuseblk.keelfs

                pause_metadata_server
                scene fails_without_a_retry /mnt/down autofs
                scene fails_without_a_retry /mnt/home/down ''
                """);
    }
}
