package org.keelfs.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Plural;
import org.keelfs.wire.proto.MetadataProto.PackCounts;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * Statistics about the cluster's erasure-coded chunks (packs), for display and for JSON output. A
 * pack has k data fragments and m parity fragments.
 *
 * @param dataBytes size of the packed chunks before compression and deduplication
 * @param storedBytes total size of all fragments
 * @param savedBytes how much more space these chunks would take as replicas
 * @param dedupSavedBytes the part of the saved bytes that deduplication alone would save
 * @param lz4SavedBytes the additional saving from compression; erasure coding saves the rest
 * @param degraded number of packs that lack fragments but have at least k good ones
 * @param unreadable number of packs with fewer than k good fragments on reachable nodes
 * @param crowded number of packs with more than m fragments on one host
 */
public record PackReport(
        long packs,
        long dataBytes,
        long storedBytes,
        long savedBytes,
        long dedupSavedBytes,
        long lz4SavedBytes,
        long degraded,
        long unreadable,
        long crowded) {
    public static PackReport of(StatusReply status) {
        PackCounts counts = status.getPacks();
        return new PackReport(
                counts.getPacks(),
                counts.getDataBytes(),
                counts.getStoredBytes(),
                counts.getReplicaBytes() - counts.getStoredBytes(),
                counts.getDedupSavedBytes(),
                counts.getLz4SavedBytes(),
                counts.getDegraded(),
                counts.getUnreadable(),
                counts.getCrowded());
    }

    /** Packs that miss fragments, readable or not. */
    long incomplete() {
        return degraded + unreadable;
    }

    /** Returns a one-line summary of the space that packs use and save. */
    public String line() {
        if (packs == 0) {
            return "no chunks are packed";
        }
        return "%s %s of data in %s: %s %s than replicas"
                .formatted(
                        Plural.of(packs, "pack stores", "packs store"),
                        Units.bytes(dataBytes),
                        Units.bytes(storedBytes),
                        Units.bytes(Math.abs(savedBytes)),
                        savedBytes < 0 ? "more" : "less");
    }

    /** Returns one line that says whether all packs have all of their fragments. */
    String fragments() {
        if (incomplete() == 0) {
            return Plural.form(
                    packs,
                    "1 pack has all of its fragments",
                    "all %,d packs have all of their fragments".formatted(packs));
        }
        return "%s%s %s fragments"
                .formatted(
                        packs == 1 ? "" : "%,d of ".formatted(incomplete()),
                        Plural.of(packs, "pack"),
                        Plural.form(incomplete(), "misses", "miss"));
    }

    /**
     * The problems, the worst first.
     *
     * @param healing {@link ClusterHealth#healing}
     */
    public List<Concern> problems(String healing) {
        var all = new ArrayList<Concern>();
        if (unreadable > 0) {
            String text =
                    Plural.of(unreadable, "pack has", "packs have")
                            + " too few good fragments to be read: start all nodes; keelfs fsck names the files";
            all.add(new Concern("packs-unreadable", text, Duration.ofMinutes(1)));
        }
        if (incomplete() > 0) {
            all.add(new Concern("fragments", fragments() + ", " + healing, Duration.ofMinutes(10)));
        }
        if (crowded > 0) {
            String text =
                    Plural.of(crowded, "pack")
                            + " would not survive the loss of one host: the fragments move when another host has space";
            all.add(new Concern("packs-crowded", text, Duration.ofHours(1)));
        }
        return all;
    }
}
