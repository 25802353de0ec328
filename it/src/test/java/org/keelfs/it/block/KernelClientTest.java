package org.keelfs.it.block;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/**
 * ext4 on the NBD client of Linux, while a storage node is killed. The kernel is user-mode-linux,
 * so the host needs no module. socat bridges the socket to the network of the guest. Needs root.
 */
@Tag(Tags.WORKLOADS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class KernelClientTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(300);

    /**
     * Process 1 of the guest. It sees the files of the host, and WORK is the cluster's directory.
     */
    private static final String GUEST =
            """
            #!/bin/bash
            set -eux
            export PATH=/usr/sbin:/usr/bin:/sbin:/bin
            trap 'echo o > /proc/sysrq-trigger; sleep 60' EXIT
            mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs run /run
            cd "$WORK"
            insmod "/usr/lib/uml/modules/$(uname -r)/kernel/drivers/block/nbd.ko"
            ip addr add 10.0.0.2/24 dev eth0; ip link set eth0 up
            nbd-client 10.0.0.1 /dev/nbd0 -b 4096
            mkfs.ext4 -q /dev/nbd0
            mkdir /run/disk; mount /dev/nbd0 /run/disk
            cp -r files /run/disk/first; sync -f /run/disk
            until [ -e node-is-dead ]; do
                touch is-writing
                rm -rf /run/disk/meanwhile; cp -r files /run/disk/meanwhile; sync -f /run/disk
            done
            cp -r files /run/disk/last
            fstrim /run/disk
            umount /run/disk; mount -o ro /dev/nbd0 /run/disk
            for copy in first meanwhile last; do diff -r files /run/disk/$copy; done
            umount /run/disk
            e2fsck -fn /dev/nbd0
            nbd-client -d /dev/nbd0
            touch passed
            """;

    /** The namespaces end with the guest, and take the tap device and socat with them. */
    private static final String HOST =
            """
            mkdir files
            for i in $(seq 40); do head -c $((i * 3001)) /dev/urandom > files/$i; done
            chmod +x guest
            gcc -O1 -shared -fPIC -Wl,-z,now -o whole-xstate.so whole-xstate.c
            unshare --net --pid --fork --kill-child bash -ec '
                ip tuntap add tap0 mode tap; ip addr add 10.0.0.1/24 dev tap0; ip link set tap0 up
                socat TCP-LISTEN:10809,nodelay "UNIX-CONNECT:$SOCKET" &
                LD_PRELOAD=$PWD/whole-xstate.so \\
                setsid -w linux.uml mem=256M root=/dev/root rootfstype=hostfs rw quiet eth0=tuntap,tap0 \\
                    "init=$PWD/guest" "WORK=$PWD" "uml_dir=$PWD" con=null con0=null,fd:1 ssl=null
                [ -e passed ]'
            """;

    /** By another client, and with no cache of the guest or of the first server. */
    private static final String CHECK =
            """
            PATH=$PATH:/usr/sbin:/sbin
            nbdcopy "$URI" image
            e2fsck -fn image
            mkdir found; debugfs -R 'rdump first meanwhile last found' image
            for copy in first meanwhile last; do diff -r files found/$copy; done
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void ext4OnASingleDeviceSurvivesTheDeathOfANode() throws Exception {
        run("block", "create", "disk", "--size", "128M");
    }

    @Test
    void ext4OnASharedDeviceSurvivesTheDeathOfANode() throws Exception {
        run("block", "create", "disk", "--size", "128M", "--shared");
    }

    private void run(String... create) throws Exception {
        try (Cluster cluster = Cluster.builder().start(directory)) {
            cluster.admin(create).orThrow();
            Files.writeString(directory.resolve("guest"), GUEST);
            try (var source = getClass().getResourceAsStream("/block/whole-xstate.c")) {
                Files.copy(source, directory.resolve("whole-xstate.c"));
            }
            try (var device = new ServedDevice(cluster, "disk");
                    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
                var guest = threads.submit(() -> device.shell(HOST, TIMEOUT));
                Cluster.await(
                        TIMEOUT,
                        "the guest to write",
                        () -> guest.isDone() || Files.exists(directory.resolve("is-writing")));
                cluster.kill9("node2");
                Files.createFile(directory.resolve("node-is-dead"));
                guest.get().orThrow();
                device.stop();
            }
            try (var device = new ServedDevice(cluster, "disk", "--read-only")) {
                device.run(CHECK);
            }
        }
    }
}
