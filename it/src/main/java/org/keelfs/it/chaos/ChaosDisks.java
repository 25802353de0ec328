package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.util.Map;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * Gives each storage node its own tmpfs, so that a disk can be filled and its usage measured. Needs
 * root.
 */
record ChaosDisks(Cluster cluster) {
    /** The least free space that {@link #fill} can leave. */
    static final int FULL_MIB = 1;

    /**
     * Only the used part takes memory. Mounts write back at close(2) when less than 2 GiB are free.
     */
    private static final int SIZE_MIB = 4096;

    /** Mounts the disks. The cluster unmounts them when it is closed. */
    void mount() {
        for (String node : ChaosCluster.NODES) {
            bash(
                    node,
                    "mkdir -p \"$disk\"; mount -t tmpfs -o size=%dM,mode=0700 keelfs-chaos \"$disk\""
                            .formatted(SIZE_MIB));
        }
    }

    /** Shrinks a disk to what is in use, and this much more. */
    void fill(String node, int freeMib) {
        // Retry, because the kernel refuses a size below the usage, which may grow concurrently.
        bash(
                node,
                "until mount -o remount,size=$(($(df -m --output=used \"$disk\" | tail -1) + %d))M \"$disk\"; do sleep 0.1; done"
                        .formatted(freeMib));
    }

    /** Gives a disk its size back. */
    void enlarge(String node) {
        bash(node, "mount -o remount,size=%dM \"$disk\"".formatted(SIZE_MIB));
    }

    /** Returns the used space of the fullest disk. */
    long usedMibMax() {
        return ChaosCluster.NODES.stream()
                .mapToLong(
                        node ->
                                Long.parseLong(
                                        bash(node, "df -m --output=used \"$disk\" | tail -1")
                                                .strip()))
                .max()
                .orElseThrow();
    }

    /**
     * Copies each store to NODE.kept next to its disk, because the disks disappear with the
     * cluster.
     */
    void keep() {
        ChaosCluster.NODES.forEach(
                node -> bash(node, "[ ! -d \"$disk\" ] || cp -a \"$disk\" \"$disk.kept\""));
    }

    private String bash(String node, String script) {
        return Shell.bash(
                        Path.of("/"),
                        Map.of("disk", cluster.data(node).toString()),
                        script,
                        ChaosCluster.STEP_TIMEOUT)
                .orThrow();
    }
}
