package org.keelfs.it.sim.failover;

import java.util.Map;
import java.util.TreeMap;

/** What the programs of all mounts together know about one file. */
final class SimFile {
    /** A step is confirmed by its answer, or by another mount that sees its effect. */
    enum Stage {
        CREATING,
        CREATED,
        REMOVING,
        REMOVED
    }

    /** A chunk, and the highest epoch in which a mount got it. */
    record Given(long chunk, long epoch) {}

    final String name;

    /** By chunk index. */
    final Map<Long, Given> chunks = new TreeMap<>();

    Stage stage = Stage.CREATING;

    /** 0: not known yet. */
    long inode;

    /** The greatest size that was answered or seen. */
    long size;

    /** Each write-back adds one allocated sector, so the row counts how often they applied. */
    int writeBacksSent;

    int writeBacksAnswered;

    SimFile(String name) {
        this.name = name;
    }

    void reach(Stage next) {
        stage = next.compareTo(stage) > 0 ? next : stage;
    }

    /** Whether a directory may list this file, or may lack it. */
    boolean fits(boolean listed) {
        return stage != (listed ? Stage.REMOVED : Stage.CREATED);
    }

    @Override
    public String toString() {
        return "%s (inode %d, %s)".formatted(name, inode, stage);
    }
}
