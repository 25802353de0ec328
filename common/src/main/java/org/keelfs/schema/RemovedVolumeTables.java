package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The volumes that are being removed, and the names of former volumes. */
public interface RemovedVolumeTables {
    @Nullable RemovedVolumeRow get(int volume);

    List<RemovedVolumeRow> all();

    /** The removal with the next higher id, or else the first one. Null: there is none. */
    @Nullable RemovedVolumeRow next(int after);

    void put(RemovedVolumeRow row);

    /**
     * Takes a volume out of {@link Tables#volumes}, and deletes its members, and all rows that have
     * its name in their key.
     */
    void begin(VolumeRow volume);

    /**
     * Deletes at most {@code limit} rows that have the volume's id in their key. The removal's own
     * row goes last.
     */
    void finish(int volume, int limit);

    /**
     * When an ordinary volume of this name was last removed, milliseconds since 1970; -1: never.
     */
    long removedMs(String name);

    void putRemovedMs(String name, long timeMs);
}
