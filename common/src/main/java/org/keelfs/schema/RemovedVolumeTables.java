package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The volumes that are being removed, and the names of former volumes. */
public interface RemovedVolumeTables {
    @Nullable RemovedVolumeRow get(int volume);

    List<RemovedVolumeRow> all();

    /**
     * Returns the removal with the next higher id, wrapping around to the first one, or null if
     * there is none.
     */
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
     * Returns when an ordinary volume of this name was last removed, in milliseconds since 1970, or
     * -1 if never.
     */
    long removedMs(String name);

    void putRemovedMs(String name, long timeMs);
}
