package org.keelfs.it.sim;

import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.keelfs.metadata.layout.rules.PackDraft;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadRound;
import org.keelfs.register.ReadRound.FirstAsked;
import org.keelfs.schema.PackForm;

/**
 * Converts one chunk into an erasure-coded chunk (pack), in the same steps as client.pack's Packer.
 * The packer holds no lease, pauses between its steps, and gives up at any failure. It terminates
 * with the process of its client.
 */
final class SimPacker {
    private static final long PAUSE_MAX_NS = 10_000;

    /** Another client can get the lease, write, and return the lease in this time. */
    private static final long LONG_PAUSE_MAX_NS = 200_000;

    private final SimClient client;
    private final SimCluster cluster;
    private final SimLayout layout;
    private final ChunkSession frozen;

    /**
     * @param frozen the chunk after a layout with the use FREEZE
     */
    SimPacker(SimClient client, SimLayout layout, ChunkSession frozen) {
        this.client = client;
        this.cluster = client.cluster;
        this.layout = layout;
        this.frozen = frozen;
    }

    void start() {
        afterPause(this::read);
    }

    private void afterPause(Runnable step) {
        client.later(
                cluster.scheduler.between(
                        0, cluster.scheduler.chance(20) ? LONG_PAUSE_MAX_NS : PAUSE_MAX_NS),
                step);
    }

    private void read() {
        SectorRun whole = cluster.whole();
        var sources =
                frozen.grant().set().nodes().stream()
                        .filter(node -> frozen.readable(node, whole))
                        .toList();
        if (sources.isEmpty()) {
            return;
        }
        client.run(
                layout,
                new ReadRound(
                        frozen,
                        whole,
                        sources,
                        FirstAsked.ALL,
                        ReadRound.ReadLease.NONE,
                        cluster.times()),
                outcome -> {
                    if (cluster.rules.overPack(outcome, layout.pack())
                            instanceof ReadOutcome.Answered(var found, _, _)) {
                        client.packReader.read(
                                new SimPackReader.Rest(0, layout.pack(), whole, found),
                                values -> afterPause(() -> begin(SimStripe.of(values))),
                                _ -> {});
                    }
                });
    }

    private void begin(SimStripe stripe) {
        byte[] fingerprint =
                cluster.scheduler.chance(50) ? SimStripe.hash(stripe.stream()) : new byte[0];
        var form =
                new PackForm(SimStripe.CODE, PackForm.INDEX_SECTORS, 0, new byte[1], fingerprint);
        client.<Optional<PackDraft>>ask(
                reply -> reply.accept(cluster.packs.begin(frozen.grant(), form)),
                granted -> granted.ifPresent(draft -> write(draft, stripe)));
    }

    private void write(PackDraft draft, SimStripe stripe) {
        if (draft.exists()) {
            readBack(draft, stripe);
            return;
        }
        client.fragments()
                .write(
                        draft.newFragments(),
                        stripe::fragment,
                        stored -> {
                            if (stored >= cluster.rules.fragmentsForCommit(SimStripe.CODE)) {
                                afterPause(() -> readBack(draft, stripe));
                            }
                        });
    }

    /** A new pack is read without its first data fragment. An equal pack needs all fragments. */
    private void readBack(PackDraft draft, SimStripe stripe) {
        client.fragments()
                .read(
                        draft.pack().fragments(),
                        fragments -> {
                            boolean whole = fragments.remove(0) != null || !draft.exists();
                            if (whole && stripe.equals(SimStripe.decode(fragments))) {
                                afterPause(() -> commit(draft, stripe));
                            }
                        });
    }

    private void commit(PackDraft draft, SimStripe stripe) {
        List<byte[]> hashes =
                IntStream.range(0, draft.newFragments().size())
                        .mapToObj(i -> SimStripe.hash(stripe.fragment(i)))
                        .toList();
        cluster.network.sendInOrder(
                client.endpoint(), SimMetadata.ENDPOINT, () -> cluster.packs.commit(draft, hashes));
    }
}
