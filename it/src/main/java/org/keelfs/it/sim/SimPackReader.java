package org.keelfs.it.sim;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimPackCounts.PackCase;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.UncoveredSectors;
import org.keelfs.register.ValueRun;
import org.keelfs.schema.PackRow;

/**
 * Completes a client's reads from the erasure-coded chunk (pack) that underlies a chunk, as
 * client.pack does. The pack supplies the sectors that the replicas did not return.
 */
final class SimPackReader {
    private final SimClient client;
    private final SimCluster cluster;
    private final InodeId file;

    /** The last pack that was opened. Its fragments may have moved since. */
    private @Nullable PackRow opened;

    /**
     * A read for which the replicas have already replied.
     *
     * @param pack 0 if there is none
     * @param found empty for a chunk without replicas
     */
    record Rest(int index, long pack, SectorRun run, List<ValueRun> found) {}

    SimPackReader(SimClient client, InodeId file) {
        this.file = file;
        this.client = client;
        this.cluster = client.cluster;
    }

    /**
     * @param failed receives whether the chunk now has a different pack
     */
    void read(Rest rest, Consumer<List<Long>> done, Consumer<Boolean> failed) {
        List<Long> values = SimPayload.valuesOf(rest.run, rest.found);
        UncoveredSectors uncovered = cluster.rules.uncovered(rest.run);
        rest.found.forEach(uncovered::cover);
        if (rest.pack == 0 || uncovered.sectors().isEmpty()) {
            done.accept(values);
            return;
        }
        Consumer<PackRow> read =
                pack ->
                        client.fragments()
                                .read(
                                        pack.fragments(),
                                        fragments -> {
                                            SimStripe stripe = SimStripe.decode(fragments);
                                            if (stripe == null) {
                                                opened = null;
                                                failed.accept(false);
                                                return;
                                            }
                                            cluster.packCounts.count(
                                                    fragments.size() < pack.fragments().size()
                                                            ? PackCase.READ_DEGRADED
                                                            : PackCase.READ);
                                            if (!rest.found.isEmpty()) {
                                                cluster.packCounts.count(
                                                        PackCase.READ_BELOW_REPLICAS);
                                            }
                                            done.accept(
                                                    stripe.fill(
                                                            rest.run, values, uncovered.sectors()));
                                        });
        if (opened != null && opened.id() == rest.pack) {
            read.accept(opened);
            return;
        }
        client.<Optional<PackRow>>askInAnySession(
                reply -> reply.accept(cluster.packs.open(file, rest.index, rest.pack)),
                pack -> {
                    opened = pack.orElse(null);
                    pack.ifPresentOrElse(read, () -> failed.accept(true));
                });
    }
}
