package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ValueRun;

/** Stored sectors that all have one value: a number instead of bytes. */
record SimPayload(long value, int sectorCount) implements Payload {
    /** The number in each sector of the run; 0 for zeros. */
    static List<Long> valuesOf(SectorRun run, List<ValueRun> found) {
        var values = new ArrayList<Long>(Collections.nCopies(run.count(), 0L));
        for (ValueRun value : found) {
            if (value.payload() instanceof SimPayload(long number, _)) {
                for (int s = value.run().first(); s < value.run().end(); s++) {
                    values.set(s - run.first(), number);
                }
            }
        }
        return values;
    }

    @Override
    public int length() {
        return sectorCount * STORED_SECTOR_BYTES;
    }

    @Override
    public Payload slice(int offset, int length) {
        return new SimPayload(value, length / STORED_SECTOR_BYTES);
    }
}
