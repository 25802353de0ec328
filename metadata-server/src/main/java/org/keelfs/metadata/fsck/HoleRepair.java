package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.keelfs.base.Futures;
import org.keelfs.metadata.heal.LostRanges;
import org.keelfs.metadata.namespace.ChunkWalk;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.ChunkRow;

/** Turns lost ranges into holes, for {@code fsck --punch-holes}. Confined to the check's thread. */
record HoleRepair(Fsck.Parts parts, TableCheck.Steps steps) {
    /** A chunk is busy for a moment while its members search for lost sectors. */
    private static final int ATTEMPTS = 5;

    private static final Duration PAUSE = Duration.ofMillis(400);

    /** Takes chunks without any replica out of all files. Returns those that are gone. */
    Set<ChunkId> dropChunks(Set<ChunkId> lost) {
        Set<RowRepair> holes =
                parts.log()
                        .readCommitted(
                                tables -> {
                                    Set<RowRepair> found = new LinkedHashSet<>();
                                    ChunkWalk.forEach(
                                            tables,
                                            _ -> true,
                                            () -> steps.onRows(0),
                                            (volume, at, chunk) -> {
                                                if (lost.contains(chunk)) {
                                                    found.add(
                                                            new RowRepair.Hole(volume, at, chunk));
                                                }
                                            });
                                    return found;
                                });
        for (RowRepair hole : holes) {
            steps.onRows(0);
            boolean _ = parts.rowRepairs().apply(hole);
        }
        return parts.log()
                .readCommitted(
                        tables ->
                                lost.stream()
                                        .filter(chunk -> tables.chunk(chunk) == null)
                                        .collect(Collectors.toSet()));
    }

    /**
     * Replaces sectors that have no intact copy with holes. Returns the reason why some remain, or
     * an empty string.
     */
    String punch(LostRanges.LostPart part) throws InterruptedException {
        String why = "another replica has no damage there";
        int failures = 0;
        while (failures < ATTEMPTS) {
            steps.onRows(0);
            ChunkRow row = parts.log().read(tables -> tables.chunk(part.chunk()));
            try {
                if (row == null
                        || await(() -> parts.healer().repairSectorsNow(part.node(), row)) == 0) {
                    return "";
                }
                failures += await(() -> parts.healer().punchHoles(row)) == 0 ? 1 : 0;
            } catch (CompletionException e) {
                why = String.valueOf(Futures.cause(e).getMessage());
                failures++;
                CheckWaits.pause(PAUSE);
            }
        }
        return why;
    }

    private long await(Supplier<CompletableFuture<Long>> order) {
        return CheckWaits.await(
                CompletableFuture.completedFuture(order)
                        .thenComposeAsync(Supplier::get, parts.executor()));
    }
}
