package org.keelfs.metadata.placement;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;

/**
 * Chooses the nodes of a new erasure-coded chunk (pack). No host gets more fragments than the pack
 * has parity fragments (m), so that the pack survives the loss of a host. Pure.
 */
public final class FragmentPlacement {
    private FragmentPlacement() {}

    /**
     * Chooses a live node for each fragment, at most m on a host. The racks are used evenly.
     *
     * @throws FsException ENXIO if there are too few nodes or hosts, ENOSPC if too few have free
     *     space
     */
    public static List<NodeId> choose(List<Candidate> candidates, ErasureCode code, long seed) {
        var chosen = new ArrayList<Candidate>();
        while (chosen.size() < code.fragments()) {
            Candidate next = another(candidates, chosen, code, seed);
            if (next == null) {
                throw refusal(candidates, code);
            }
            chosen.add(next);
        }
        return chosen.stream().map(Candidate::node).toList();
    }

    /** A node for one more fragment beside these, or null. */
    public static @Nullable Candidate another(
            List<Candidate> candidates, List<Candidate> staying, ErasureCode code, long seed) {
        return Placement.another(allowed(candidates, staying, code), staying, seed);
    }

    /** The candidates whose host may have one more fragment. */
    static List<Candidate> allowed(
            List<Candidate> candidates, List<Candidate> staying, ErasureCode code) {
        var spread = new Spread(staying);
        return candidates.stream().filter(each -> spread.onHostOf(each) < code.parity()).toList();
    }

    private static FsException refusal(List<Candidate> candidates, ErasureCode code) {
        List<Candidate> living = candidates.stream().filter(Candidate::alive).toList();
        List<Candidate> usable = living.stream().filter(Candidate::hasCapacity).toList();
        long places =
                living.stream()
                        .collect(Collectors.groupingBy(Spread::hostOf, Collectors.counting()))
                        .values()
                        .stream()
                        .mapToLong(nodes -> Math.min(nodes, code.parity()))
                        .sum();
        boolean full = places >= code.fragments();
        List<Candidate> shown = full ? usable : living;
        return new FsException(
                full ? Errno.ENOSPC : Errno.ENXIO,
                "parity %s needs %d storage nodes on %d hosts, at most %d on each host; %s: %s on %s"
                        .formatted(
                                code,
                                code.fragments(),
                                code.hostsMin(),
                                code.parity(),
                                full ? "with space" : "alive",
                                Plural.of(shown.size(), "node"),
                                Plural.of(new Spread(shown).hosts(), "host")));
    }
}
