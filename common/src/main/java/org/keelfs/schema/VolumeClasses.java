package org.keelfs.schema;

import org.keelfs.model.DiskClass;

/**
 * The disk classes on which a volume keeps its chunks.
 *
 * @param main for its replicas; NONE for all nodes
 * @param overflow for chunks while the main class is nearly full; NONE if writes fail with ENOSPC
 * @param snapshots for chunks that only snapshots use; NONE if they stay on the main class
 */
public record VolumeClasses(DiskClass main, DiskClass overflow, DiskClass snapshots) {
    /** The classes of a volume that uses all nodes. */
    public static final VolumeClasses NONE = of(DiskClass.NONE);

    /** Only a main class. */
    public static VolumeClasses of(DiskClass main) {
        return new VolumeClasses(main, DiskClass.NONE, DiskClass.NONE);
    }

    /** Whether the space of a node of this class is available for new chunks. */
    public boolean includes(DiskClass node) {
        return main == DiskClass.NONE
                || node == main
                || (node == overflow && node != DiskClass.NONE);
    }

    /** The class on which a chunk belongs, or NONE if any will do. */
    public DiskClass wanted(boolean isOnlyInSnapshots) {
        return isOnlyInSnapshots && snapshots != DiskClass.NONE ? snapshots : main;
    }
}
