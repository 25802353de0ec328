package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.base.Plural;
import org.keelfs.schema.SnapshotRow;

/**
 * Checks the consistency of the snapshot tables. It compares the snapshot rows with each volume's
 * {@link LayerList}, and the two column families of {@link PastRows} with each other.
 *
 * @param snapshots the snapshots of all volumes
 * @param onRow called for each row; may throw to abort the check
 */
record LayerCheck(KeySpace keys, List<SnapshotRow> snapshots, Runnable onRow) {
    private static final byte[] ALL = {};

    /** Returns a description of each inconsistency. */
    List<String> run() {
        List<String> found = new ArrayList<>();
        checkLists(found);
        var past = new PastRows(keys);
        var indexed = new AtomicLong();
        for (SnapshotRow snapshot : snapshots) {
            past.forEachInLayer(
                    snapshot.volume(),
                    snapshot.number(),
                    ALL,
                    row -> {
                        onRow.run();
                        indexed.addAndGet(past.in(row, snapshot.number()) == null ? 0 : 1);
                        return true;
                    });
        }
        long unlisted = count(Family.PAST) - indexed.get();
        if (unlisted != 0) {
            found.add(
                    Plural.of(unlisted, "old row is", "old rows are")
                            + " in the index of no snapshot");
        }
        long dangling = count(Family.LAYER) - indexed.get();
        if (dangling != 0) {
            found.add(
                    "the index of the layers has %s without an old row or a snapshot"
                            .formatted(Plural.of(dangling, "entry", "entries")));
        }
        return found;
    }

    private void checkLists(List<String> found) {
        Set<Integer> volumes = new TreeSet<>();
        snapshots.forEach(row -> volumes.add(row.volume()));
        byte[] prefix = {Keys.LAYERS};
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, _) -> {
                    volumes.add(Keys.intAt(key, 1));
                    return true;
                });
        for (int volume : volumes) {
            if (!LayerList.of(keys, volume).lists(StoredSnapshots.rowsOf(keys, volume))) {
                found.add(
                        "the list of the layers of volume %d differs from its snapshots"
                                .formatted(volume));
            }
        }
    }

    private long count(Family family) {
        var count = new AtomicLong();
        keys.scan(
                family,
                ALL,
                ALL,
                (_, _) -> {
                    onRow.run();
                    count.incrementAndGet();
                    return true;
                });
        return count.get();
    }
}
