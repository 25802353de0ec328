package org.keelfs.it.chaos;

/** A workload in its volume. */
record ChaosJob(ChaosWorkload workload, ChaosVolume volume) {
    /** The name in messages. */
    String name() {
        return workload.name() + volume.suffix();
    }
}
