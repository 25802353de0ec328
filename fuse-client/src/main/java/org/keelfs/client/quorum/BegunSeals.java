package org.keelfs.client.quorum;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import org.keelfs.model.ChunkId;

/**
 * Tracks the epochs in which this session began to seal a chunk without the server accepting the
 * seal, because a session must not seal twice in one epoch (R3 of docs/design/replication.md).
 * Sealing settles a chunk's contents at the start of an epoch. Thread-safe.
 *
 * <p>A chunk might never be opened again after a failed seal, so entries can accumulate. A full
 * table is therefore replaced by its highest epoch. All epochs come from one counter, so a fresh
 * epoch is always above that value.
 */
final class BegunSeals {
    /** Maximum size of the table, which then takes about 1.5 MB. */
    static final int CHUNKS_MAX = 16_384;

    private final Map<ChunkId, Long> epochs = new HashMap<>();
    private long forgottenUpTo;

    /** Records a seal. Returns false if it must not begin: the chunk needs a fresh epoch. */
    synchronized boolean tryBegin(ChunkId chunk, long epoch) {
        if (epoch <= forgottenUpTo || epoch <= epochs.getOrDefault(chunk, 0L)) {
            return false;
        }
        epochs.put(chunk, epoch);
        if (epochs.size() > CHUNKS_MAX) {
            forgottenUpTo = Collections.max(epochs.values());
            epochs.clear();
        }
        return true;
    }

    /** The server knows the chunk as OPEN in this epoch, and asks for no further seal in it. */
    synchronized void onAccepted(ChunkId chunk, long epoch) {
        epochs.remove(chunk, epoch);
    }
}
