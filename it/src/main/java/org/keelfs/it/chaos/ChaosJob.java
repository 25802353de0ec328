package org.keelfs.it.chaos;

/** A workload together with the volume in which it runs. */
record ChaosJob(ChaosWorkload workload, ChaosVolume volume) {
    /** The name in messages. */
    String name() {
        return workload.name() + volume.suffix();
    }
}
