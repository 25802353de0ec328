package org.keelfs.client.pack;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.IntFunction;
import org.keelfs.client.disk.CacheKey;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.disk.StoredRun;
import org.keelfs.crypto.DamagedSectorException;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.StampRun;

/**
 * The stream of an erasure-coded chunk (pack) in the disk cache. A pack never changes, so each of
 * its sectors with the right tag is current. Calls wait for the disk.
 *
 * @param isWarming whether a user has asked to cache the stream, and wants to hear of a failure
 */
record CachedStream(OpenPack pack, DiskCache disk, boolean isWarming) {
    private CacheKey key() {
        return new CacheKey(true, pack.row().id());
    }

    private Timestamp timestamp() {
        return Timestamp.ofPack(pack.row().epoch());
    }

    int countMissing(SectorRun run) {
        return disk.load(List.of(key()), run, false).join() instanceof StoredRun stored
                ? stored.missing(run, timestamp()).cardinality()
                : run.count();
    }

    /** Fills {@code plain} from index 0. Returns false if the disk lacks a sector. */
    boolean read(SectorRun run, ByteBuffer plain) {
        if (isWarming) {
            return false;
        }
        boolean isHit =
                disk.load(List.of(key()), run, true).join() instanceof StoredRun stored
                        && decrypt(run, stored, plain);
        disk.onRead(isHit ? run.count() : 0, isHit ? 0 : run.count());
        return isHit;
    }

    private boolean decrypt(SectorRun run, StoredRun stored, ByteBuffer plain) {
        try (SectorCipher.Pass pass = pack.begin(pack.parts().keys().master())) {
            if (!stored.missing(run, timestamp()).isEmpty()) {
                return false;
            }
            ByteBuffer bytes = stored.bytes().bytes();
            for (int i = 0; i < run.count(); i++) {
                pass.decrypt(
                        run.first() + i,
                        bytes,
                        i * Payload.STORED_SECTOR_BYTES,
                        plain,
                        i * SectorRun.SECTOR_BYTES);
            }
            return true;
        } catch (DamagedSectorException _) {
            disk.forget(key(), run, true);
            return false;
        } finally {
            stored.release();
        }
    }

    /** Stores a run, whose stored sectors the function returns. */
    void store(SectorRun run, IntFunction<ByteBuffer> stored) {
        var sectors =
                new DiskCache.Sectors(
                        key(),
                        List.of(new StampRun(run, timestamp(), false)),
                        copy -> {
                            for (int sector = run.first(); sector < run.end(); sector++) {
                                copy.put(stored.apply(sector));
                            }
                        },
                        null);
        try {
            if (isWarming) {
                disk.storeNow(sectors);
            } else {
                disk.store(sectors);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }
}
