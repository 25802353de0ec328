package org.keelfs.client.disk;

import java.util.Arrays;
import java.util.BitSet;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;

/** What the disk has for a run of sectors. None of it is authenticated yet. Release it once. */
public final class StoredRun {
    private final SectorRun run;
    private final int[] entries;
    private final byte[] list;
    private final PayloadBuffer bytes;

    StoredRun(SectorRun run, int[] entries, byte[] list, PayloadBuffer bytes) {
        this.run = run;
        this.entries = entries;
        this.list = list;
        this.bytes = bytes;
    }

    /** The sectors of a part of the run that the disk lacks, or has with another timestamp. */
    public BitSet missing(SectorRun part, Timestamp timestamp) {
        var missing = new BitSet();
        int hash = CacheFile.hash(timestamp);
        for (int sector = part.first(); sector < part.end(); sector++) {
            missing.set(sector, !CacheFile.matches(entries[sector - run.first()], hash));
        }
        return missing;
    }

    boolean isEmpty() {
        return Arrays.stream(entries).allMatch(entry -> entry == 0);
    }

    /** The encrypted list of the chunk's timestamps; empty if there is none. */
    byte[] list() {
        return list;
    }

    /** The stored sectors of the whole run. Those that the disk lacks are undefined. */
    public PayloadBuffer bytes() {
        return bytes;
    }

    public void release() {
        bytes.release();
    }
}
